import type { Page } from "playwright-core";
import type { Client } from "../../../../../shared/client/index.ts";
import { choose, command } from "../../../test/data-steps.ts";
import { unwrap } from "../../../view/unwrap.ts";

export async function prepare(kv: Client): Promise<void> {
  const path = { space: "garden", name: "hose" };
  for (const owner of ["ann", "bob"]) {
    const body = { owner, ttlMs: 60_000, holders: 2 };
    await unwrap(kv.request("POST /distributed-lock/{space}/locks/{name}/acquire", { path, body }));
  }
}

export async function useData(page: Page): Promise<void> {
  await choose(page, "Spaces", "garden");
  await choose(page, "Held locks", "hose");
  for (const name of ["ann", "bob"]) await page.getByRole("cell", { name }).waitFor();
  await command(page, "Force release");
  await page.getByText("None begins with “hos”.").waitFor();
}
