import type { Page } from "playwright-core";

export async function checkGuarantee(page: Page): Promise<void> {
  await page.getByText("Ann shops on her phone").waitFor();
  await page.locator("dd", { hasText: "30 minutes" }).waitFor();
  await page.getByRole("button", { name: "Fill a cart, and then sign in" }).click();
  await page.getByText("The cart carried over").waitFor();
  await page.getByRole("button", { name: "Sign out everywhere" }).click();
  await page.getByText("Both devices were signed out at once").waitFor();
  await page.locator("dd.good", { hasText: /^0$/ }).nth(1).waitFor();
  await page.getByRole("button", { name: "Sign in again" }).click();
  await page.getByText("Ann shops on her phone").waitFor();
}
