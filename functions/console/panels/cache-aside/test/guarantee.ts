import type { Page } from "playwright-core";

export async function checkGuarantee(page: Page): Promise<void> {
  await page.getByRole("button", { name: "Send 200 readers" }).click();
  await page.getByText("One reader queried the database").waitFor();
  await page.locator("dd.good", { hasText: /^1$/ }).waitFor();
  await page.locator("dd.good", { hasText: /^0$/ }).waitFor();
}
