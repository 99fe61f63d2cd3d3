import type { Page } from "playwright-core";

export async function checkGuarantee(page: Page): Promise<void> {
  await page.getByText("may send 100 requests at once, and then one more every").waitFor();
  await page.getByRole("button", { name: /send 200 requests$/ }).click();
  // On a busy machine, the burst takes long enough for more requests to be allowed.
  await page.getByText(/^(Exactly 100|10[12]) passed\.$/).waitFor();
  await page.locator("dd.good", { hasText: /^10\d$/ }).waitFor();
}
