import type { Page } from "playwright-core";
import { expect } from "vitest";
import type { Client } from "../../../../../shared/client/index.ts";
import { command } from "../../../test/data-steps.ts";

export async function useData(page: Page, kv: Client): Promise<void> {
  await command(page, "New item", { Id: "fern", Value: '{"price":1.50}' });
  await page.getByText('{ "price": 1.50 }').waitFor();
  await command(page, "Edit", { Value: '{"price":2}' });
  await page.getByRole("link", { name: 'fern {"price":2}' }).waitFor();
  const { data } = await kv.request("GET /cache-aside/items/{id}", { path: { id: "fern" } });
  expect(data).toEqual({ price: 2 });
}
