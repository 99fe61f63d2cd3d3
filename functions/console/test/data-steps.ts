/**
 * @module
 * User actions in the data views, performed with the keyboard alone.
 */
import type { Page } from "playwright-core";
import { expect } from "vitest";
import type { Client } from "../../../shared/client/index.ts";
import { unwrap } from "../view/unwrap.ts";

export const press = (page: Page, name: string) =>
  page.getByRole("button", { name, exact: true }).press("Enter");

/** Searches a list, such as "Keys". */
export async function search(page: Page, list: string, prefix: string): Promise<void> {
  await page.getByLabel(`Search ${list.toLowerCase()}`).fill(prefix);
  await page.keyboard.press("Enter");
}

/** Finds a name by its first letters, and opens it. */
export async function choose(page: Page, list: string, name: string): Promise<void> {
  await search(page, list, name.slice(0, -1));
  const names = page.getByRole("region", { name: list, exact: true });
  await names.getByText(`with “${name.slice(0, -1)}”`).waitFor();
  await names.getByRole("listitem").getByRole("link", { name }).press("Enter");
  await page
    .getByRole("region", { name: `${list}: ${name}` })
    .and(page.locator(":focus"))
    .waitFor();
}

/** Presses a button, fills in the fields of its dialog by their labels, and confirms. */
export async function command(
  page: Page,
  button: string,
  fields: Readonly<Record<string, string>> = {},
): Promise<void> {
  // An earlier dialog's `close` event comes a frame late, and would close this one.
  await page.locator("dialog").waitFor({ state: "detached" });
  await press(page, button);
  const dialog = page.getByRole("dialog");
  for (const [label, text] of Object.entries(fields)) await dialog.getByLabel(label).fill(text);
  await confirm(page);
}

export const confirm = (page: Page) =>
  page.getByRole("dialog").getByRole("button").first().press("Enter");

/** Waits for the dialog to show an error, and closes it. */
export async function dismissErrorDialog(page: Page, text: string): Promise<void> {
  await page.getByRole("dialog").getByRole("alert").getByText(text).waitFor();
  await page.keyboard.press("Escape");
}

type Keys =
  | "/coordinator-ring"
  | "/quorum-consistency"
  | "/sharding-replica"
  | "/bloom-sstable/stores/{store}";

const HOUR_MS = 3_600_000;

/**
 * Finds, changes, deletes and creates a key in the store `codes`.
 *
 * @param placement the text with which the page describes the key's location
 */
export async function useKeys(page: Page, kv: Client, of: Keys, placement: RegExp): Promise<void> {
  const path = { store: "codes", key: "code/7" };
  const headers = { "Content-Type": "application/ld+json" };
  const put = (body: string) =>
    unwrap(
      kv.request(`PUT ${of}/keys/{key}`, { path, headers, body, query: { ttlMs: 2 * HOUR_MS } }),
    );
  await put('{"pin":1}');
  await choose(page, "Keys", path.key);
  await page.getByText('{ "pin": 1 }').waitFor();
  await page.getByText(placement).waitFor();

  await put('{"pin":2}');
  await command(page, "Edit", { Value: '{"pin":3}' });
  await dismissErrorDialog(page, "Someone else has changed or deleted this value");
  await page.getByText('{ "pin": 2 }').waitFor();
  await command(page, "Edit", { Value: '{ "pin": 12345678901234567890 }' });
  await page.getByText("code/7 is saved.").waitFor();
  await page.locator("pre", { hasText: "12345678901234567890" }).waitFor();
  const query = of === "/sharding-replica" ? ({ read: "primary" } as const) : {};
  const stored = await unwrap(kv.request(`GET ${of}/keys/{key}`, { path, query }));
  expect(await stored.text()).toBe('{"pin":12345678901234567890}');
  expect(stored.headers.get("Content-Type")).toBe(headers["Content-Type"]);
  expect(Number(stored.headers.get("Kv-Expires-In-Ms")) / HOUR_MS).toBeCloseTo(2, 1);

  // A concurrent change must not be overwritten by mistake.
  await command(page, "New key", { Key: path.key, Value: "1" });
  await dismissErrorDialog(page, "code/7 already exists and was not changed.");
  await command(page, "Delete");
  await page.getByText("None begins with “code/”.").waitFor();
  await command(page, "New key", { Key: "code/8", Value: "red", Seconds: "180" });
  await page.getByRole("link", { name: /^code\/8 [\d.]+ minutes left red$/ }).waitFor();
}
