import type { Page } from "playwright-core";

export async function checkGuarantee(page: Page): Promise<void> {
  // The order matters: a worker that is killed during the poison message's last delivery has nothing to hand over.
  await page.getByRole("button", { name: "Kill a worker" }).click();
  await page.getByText(/^\w+ was killed$/).waitFor();
  await page.getByRole("button", { name: "Send an order that always fails" }).click();
  // Other workers have taken over its orders.
  await page.locator("dd", { hasText: /^\d+\.\d s$/ }).waitFor();
  await page.getByRole("button", { name: /and redrive order \d+/ }).click();
  await page.getByText("It was redriven from the dead letters.").waitFor();
  // No order was lost or processed out of sequence.
  await page.locator("dd.good", { hasText: /^0$/ }).nth(1).waitFor();
}
