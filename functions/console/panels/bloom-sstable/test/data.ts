import type { Page } from "playwright-core";
import type { Client } from "../../../../../shared/client/index.ts";
import { choose, press, search, useKeys } from "../../../test/data-steps.ts";
import { unwrap } from "../../../view/unwrap.ts";

export async function prepare(kv: Client): Promise<void> {
  for (const store of ["codes", "colours", "auth0=7C62c1"]) {
    const input = { path: { store, key: "a" }, body: Uint8Array.of(0xff, 1) };
    await unwrap(kv.request("PUT /bloom-sstable/stores/{store}/keys/{key}", input));
  }
}

export async function useData(page: Page, kv: Client): Promise<void> {
  await page.getByRole("link", { name: "colours" }).waitFor();
  await search(page, "Stores", "auth0|");
  await page.getByText("1 begins with “auth0|”.").waitFor();
  await page.getByRole("link", { name: "auth0|62c1" }).waitFor();
  await search(page, "Stores", "col");
  await page.getByText("1 begins with “col”.").waitFor();
  await choose(page, "Stores", "codes");
  await page.getByRole("link", { name: "a (bytes)" }).press("Enter");
  await page.getByText("ff 01").waitFor();
  await useKeys(page, kv, "/bloom-sstable/stores/{store}", /in the Durable Object of codes/);
  await page.getByText("Size, compaction and corruption").press("Enter");
  await press(page, "Check for corruption");
  await page.getByText("were read. Corrupt: nothing.").waitFor();
}
