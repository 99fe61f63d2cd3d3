import type { Page } from "playwright-core";
import type { Client } from "../../../../../shared/client/index.ts";
import { choose, command } from "../../../test/data-steps.ts";
import { must } from "../../../view/must.ts";

export async function prepare(kv: Client): Promise<void> {
  const input = { path: { space: "garden", name: "hose" }, body: { owner: "ann", ttlMs: 60_000 } };
  await must(kv.request("POST /distributed-lock/{space}/locks/{name}/acquire", input));
}

export async function useData(page: Page): Promise<void> {
  await choose(page, "Spaces", "garden");
  await choose(page, "Held locks", "hose");
  await page.getByRole("cell", { name: "ann" }).waitFor();
  await command(page, "End by force");
  await page.getByText("None begins with “hos”.").waitFor();
}
