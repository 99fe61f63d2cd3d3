import type { Page } from "playwright-core";

export async function checkGuarantee(page: Page): Promise<void> {
  await page.getByRole("button", { name: "Kill the Worker" }).click();
  // The time that the Worker took to restart.
  await page.locator("dd", { hasText: /^[0-9.]+ s$/ }).waitFor();
  await page.locator("dd", { hasText: /^10,000$/ }).waitFor();
  await page.getByText("All 10,000 confirmed orders are there, although").waitFor();
  await page.locator("dd.good", { hasText: /^0$/ }).waitFor();

  await page.getByRole("button", { name: "Try the Bloom filters" }).click();
  await page.locator("dd", { hasText: /^100\/100$/ }).waitFor();
  await page.locator("dd", { hasText: /^0\/100$/ }).waitFor();
  // At least 90, because each missing key meets a filter, and about 1% are false positives.
  await page.getByText(/^100 missing keys: (?:9\d|\d{3}) of \d{3} reads saved$/).waitFor();
}
