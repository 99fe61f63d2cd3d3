import type { Page } from "playwright-core";
import { expect } from "vitest";
import type { Client } from "../../../../../shared/client/index.ts";
import { choose, command, press } from "../../../test/data-steps.ts";
import { unwrap } from "../../../view/unwrap.ts";

const GROUP = "/line-streams/topics/{topic}/groups/{group}";
const path = { topic: "reminders", group: "mail" };
const PHONE = { width: 390, height: 844 };

const poll = async (kv: Client) =>
  (
    await unwrap(
      kv.request(`POST ${GROUP}/poll`, { path, body: { consumer: "ann", max: 1, waitMs: 0 } }),
    )
  ).messages;

/** A message that has become a dead letter. */
export async function prepare(kv: Client): Promise<void> {
  await unwrap(kv.request("PUT /line-streams/topics/{topic}", { path, body: { partitions: 2 } }));
  await unwrap(
    kv.request(`PUT ${GROUP}`, {
      path,
      body: { from: "earliest", visibilityMs: 60_000, maxDeliveries: 1 },
    }),
  );
  const body = { payload: { remind: "x".repeat(200) } };
  await unwrap(kv.request("POST /line-streams/topics/{topic}/messages", { path, body }));
  const receipts = (await poll(kv)).map(({ receipt }) => receipt);
  await unwrap(
    kv.request(`POST ${GROUP}/nack`, { path, body: { receipts, error: "Mailbox is full" } }),
  );
  await poll(kv);
}

export async function useData(page: Page, kv: Client): Promise<void> {
  await page.setViewportSize(PHONE);
  await choose(page, "Topics", "reminders");
  await command(page, "Send a message", { Message: '{"pay":7}', "Delay in minutes": "1.5" });
  await page.getByText("in 2 partitions. 1 more is delayed.").waitFor();
  await page.getByText(/^It will be delivered on /).waitFor();

  await choose(page, "Groups", "mail");
  await page.getByText("Mailbox is full").waitFor();
  const box = await page.getByRole("button", { name: "Discard" }).boundingBox();
  expect(box && box.x + box.width).toBeLessThan(PHONE.width);
  await press(page, "Redrive");
  await page.getByText("No dead letters.").waitFor();
  // The focus was not lost when the button disappeared.
  await page.getByRole("region", { name: "Groups: mail" }).and(page.locator(":focus")).waitFor();
  expect(await poll(kv)).toMatchObject([{ payload: { remind: expect.any(String) } }]);
}
