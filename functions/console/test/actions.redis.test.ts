/** @module In a real browser: a button acts once, on what the operator saw, and the page then says what happened. */
import type { Page } from "playwright-core";
import { describe, expect, it, onTestFinished } from "vitest";
import { addressOf } from "../../../local/testing/address-of.ts";
import { createClient } from "../../../shared/client/index.ts";
import { unwrap } from "../view/unwrap.ts";
import { command, dismissErrorDialog, press } from "./data-steps.ts";
import { useConsole, violations, WAIT_MS } from "./in-browser.ts";
import { PHONE } from "./long-data.ts";

const BOARD = "/leaderboard/boards/{board}";
const GROUP = "/line-streams/topics/{topic}/groups/{group}";
const POLICY = "/rate-limiting/policies/{policy}";
const MIGRATION = "/sharding-replica/migrations/{migration}";
const CONFLICT = "Someone else has changed or deleted";

function createGate() {
  let release = () => {};
  const released = new Promise<void>((resolve) => (release = resolve));
  return { released, release };
}

describe("a command in the console", { tags: "browser" }, () => {
  const { started, open } = useConsole();
  const client = () => createClient({ ...addressOf(started.stack), deadlineMs: 30_000 });

  async function show(place: string, profile = 0): Promise<Page> {
    const page = await open(place, profile);
    onTestFinished(() => page.close());
    return page;
  }

  const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
  const notice = (page: Page, text: string) => page.locator(".notice").getByText(text).waitFor();

  /** Holds back the page's requests with this method until `release` is called. */
  async function hold(page: Page, method: string) {
    const { released, release } = createGate();
    const sent: string[] = [];
    await page.route("**/bloom-sstable/**", async (route) => {
      if (route.request().method() === method) {
        sent.push(route.request().url());
        await released;
      }
      await route.continue();
    });
    return { sent, release };
  }

  describe("on a dead letter", () => {
    async function showDeadLetters(topic: string, profile = 0) {
      const [kv, path] = [client(), { topic, group: "mail" }];
      await unwrap(kv.request(`PUT ${GROUP}`, { path, body: { from: "earliest" } }));
      await kv.topic(topic).sendAll([1, 2, 3, 4, 5].map((payload) => ({ payload, key: "ann" })));
      for (let failed = 0; failed < 5;) {
        const poll = { consumer: "ann", max: 5, waitMs: 0 };
        const { messages } = await unwrap(kv.request(`POST ${GROUP}/poll`, { path, body: poll }));
        const receipts = messages.map(({ receipt }) => receipt);
        const body = { receipts, permanent: true, error: "Mailbox is full\n  at send" };
        await unwrap(kv.request(`POST ${GROUP}/nack`, { path, body }));
        failed += receipts.length;
      }
      const page = await show(`line-streams/data/${topic}/mail`, profile);
      const redrive = button(page, "Redrive");
      await redrive.nth(4).waitFor();
      return { kv, path, page, redrive };
    }

    it("redrives one message for a double click, however slow", async () => {
      // A fake clock applies to the whole profile.
      const { page, redrive } = await showDeadLetters("clicks", 1);
      await redrive.first().scrollIntoViewIfNeeded();
      const { x = 0, y = 0 } = (await redrive.first().boundingBox()) ?? {};
      let sent = 0;
      page.on("response", (one) => (sent += one.ok() && one.url().endsWith("/redrive") ? 1 : 0));
      const click = async (clickCount: number) => {
        await page.mouse.move(x + 5, y + 5);
        await page.mouse.down({ clickCount });
        await page.mouse.up({ clickCount });
      };
      // For the page, the clicks are exactly 500 ms apart, and the service responds between them.
      await page.clock.install({ time: Date.now() - WAIT_MS });
      await page.clock.pauseAt(Date.now());
      await Promise.all([page.waitForResponse("**/redrive"), click(1)]);
      await page.clock.runFor(500);
      await click(1);
      expect(await redrive.first().getAttribute("aria-busy")).toBe("true");
      expect(await page.locator(".notice").textContent()).toBe("");
      await page.clock.resume();
      await redrive.nth(4).waitFor({ state: "detached" });
      // A system with a longer double-click time reports the second click as such.
      await click(2);
      await notice(page, "The message will be redelivered.");
      expect([sent, await redrive.count()]).toEqual([1, 4]);
    });

    it("stays busy until its row is gone", async () => {
      const { page, redrive } = await showDeadLetters("reloads");
      const { released, release } = createGate();
      await page.route("**/dead-letters?*", (route) => released.then(() => route.continue()));
      await redrive.first().press("Enter");
      await notice(page, "The message will be redelivered.");
      expect(await redrive.first().getAttribute("aria-busy")).toBe("true");
      release();
      await redrive.nth(4).waitFor({ state: "detached" });
    });

    it("keeps the error of a lost response when its row disappears", async () => {
      const { page, redrive } = await showDeadLetters("lost");
      await page.route("**/redrive", (route) => route.fetch().then(() => route.abort()));
      await redrive.first().press("Enter");
      await redrive.nth(4).waitFor({ state: "detached" });
      expect(await page.locator(".notice").textContent()).toContain("may have been applied");
    });

    it("says that it was already gone, or that its group is paused", async () => {
      const { kv, path, page, redrive } = await showDeadLetters("stale");
      expect(await page.getByText("Mailbox is full").first().innerText()).toContain("full\n  at");
      const ids = [await page.locator(".id").first().innerText()];
      await unwrap(kv.request(`POST ${GROUP}/dead-letters/redrive`, { path, body: { ids } }));
      await unwrap(kv.request(`PUT ${GROUP}/paused`, { path, body: { paused: true } }));
      await button(page, "Discard").first().press("Enter");
      await page.getByRole("dialog").getByRole("button", { name: "Discard" }).press("Enter");
      await notice(page, "already redriven or discarded");
      await button(page, "Resume").waitFor();
      await redrive.nth(4).waitFor({ state: "detached" });
      await redrive.first().press("Enter");
      await notice(page, "Nothing runs until you resume the group.");
    });
  });

  describe("on a key", () => {
    async function showKeys(store: string, count = 2): Promise<Page> {
      for (let key = 0; key < count; key += 1) await client().store(store).set(`k${key}`, key);
      return await show(`bloom-sstable/data/${store}/k0`);
    }

    it("shows that it is running, is sent once, and cannot be canceled", async () => {
      const page = await showKeys("slow");
      const { sent, release } = await hold(page, "DELETE");
      await command(page, "Delete");
      const dialog = page.getByRole("dialog");
      await dialog.getByText("Running.").waitFor();
      expect(await dialog.getByRole("button").allTextContents()).toEqual(["Delete"]);
      for (const key of ["Enter", "Escape", "Escape", "Escape"]) await page.keyboard.press(key);
      await dialog.getByText("Running.").waitFor();
      release();
      await notice(page, "k0 is deleted.");
      expect(sent).toHaveLength(1);
    });

    it.for([
      { store: "left", result: "k0 is deleted." },
      { store: "failed", result: `“Delete” failed. ${CONFLICT}` },
    ])(
      "reports its result on another key's page, and leaves that open: $result",
      async ({ store, result }) => {
        const page = await showKeys(store);
        const { release } = await hold(page, "DELETE");
        await command(page, "Delete");
        await page.evaluate(`location.hash = "#/bloom-sstable/data/${store}/k1"`);
        await page.getByRole("heading", { name: "k1" }).waitFor();
        await press(page, "Edit");
        await page.getByLabel("Value").fill("7");
        if (store === "failed") await client().store(store).set("k0", 9);
        release();
        await notice(page, result);
        expect(page.url()).toMatch(/k1$/);
        expect(await page.getByLabel("Value").inputValue()).toBe("7");
      },
    );

    it("reports its failure on a page without data", async () => {
      const page = await showKeys("away");
      const { release } = await hold(page, "DELETE");
      await command(page, "Delete");
      await page.evaluate('location.hash = "#/session-store"');
      await page.locator(".scene").waitFor();
      await client().store("away").set("k0", 9);
      release();
      await notice(page, `“Delete” failed. ${CONFLICT}`);
    });

    it("keeps the rows that were loaded", async () => {
      const page = await showKeys("many", 45);
      const rows = page.getByRole("region", { name: "Keys", exact: true }).getByRole("listitem");
      await press(page, "Load more");
      await rows.nth(39).waitFor();
      await command(page, "Edit", { Value: "77" });
      await rows.getByText("77").waitFor();
      expect(await rows.count()).toBe(40);
    });

    it("calls an invalid field by its label, in units that people use", async () => {
      const page = await showKeys("forms");
      await command(page, "New key", { Key: "a", Seconds: "0" });
      await dismissErrorDialog(
        page,
        "“Seconds until it expires (optional)” must be at least 1 ms.",
      );
      await command(page, "New key", { Key: "a".repeat(3_000) });
      await dismissErrorDialog(page, "“Key” must");
      await command(page, "New key", { Key: "a", Seconds: "99999999999" });
      // A phone hides the list that the dialog belongs to.
      await page.setViewportSize(PHONE);
      await page
        .getByRole("alert")
        .getByText(/ must be at most \d+ days\.$/)
        .waitFor();
    });
  });

  describe("on a member", () => {
    it("changes neither a score nor metadata that has changed since it was shown", async () => {
      const board = client().leaderboard("race", { mode: "increment" });
      await board.submit("ann", 5, { metadata: "old" });
      const page = await show("leaderboard/data/race/all-time/ann");
      await page.getByRole("row", { name: "ann 5" }).waitFor();
      await board.submit("ann", 2);
      await command(page, "Set the score", { "New score": "1" });
      await dismissErrorDialog(page, `${CONFLICT} this score`);
      await page.getByRole("row", { name: "ann 7" }).waitFor();

      await board.submit("ann", 0, { metadata: "new" });
      await command(page, "Change the metadata", { Metadata: '"mine"' });
      await dismissErrorDialog(page, `${CONFLICT} this metadata`);
      await page.getByRole("row", { name: 'ann 7 "new"' }).waitFor();

      await board.remove("ann");
      await command(page, "Set the score", { "New score": "1" });
      await page.getByRole("alert").getByText(CONFLICT).waitFor();
      await dismissErrorDialog(page, `${CONFLICT} this score`);
      await page.getByText("ann has no score in this ranking.").waitFor();
      expect(await board.rank("ann")).toBeNull();
    });

    it("sets a score in a ranking in which the member has none", async () => {
      // Midnight is hours away in this time zone.
      const timeZone = Math.abs(new Date().getUTCHours() - 12) < 6 ? "UTC" : "Pacific/Fiji";
      const board = client().leaderboard("daily", { mode: "best", windows: ["daily"], timeZone });
      await board.submit("ann", 5);
      const page = await show("leaderboard/data/daily/previous-daily/ann");
      await page.getByText("ann has no score in this ranking.").waitFor();
      await command(page, "Set the score", { "New score": "3" });
      await page.getByRole("row", { name: "1 ann 3" }).waitFor();
      const query = { window: "daily", period: "previous" } as const;
      const top = await unwrap(
        client().request(`GET ${BOARD}/top`, { path: { board: "daily" }, query }),
      );
      expect(top.entries).toMatchObject([{ member: "ann", score: 3 }]);
    });
  });

  describe("on a policy", () => {
    const put = (policy: string, limit: number, query = {}) => {
      const body = { algorithm: "token-bucket", limit, burst: 2, windowMs: 3_600_000 } as const;
      return unwrap(client().request(`PUT ${POLICY}`, { path: { policy }, query, body }));
    };

    it("changes the limit of a token bucket, but deletes no policy that has changed", async () => {
      await put("bucket", 2);
      const page = await show("rate-limiting/data/bucket");
      await command(page, "Change the limit", { "Requests per key": "9" });
      await page.getByRole("definition").getByText("9 in 1 hour").waitFor();
      const check = { path: { policy: "bucket" }, body: { key: "ann", cost: 9 } };
      await unwrap(client().request(`POST ${POLICY}/check`, check));
      await put("bucket", 4);
      await command(page, "Delete bucket");
      await dismissErrorDialog(page, `${CONFLICT} this policy`);
      await page.getByRole("definition").getByText("4 in 1 hour").waitFor();
    });

    it("changes a limit that the code defines, and says how long that lasts", async () => {
      await put("defined", 2, { declared: "true" });
      await put("defined", 5);
      const page = await show("rate-limiting/data/defined");
      await press(page, "Change the limit");
      await page.getByText("until the definition in your code changes").waitFor();
      await page.getByLabel("Requests per key").fill("9");
      await page.keyboard.press("Enter");
      await notice(page, "The limit of defined is 9 now.");
    });

    it.for([".", ".."])("resets the key %s", async (key) => {
      await put("dots", 2);
      const input = { path: { policy: "dots" }, body: { key, cost: 2 } };
      await unwrap(client().request(`POST ${POLICY}/check`, input));
      const page = await show(`rate-limiting/data/dots/${key}`);
      await page.getByText("It is limited.").waitFor();
      await command(page, "Reset");
      await page.getByText("It may send 2 more now.").waitFor();
    });
  });

  it("identifies a session without a device name by its start", async () => {
    await unwrap(client().request("POST /session-store/sessions", { body: { userId: "ann" } }));
    const page = await show("session-store/data/ann");
    await press(page, "End");
    await page.getByText("ann is signed out of the session that began on").waitFor();
  });

  describe("on the shards", () => {
    async function breakStack(path: string, body: object): Promise<void> {
      const { faults, key } = started.stack;
      const headers = { Authorization: `Bearer ${key}`, "Content-Type": "application/json" };
      const response = await fetch(faults.url + path, {
        method: "POST",
        headers,
        body: JSON.stringify(body),
      });
      expect(response.ok).toBe(true);
    }

    async function showShards(): Promise<Page> {
      const page = await show("sharding-replica/data");
      await page.locator("summary", { hasText: /^Shards$/ }).press("Enter");
      return page;
    }

    it("offers the unused shards", async () => {
      const page = await showShards();
      await press(page, "Add a shard");
      expect(await page.getByRole("option").allTextContents()).toEqual(["shard-4"]);
      expect(await violations(page)).toEqual([]);
    });

    it("undoes the migration that was shown, and not a later one", async () => {
      const [kv, shard] = [client(), { id: "shard-4" }];
      const readLatest = () =>
        unwrap(kv.request(`GET ${MIGRATION}`, { path: { migration: "latest" } }));
      const waitUntilDone = () =>
        expect.poll(readLatest, { timeout: WAIT_MS }).toMatchObject({ phase: "done" });
      await unwrap(kv.request("POST /sharding-replica/shards", { body: shard }));
      await waitUntilDone();
      // A migration of so few keys can be undone for only seconds, so the page gets an outdated view of it.
      const shown = { ...(await readLatest()), phase: "copying" };
      const page = await show("sharding-replica/data");
      await page.route("**/migrations/latest", (route) => route.fulfill({ json: shown }));
      await page.locator("summary", { hasText: /^Shards$/ }).press("Enter");
      await button(page, "Undo the migration").waitFor();

      await unwrap(kv.request("DELETE /sharding-replica/shards/{id}", { path: shard }));
      const rollback = page.waitForResponse("**/rollback");
      await command(page, "Undo the migration");
      expect((await rollback).url()).toContain(`/migrations/${shown.id}/rollback`);
      await page.locator("dialog .problem").waitFor();
      await waitUntilDone();
    });

    it("fails over with a loss only after the service has rejected that, and names the dead shard", async () => {
      const kv = client();
      const { shard: id } = await unwrap(
        kv.request("GET /sharding-replica/shards/locate", { query: { key: "cart" } }),
      );
      const readReplica = async () => {
        const { shards } = await unwrap(kv.request("GET /sharding-replica/shards"));
        return shards.find((shard) => shard.id === id)?.replicas[0];
      };
      await kv.shards.set("cart", 1);
      await expect.poll(readReplica, { timeout: WAIT_MS }).toMatchObject({ state: "up", lagMs: 0 });
      const page = await showShards();
      const consents: unknown[] = [];
      page.on("request", (request) => {
        if (request.url().endsWith("/failover")) consents.push(request.postDataJSON().acceptLoss);
      });
      const accept = `Accept the loss and fail over ${id}`;
      await press(page, `Fail over ${id}`);

      await breakStack("/faults", {
        target: (await readReplica())?.id,
        kind: "lag",
        delayMs: 30_000,
      });
      await kv.shards.set("cart", 2);
      await breakStack(`/processes/${id}-primary/kill`, { hold: true });
      expect(await button(page, accept).count()).toBe(0);
      await page.getByRole("dialog").getByRole("button").first().press("Enter");
      await page.getByRole("dialog").getByRole("alert").waitFor();
      await dismissErrorDialog(page, "Nothing was promoted. Fix the primary, or accept the loss");
      await page.getByRole("alert").getByText(`The primary of ${id} is down.`).waitFor();

      const bystander = await show("sharding-replica/data");
      await bystander.getByRole("alert").getByText(`The primary of ${id} is down.`).waitFor();

      await command(page, accept);
      await page
        .locator(".notice")
        .getByText(/newest write is [\d.]+ \w+ old\. Any later writes are lost/)
        .waitFor();
      await button(page, accept).waitFor({ state: "detached" });
      await page.getByRole("alert").waitFor({ state: "detached" });
      await bystander.getByRole("link", { name: "cart" }).waitFor();
      expect(await bystander.getByRole("alert").count()).toBe(0);
      expect(consents).toEqual([false, true]);
    });
  });
});
