import type { Page } from "playwright-core";

export async function checkGuarantee(page: Page): Promise<void> {
  await page.getByRole("button", { name: /^Kill node-/ }).click();
  await page.getByText("Writes continue:").waitFor();
  await page.getByRole("button", { name: /^Repair node-/ }).click();
  await page.getByText("All three nodes have every key again").waitFor();
  await page.locator("dd.good", { hasText: /^0$/ }).waitFor();
}
