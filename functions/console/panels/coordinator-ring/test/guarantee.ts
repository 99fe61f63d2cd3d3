import type { Page } from "playwright-core";

export async function checkGuarantee(page: Page): Promise<void> {
  await page.getByRole("button", { name: "Kill a database" }).click();
  await page.getByText(/^node-\d is dead\. [\d,]+ confirmed writes, 0\slost\.$/).waitFor();
  await page.getByRole("button", { name: /^Repair node-/ }).click();
  // The button is disabled whenever the ring copies data, which may start again just before a click lands.
  const harmed = page.getByText(/has lost all its data|was emptied/).first();
  do await page.getByRole("button", { name: "Empty a database" }).click();
  while (!(await harmed.isVisible()));
  await page.getByText("it had all its data back").waitFor();
  await page.locator("dd.good", { hasText: /^0$/ }).waitFor();
}
