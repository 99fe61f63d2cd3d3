/** @module The demos in a real browser show the service's state, and leave nothing behind without saying so. */
import { createHash } from "node:crypto";
import type { Page } from "playwright-core";
import { describe, expect, it, onTestFinished } from "vitest";
import { derivePageKey } from "../../../local/stack/supervisor/secrets.ts";
import { addressOf } from "../../../local/testing/address-of.ts";
import { createClient } from "../../../shared/client/index.ts";
import { DEADLINE_MS } from "../../../shared/client/limits.ts";
import { unwrap } from "../view/unwrap.ts";
import { deployConsole } from "./deployed.ts";
import { useConsole, violations, WAIT_MS } from "./in-browser.ts";
import { checkLayout, PHONE } from "./long-data.ts";

/** Longer than the retries of one request, which must not be the ones that reach a repaired store. */
const CLIENT_GIVES_UP_MS = DEADLINE_MS + 2_000;
const PATIENTLY = { timeout: WAIT_MS };

const button = (page: Page, name: string | RegExp) => page.getByRole("button", { name });

describe("the demos", { tags: "browser" }, () => {
  const { dataDir, started, newProfile } = useConsole();
  const client = () => createClient({ ...addressOf(started.stack), deadlineMs: 30_000 });

  /** Signs in without passing through the home page, whose demo uses the ring. */
  async function open(place: string, key = started.stack.key): Promise<Page> {
    const profile = await newProfile();
    onTestFinished(() => profile.close());
    profile.setDefaultTimeout(WAIT_MS);
    const page = await profile.newPage();
    await page.goto(`${started.stack.url}/docs#key=${key}`);
    await page.locator(".opblock-tag").first().waitFor();
    if (place !== "docs") await page.goto(`${started.stack.url}/#/${place}`);
    return page;
  }

  async function control(path: string, body?: object): Promise<void> {
    const { faults, key } = started.stack;
    const response = await fetch(`${faults.url}/processes/${path}`, {
      method: "POST",
      headers: { Authorization: `Bearer ${key}` },
      body: body === undefined ? null : JSON.stringify(body),
    });
    expect(response.status).toBe(200);
  }

  async function repairEverything(page: Page): Promise<void> {
    await button(page, "Repair everything").click();
    await page.getByText("All stores are up").waitFor();
  }

  it("show a shard without a primary as down, and its lag as unknown", async () => {
    await unwrap(client().request("GET /sharding-replica/shards"));
    const page = await open("sharding-replica");
    await page.getByText("Each has a replica").waitFor();
    onTestFinished(() => control("shard-2-primary/start"));
    await control("shard-2-primary/kill", { hold: true });
    await page.reload();
    const drawing = page.getByRole("img", { name: /shard-2: / });
    expect(await drawing.getAttribute("aria-label")).toMatch(
      /shard-2: down, \d+ slots, replica lag unknown/,
    );
    expect(await drawing.getByText("in sync").count()).toBe(2);
    await page.getByText("shard-2 is down.").waitFor();
    await checkLayout(page, "demos-shard-down");
  });

  it("say that a new shard stays, before it is added", async () => {
    const listShards = async () =>
      (await unwrap(client().request("GET /sharding-replica/shards"))).shards.map(({ id }) => id);
    const page = await open("sharding-replica");
    await button(page, "Add shard-4").click();
    const dialog = page.getByRole("dialog");
    await dialog.getByText("This affects all tenants.").waitFor();
    await dialog.getByText("shard-4 stays when you leave the demo.").waitFor();
    expect(await violations(page)).toEqual([]);
    await checkLayout(page, "demos-add-shard");
    await button(page, "Cancel").click();
    expect(await listShards()).not.toContain("shard-4");
    await button(page, "Add shard-4").click();
    await dialog.getByRole("button", { name: "Add shard-4" }).click();
    await expect.poll(listShards, PATIENTLY).toContain("shard-4");
    await page.reload();
    await button(page, "Remove shard-4").waitFor();
    await checkLayout(page, "demos-four-shards");
  });

  it("kill no node until the ring has refilled the one that an earlier page emptied", async () => {
    const { ring } = client();
    const keys = Array.from({ length: 12 }, (_, index) => `receipt-${index}`);
    for (const key of keys) await ring.set(key, key);
    const page = await open("quorum-consistency");
    await page.locator("dd.good").waitFor();
    await page.getByText("Other ways to fail").click();
    await page.getByLabel("Node", { exact: true }).selectOption("node-1");
    // The page is reloaded before it can start the refill.
    const wiped = Promise.withResolvers<void>();
    await page.route(/\/wipe$/, (route) => route.fetch().then(() => wiped.resolve()));
    await page.getByRole("button", { name: "Empty", exact: true }).click();
    await wiped.promise;
    await page.reload();
    await button(page, "Kill node-2").click();
    await button(page, "Repair node-2").waitFor();
    onTestFinished(() => control("node-2/start"));
    for (const key of keys) expect(await ring.get(key)).toBe(key);
  });

  it("say that a node of the quorum was emptied, and that all is back only once it is", async () => {
    const page = await open("quorum-consistency");
    await page.locator("dd.good").waitFor();
    await page.getByText("Other ways to fail").click();
    await page.route("**/quorum-consistency/hints", (route) =>
      route.fulfill({ json: { nodes: [{ pending: 8 }] }, headers: { "Kv-Request-Id": "1" } }),
    );
    await page.getByRole("button", { name: "Empty", exact: true }).click();
    await page.getByText("node-2 was emptied.").waitFor();
    await checkLayout(page, "demos-quorum-emptied");
    await page.locator(".action.main[aria-disabled=false]").waitFor();
    await page.getByRole("img", { name: /(has all keys.*){3}/ }).waitFor();
    expect(await page.locator(".says").textContent()).toContain("It is catching up");
    await page.unrouteAll();
    await page.getByText("Nothing was lost, although node-2 was emptied.").waitFor();
    await checkLayout(page, "demos-quorum-refilled");
  });

  it.for([
    { demo: "cache-aside", store: "the database", created: /items\/console-\w+-price$/ },
    { demo: "line-streams", store: "Redis", created: /topics\/console-\w+$/ },
    { demo: "session-store", store: "Redis", created: /session-store\/sessions$/ },
  ])("delete the data of $demo once its store is repaired", async ({ demo, store, created }) => {
    const page = await open(`${demo}/data`);
    const write = page.waitForResponse((one) => one.ok() && created.test(one.url()));
    await page.getByRole("link", { name: "Demo" }).click();
    const request = (await write).request();
    const { url, key } = started.stack;
    const address =
      demo === "session-store"
        ? `${url}/session-store/users/${request.postDataJSON().userId}/sessions`
        : request.url();
    const hasData = async () => {
      const response = await fetch(address, { headers: { Authorization: `Bearer ${key}` } });
      return response.status !== 404 && !(await response.text()).includes('"sessions":[]');
    };
    expect(await hasData()).toBe(true);
    await button(page, `Kill ${store}`).click();
    await button(page, `Repair ${store}`).waitFor();
    expect(await page.locator(".stores span").textContent()).toMatch(/^\w+ is dead$/);
    await page.getByRole("link", { name: "Leave the tour" }).click();
    await page.waitForTimeout(CLIENT_GIVES_UP_MS);
    await repairEverything(page);
    await expect.poll(hasData, PATIENTLY).toBe(false);
  });

  it("explain an outage in plain words", async () => {
    const page = await open("session-store");
    await page.getByText("Ann shops on her phone").waitFor();
    await button(page, "Kill Redis").click();
    await button(page, "Repair Redis").waitFor();
    await button(page, "Sign out everywhere").click();
    expect(await page.getByRole("alert").textContent()).toMatch(/^redis is not available [^_]+$/);
    await page.getByText("open sessions of Ann: ?").waitFor();
    await checkLayout(page, "demos-session-outage");
    await repairEverything(page);
  });

  it("show the ring and the shards as unknown while the service cannot report them", async () => {
    for (const [demo, path] of [
      ["coordinator-ring", "ring"],
      ["sharding-replica", "shards"],
    ] as const) {
      const page = await open(demo);
      await page.locator("dd.good").waitFor();
      await page.route(`**/${demo}/${path}`, (route) => route.abort());
      await page.getByText(`The state of the ${path} is unknown.`).waitFor();
      await checkLayout(page, `demos-unknown-${path}`);
      await page.getByRole("link", { name: "Data", exact: true }).click();
    }
  });

  it("are not offered to a read-only key", async () => {
    const page = await open("leaderboard", derivePageKey(started.stack.key));
    await page.locator("[aria-current]", { hasText: "Data" }).waitFor();
    await page.getByRole("link", { name: "Demo" }).click();
    await page.getByText("needs an API key with the scopes read and write").waitFor();
    expect(await page.getByRole("main").getByRole("button").count()).toBe(0);
    await checkLayout(page, "demos-read-only");
  });

  it("say first what a key without the scope admin cannot delete", async () => {
    const sha256 = createHash("sha256").update("key-of-a-writer").digest("hex");
    const writer = { id: "writer", sha256, tenant: "other", scopes: ["read", "write"] };
    const deployed = await deployConsole(dataDir, { API_KEYS_2: JSON.stringify([writer]) });
    onTestFinished(() => deployed.stop());
    const page = await open("docs");
    await page.goto(`${deployed.url}/#key=key-of-a-writer`);
    await page.getByRole("link", { name: "Leaderboard" }).click();
    await page.getByRole("link", { name: "Demo" }).click();
    await page.getByText("so the demo cannot delete its board").waitFor();
    await checkLayout(page, "demos-without-admin");
  });

  it("end the tour with a word, under a header that suits a finger", async () => {
    const page = await open("bloom-sstable");
    await button(page, "Last: compare them").click();
    await page.getByText("That was the tour.").waitFor();
    await expect.poll(() => page.title(), PATIENTLY).toMatch(/^Lab report/);
    const report = page.frameLocator(".report");
    const [lesson] = await Promise.all([
      page.waitForEvent("popup"),
      report.getByRole("link", { name: "leaderboard", exact: true }).first().click(),
    ]);
    await lesson.getByRole("heading", { name: "Leaderboard" }).waitFor();
    await checkLayout(page, "demos-tour-end");
    await page.setViewportSize(PHONE);
    for (const link of await page.locator("header :is(a, button)").all())
      expect((await link.boundingBox())?.height).toBeGreaterThanOrEqual(44);
  });

  it("have an API reference that says what an example needs first", async () => {
    const page = await open("docs");
    await page.locator("[data-tag=leaderboard]").click();
    await page.getByText("Submit a score to a board").click();
    await page.getByText("Before you try this, create the board with PUT /leaderboard").waitFor();
    await checkLayout(page, "demos-reference");
  });
});
