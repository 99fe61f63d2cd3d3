import type { Page } from "playwright-core";

export async function checkGuarantee(page: Page): Promise<void> {
  await page.getByRole("button", { name: "Let 50 players play" }).click();
  await page.getByText("50 results arrived twice, and each counted once").waitFor();
  await page.locator("dd.good", { hasText: /^0$/ }).waitFor();
}
