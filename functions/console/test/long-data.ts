/** @module Long names and values for every data view, and a check of how a page lays them out. */

import { join } from "node:path";
import type { Page } from "playwright-core";
import { expect, vi } from "vitest";
import type { Client } from "../../../shared/client/index.ts";
import { unwrap } from "../view/unwrap.ts";
import { WAIT_MS } from "./in-browser.ts";

export const LAPTOP = { width: 1_360, height: 900 };
export const PHONE = { width: 390, height: 844 };

/** Contains no line-break opportunity. */
const long = (start: string, length = 100) => start.padEnd(length, "_7f3a9c2e41b8d605");

const NAME = long("orders");
const KEY = long("customer");
const OWNER = long("worker", 64);
const VALUE = {
  url: `https://example.com/${long("invoices", 160)}`,
  note: "Paid late. ".repeat(12),
};
const ERROR = `TypeError: fetch failed for ${VALUE.url} because the server closed the connection`;

export interface LongView {
  /** The view's route, after `#/`. */
  readonly place: string;
  /** Appears once the view has loaded. */
  readonly text: string;
}

export const LONG_VIEWS = {
  "dead-letters": { place: `line-streams/data/${NAME}/${KEY}`, text: "TypeError" },
  messages: { place: `line-streams/data/${NAME}/retrying`, text: "Running and retrying" },
  sessions: { place: `session-store/data/${KEY}`, text: "Mozilla" },
  limits: { place: `rate-limiting/data/${NAME}/${KEY}`, text: "It is limited" },
  store: { place: `bloom-sstable/data/${NAME}/${KEY}`, text: "Paid late" },
  leaderboard: { place: `leaderboard/data/${NAME}/all-time/${KEY}`, text: "example.com" },
  locks: { place: `distributed-lock/data/${long("space", 64)}/${KEY}`, text: "minutes" },
  cache: { place: `cache-aside/data/items/${KEY}`, text: "Reload from Postgres" },
  ring: { place: `coordinator-ring/data/${KEY}`, text: "Paid late" },
  quorum: { place: `quorum-consistency/data/${KEY}`, text: "Paid late" },
  shards: { place: `sharding-replica/data/${KEY}`, text: "Paid late" },
} satisfies Record<string, LongView>;

export async function storeLongData(kv: Client): Promise<void> {
  await storeMessages(kv);
  const device = long("Mozilla/5.0", 128);
  await unwrap(kv.request("POST /session-store/sessions", { body: { userId: KEY, device } }));
  const path = { policy: NAME, space: long("space", 64), name: KEY };
  const policy = { algorithm: "gcra", limit: 1, windowMs: 3_600_000, onError: "open" } as const;
  await unwrap(kv.request("PUT /rate-limiting/policies/{policy}", { path, body: policy }));
  await unwrap(
    kv.request("POST /rate-limiting/policies/{policy}/check", { path, body: { key: KEY } }),
  );
  const lease = { owner: OWNER, ttlMs: 300_000 };
  await unwrap(
    kv.request("POST /distributed-lock/{space}/locks/{name}/acquire", { path, body: lease }),
  );
  await kv.leaderboard(NAME, { mode: "best", windows: ["daily", "weekly", "monthly"] }).submitAll([
    { member: KEY, score: 1_234_567_890, metadata: VALUE },
    { member: "ann", score: 7, metadata: { team: "red" } },
  ]);
  for (const values of [kv.store(NAME), kv.items, kv.ring, kv.quorum, kv.shards]) {
    await values.set(KEY, VALUE);
  }
}

async function storeMessages(kv: Client): Promise<void> {
  const topic = kv.topic(NAME, { partitions: 1 });
  await topic.send(VALUE, { key: KEY });
  await topic.send({ order: 7 }, { key: "ann" });
  await failMessages(kv, KEY, 1);
  await failMessages(kv, "retrying", 2);
  await topic.send(VALUE, { key: KEY });
  await topic.send(VALUE, { key: KEY, delayMs: 3_600_000 });
}

async function failMessages(kv: Client, name: string, maxDeliveries: number): Promise<void> {
  const group = "/line-streams/topics/{topic}/groups/{group}";
  const path = { topic: NAME, group: name };
  await unwrap(
    kv.request(`PUT ${group}`, {
      path,
      body: { from: "earliest", visibilityMs: 60_000, maxDeliveries },
    }),
  );
  const poll = { consumer: OWNER, max: 2, waitMs: 0 };
  const { messages } = await unwrap(kv.request(`POST ${group}/poll`, { path, body: poll }));
  const receipts = messages.map(({ receipt }) => receipt);
  await unwrap(kv.request(`POST ${group}/nack`, { path, body: { receipts, error: ERROR } }));
}

/** Opens a view and all its collapsible sections, and waits until it has loaded. */
export async function showView(page: Page, { place, text }: LongView): Promise<void> {
  await page.evaluate(`location.hash = "#/${place}"`);
  await page
    .locator(`.tabs [aria-current][href^="#/${place.split("/")[0]}"]`)
    .first()
    .waitFor();
  await page.locator(".opened").getByText(text).filter({ visible: true }).last().waitFor();
  await vi.waitUntil(() => page.evaluate(UNFOLD), WAIT_MS);
}

/** True once nothing is left to open or to load. */
export const UNFOLD = `{
  const folds = [...document.querySelectorAll(".fold")];
  for (const fold of folds) fold.open = true;
  folds.every((fold) => fold.children.length > 1) && !document.body.innerText.includes("Loading …");
}`;

const LAYOUT_FAULTS = `{
  const faults = [];
  for (const box of document.querySelectorAll("html, dialog, .table, .names, .names ul, .opened")) {
    if (box.scrollWidth > box.clientWidth + 1) faults.push("too wide: " + (box.ariaLabel ?? box.tagName).slice(0, 30));
  }
  for (const cell of document.querySelectorAll("td[data-name]")) {
    const texts = document.createTreeWalker(cell, NodeFilter.SHOW_TEXT);
    while (texts.nextNode()) {
      const range = new Range();
      range.selectNode(texts.currentNode);
      const lines = new Set([...range.getClientRects()].map(({ top }) => top)).size;
      const charactersMin = cell.dataset.name === "ID" ? Infinity : 16;
      if (lines > 1 && texts.currentNode.length / (lines - 1) < charactersMin) faults.push("squeezed: " + cell.dataset.name);
    }
  }
  faults;
}`;

/** Lists whatever scrolls sideways, and the table cells that break into very short lines. An ID must not break at all. */
export function layoutFaults(page: Page): Promise<string[]> {
  return page.evaluate(LAYOUT_FAULTS);
}

/** Checks the page on a phone and a laptop. Set `SCREENSHOTS` to a folder to keep a picture of each. */
export async function checkLayout(page: Page, name: string): Promise<void> {
  const folder = process.env["SCREENSHOTS"];
  for (const size of [PHONE, LAPTOP]) {
    await page.setViewportSize(size);
    if (folder)
      await page.screenshot({ path: join(folder, `${name}-${size.width}.png`), fullPage: true });
    expect.soft(await layoutFaults(page), `at ${size.width} px`).toEqual([]);
  }
}
