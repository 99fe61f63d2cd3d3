import type { Page } from "playwright-core";
import type { Client } from "../../../../../shared/client/index.ts";
import { choose } from "../../../test/data-steps.ts";
import { unwrap } from "../../../view/unwrap.ts";

export async function prepare(kv: Client): Promise<void> {
  for (const device of ["phone", "laptop"]) {
    await unwrap(kv.request("POST /session-store/sessions", { body: { userId: "grace", device } }));
  }
}

export async function useData(page: Page): Promise<void> {
  await choose(page, "Users", "grace");
  const phone = page.getByRole("row", { name: "phone" });
  await phone.getByRole("button", { name: "End" }).press("Enter");
  await page.getByRole("button", { name: "End the session" }).press("Enter");
  await phone.waitFor({ state: "detached" });
  await page.getByRole("row", { name: "laptop" }).waitFor();
  await page.getByRole("link", { name: "grace 1 session" }).waitFor();
}
