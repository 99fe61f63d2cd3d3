import type { Page } from "playwright-core";

export async function checkGuarantee(page: Page): Promise<void> {
  await page.getByRole("button", { name: "Freeze the holder" }).click();
  await page.getByText(/^The late write of \w+ was rejected$/).waitFor();
  await page.getByRole("button", { name: "Cause a deadlock" }).click();
  await page.getByText("rejected immediately").waitFor();
  await page.locator("dd.good", { hasText: /^0$/ }).waitFor();
  await page
    .locator("dd.good", { hasText: /^1 of 1$/ })
    .nth(1)
    .waitFor();
  await page.getByRole("button", { name: "Take two locks at once" }).click();
  await page.getByText("waits without holding either").waitFor();
  await page.getByText("eva is done, and fin gets both at once.").waitFor();
}
