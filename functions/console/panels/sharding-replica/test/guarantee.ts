import type { Page } from "playwright-core";

export async function checkGuarantee(page: Page): Promise<void> {
  await page.getByRole("button", { name: "Let the replicas lag by 3 seconds" }).click();
  await page.getByText("Others see stale carts").waitFor();
  await page.getByRole("button", { name: /^(Add|Remove) shard-4$/ }).click();
  await page
    .getByRole("dialog")
    .getByRole("button", { name: /shard-4$/ })
    .click();
  await page.getByRole("button", { name: "Repair the replicas" }).click();
  await page.getByText("Slots move with their carts").waitFor();
  await page.getByText("All stores are up").waitFor();
  await page.locator("dd.good", { hasText: /^0$/ }).waitFor();
}
