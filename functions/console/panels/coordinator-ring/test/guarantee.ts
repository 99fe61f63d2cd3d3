import type { Page } from "playwright-core";

export async function checkGuarantee(page: Page): Promise<void> {
  await page.getByRole("button", { name: "Kill a database" }).click();
  await page.getByText(/^node-\d is dead\. [\d,]+ confirmed writes, 0\slost\.$/).waitFor();
  await page.getByRole("button", { name: /^Repair node-/ }).click();
  await page.getByRole("button", { name: "Empty a database" }).click();
  await page.getByText("it had all its data back").waitFor();
  await page.locator("dd.good", { hasText: /^0$/ }).waitFor();
}
