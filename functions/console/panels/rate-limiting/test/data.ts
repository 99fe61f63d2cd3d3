import type { Page } from "playwright-core";
import type { Client } from "../../../../../shared/client/index.ts";
import { choose, command, search } from "../../../test/data-steps.ts";
import { unwrap } from "../../../view/unwrap.ts";

export async function prepare(kv: Client): Promise<void> {
  const path = { policy: "included" };
  const period = { algorithm: "quota", limit: 10, period: "week", timeZone: "Asia/Tokyo" } as const;
  const body = { ...period, onError: "open" } as const;
  await unwrap(kv.request("PUT /rate-limiting/policies/{policy}", { path, body }));
  for (const check of [
    { key: "ann", cost: 8 },
    { key: "bob", cost: 10 },
  ]) {
    await unwrap(kv.request("POST /rate-limiting/policies/{policy}/check", { path, body: check }));
  }
}

export async function useData(page: Page): Promise<void> {
  await choose(page, "Policies", "included");
  await page.getByRole("definition").getByText("10 a week (Asia/Tokyo)").waitFor();
  await choose(page, "Limited keys", "bob");
  await page.getByText(/^It is limited\..* The next week begins in [\d.]+ \w+\.$/).waitFor();
  await search(page, "Limited keys", "ann");
  await page.getByRole("link", { name: "Open exactly “ann”" }).press("Enter");
  await page.getByText("It may send 2 more now.").waitFor();
  await command(page, "Refund", { "Requests to refund to ann": "5" });
  await page.getByText("It may send 7 more now.").waitFor();
}
