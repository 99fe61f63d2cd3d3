/** @module In a real browser: the data views show and find names as the application writes them. */
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { type RunningConsole, startConsole } from "../../../local/cli/console/server.ts";
import { type Client, createClient, storedName } from "../../../shared/client/index.ts";
import { unwrap } from "../view/unwrap.ts";
import { search } from "./data-steps.ts";
import { useConsole, WAIT_MS } from "./in-browser.ts";

const NAME = "注文/東京";
const GROUP = "/line-streams/topics/{topic}/groups/{group}";
const LOCK = "/distributed-lock/{space}/locks/{name}";
const LIMIT = { algorithm: "gcra", limit: 1, windowMs: 3_600_000, onError: "closed" } as const;
const ESCAPE = /=[0-9A-F]{2}/;

/** Each view's lists, from the outermost to the innermost. All have an entry with the name. */
const VIEWS = [
  { place: "line-streams/data", lists: ["Topics", "Groups"] },
  { place: "session-store/data", lists: ["Users"] },
  { place: "rate-limiting/data", lists: ["Policies", "Limited keys"] },
  { place: "bloom-sstable/data", lists: ["Stores", "Keys"] },
  { place: "leaderboard/data", lists: ["Boards", "Members"] },
  { place: "distributed-lock/data", lists: ["Spaces", "Held locks"] },
  { place: "cache-aside/data/cached", lists: ["Cached values"] },
  { place: "cache-aside/data/items", lists: ["Items"] },
  { place: "coordinator-ring/data", lists: ["Keys"] },
  { place: "quorum-consistency/data", lists: ["Keys"] },
  { place: "sharding-replica/data", lists: ["Keys"] },
];

async function storeEverywhere(kv: Client): Promise<void> {
  const stored = await storedName(NAME);
  const path = { topic: stored, group: stored, policy: stored, space: stored, name: stored };
  await unwrap(kv.request(`PUT ${GROUP}`, { path, body: { from: "earliest" } }));
  for (const payload of [1, 2]) {
    await kv.topic(NAME).send(payload);
    const body = { consumer: "ann", max: 1, waitMs: 0 };
    const { messages } = await unwrap(kv.request(`POST ${GROUP}/poll`, { path, body }));
    const receipts = messages.map(({ receipt }) => receipt);
    await unwrap(kv.request(`POST ${GROUP}/nack`, { path, body: { receipts, permanent: true } }));
  }
  await unwrap(kv.request("POST /session-store/sessions", { body: { userId: NAME } }));
  await unwrap(kv.request("PUT /rate-limiting/policies/{policy}", { path, body: LIMIT }));
  await unwrap(
    kv.request("POST /rate-limiting/policies/{policy}/check", { path, body: { key: NAME } }),
  );
  await kv.leaderboard(NAME, { mode: "best" }).submit(NAME, 1);
  const acquire = () =>
    unwrap(kv.request(`POST ${LOCK}/acquire`, { path, body: { owner: "ann", ttlMs: 300_000 } }));
  await acquire();
  await unwrap(kv.request(`DELETE ${LOCK}`, { path }));
  await acquire();
  await kv.cached(NAME, () => 1, { ttlMs: 3_600_000 });
  await unwrap(kv.request("PUT /cache-aside/items/{id}", { path: { id: stored }, body: 1 }));
  for (const keys of [kv.ring, kv.quorum, kv.shards, kv.store(NAME)]) await keys.set(NAME, 1);
}

describe("names in the console", { tags: "browser" }, () => {
  const { started, showIn } = useConsole();
  let viewer: RunningConsole;
  let kv: Client;

  beforeAll(async () => {
    const { url, key } = started.stack;
    viewer = await startConsole({ url, key });
    kv = createClient({ url, key, deadlineMs: 30_000 });
    await storeEverywhere(kv);
  });
  afterAll(() => viewer?.close());

  const entries = (page: Page, list: string) =>
    page.getByRole("region", { name: list, exact: true }).getByRole("listitem");

  /** The text and the labels for screen readers. Only links may contain stored names. */
  const readPage = async (page: Page) =>
    (await page.locator("main").innerHTML()).replace(/ href="[^"]*"/g, "");

  it.for(VIEWS)("are never escaped: $place", async ({ place, lists }) => {
    const page = await showIn(viewer, place);
    for (const list of lists) {
      await entries(page, list).getByRole("link", { name: NAME }).click();
      await page.getByRole("region", { name: `${list}: ${NAME}` }).waitFor();
    }
    const opened = page.locator(".opened").first();
    const waitForData = () =>
      expect.poll(() => page.getByText("Loading …").count(), { timeout: WAIT_MS }).toBe(0);
    await waitForData();
    const folds = opened.locator(".fold:not([open]) > summary");
    while ((await folds.count()) > 0) {
      await folds.first().click();
      await page.evaluate("new Promise(requestAnimationFrame)");
      await waitForData();
    }
    expect(await readPage(page)).not.toMatch(ESCAPE);
    const withDialogs = opened
      .locator(".harm")
      .or(opened.getByRole("button", { name: /^(Pause|Compact)/ }));
    for (const button of await withDialogs.all()) {
      await button.click();
      expect(await page.getByRole("dialog").innerText()).not.toMatch(ESCAPE);
      await page.keyboard.press("Escape");
      await page.locator("dialog").waitFor({ state: "detached" });
    }
  });

  it("show the start of one that was too long to store, and find it by its full name", async () => {
    const start = "全国高等学校対抗春季選手権大会第";
    for (const end of ["一部", "二部"])
      await kv.leaderboard(start + end, { mode: "best" }).submit(end, 1);
    const page = await showIn(viewer, "leaderboard/data");
    const boards = entries(page, "Boards");
    await search(page, "Boards", "全国");
    await page.getByText("2 begin with").waitFor();
    const labels = await boards.locator("b").allTextContents();
    for (const label of labels) expect(label).toMatch(/^全国高等学校… \([0-9a-f]{8}\)$/);
    expect(new Set(labels).size).toBe(2);

    await search(page, "Boards", `${start}二部`);
    await page.getByText(`1 begins with “${start}二部”. 1 more may`).waitFor();
    await boards.first().getByRole("link").click();
    await entries(page, "Members").getByText("二部").waitFor();
    expect(await readPage(page)).not.toMatch(ESCAPE);
  });

  it("show the start of a cached value's long ID", async () => {
    await kv.cached("注文".repeat(50), () => 1, { ttlMs: 3_600_000 });
    const page = await showIn(viewer, "cache-aside/data/cached");
    await entries(page, "Cached values").getByRole("link", { name: "注文注文注文… (" }).click();
    await page.getByRole("heading", { name: "注文注文注文… (" }).waitFor();
  });

  it("find a caller without its kind, until Escape clears the search", async () => {
    for (const user of ["ada", "bob"]) await kv.limiter({ ...LIMIT, name: "inline" }).check(user);
    const page = await showIn(viewer, "rate-limiting/data/inline (gcra, 1 in 1 hour)");
    await search(page, "Limited callers", "ad");
    await page.getByText("1 begins with “ad”.").waitFor();
    await entries(page, "Limited callers").getByText("user:ada").waitFor();
    await page.getByLabel("Search limited callers").press("Escape");
    await entries(page, "Limited callers").getByText("user:bob").waitFor();
  });
});
