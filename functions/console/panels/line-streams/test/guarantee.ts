import type { Page } from "playwright-core";

export async function seePromise(page: Page): Promise<void> {
  // In this order: a worker who is killed with the last delivery of the bad order has nothing to hand over.
  await page.getByRole("button", { name: "Kill a worker" }).click();
  await page.getByText(/^\w+ was killed$/).waitFor();
  await page.getByRole("button", { name: "Send an order that always fails" }).click();
  // Others have got its orders.
  await page.locator("dd", { hasText: /^\d+\.\d s$/ }).waitFor();
  await page.getByRole("button", { name: /and redrive order \d+/ }).click();
  await page.getByText("It was redriven from the dead letters.").waitFor();
  // None is lost, and none was done in the wrong order.
  await page.locator("dd.good", { hasText: /^0$/ }).nth(1).waitFor();
}
