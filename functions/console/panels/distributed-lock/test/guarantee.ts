import type { Page } from "playwright-core";

export async function seePromise(page: Page): Promise<void> {
  await page.getByRole("button", { name: "Freeze the holder" }).click();
  await page.getByText(/^The late write of \w+ was refused$/).waitFor();
  await page.getByRole("button", { name: "Cause a deadlock" }).click();
  await page.getByText("refused at once").waitFor();
  await page.locator("dd.good", { hasText: /^0$/ }).waitFor();
  await page
    .locator("dd.good", { hasText: /^1 of 1$/ })
    .nth(1)
    .waitFor();
  await page.getByRole("button", { name: "Take two locks at once" }).click();
  await page.getByText("waits with empty hands").waitFor();
  await page.getByText("eva is done, and fin has got both at once.").waitFor();
}
