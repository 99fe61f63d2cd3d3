import type { Page } from "playwright-core";
import type { Client } from "../../../../../shared/client/index.ts";
import { useKeys } from "../../../test/data-steps.ts";

export const useData = (page: Page, kv: Client) =>
  useKeys(page, kv, "/sharding-replica", /in slot \d+ on shard-/);
