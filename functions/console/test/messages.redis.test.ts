/**
 * @module
 * The messages of an app whose emails fail, in a real browser: through the app's tooling mount, and in the service's own
 * console.
 */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { parseEnv } from "node:util";
import type { Miniflare } from "miniflare";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { type RunningConsole, startConsole } from "../../../local/cli/console/server.ts";
import { bundleSource } from "../../../local/testing/processes/bundle-source.ts";
import { moduleWorker, QUIET, startMiniflare } from "../../../local/testing/processes/miniflare.ts";
import { type Client, createClient } from "../../../shared/client/index.ts";
import { unwrap } from "../view/unwrap.ts";
import { press } from "./data-steps.ts";
import { useConsole, violations, WAIT_MS } from "./in-browser.ts";
import { checkLayout, PHONE } from "./long-data.ts";

const DELAYED_PAGES = Number(process.env["DELAYED_PAGES"] ?? 11);
const ERROR = "550 The mailbox <b>ann@example.com</b> is full";
const EMAIL = { to: "ann@example.com", html: "<img src=x> Your tickets" };
const APP = `
  import { Hono } from "hono";
  import { consumers } from "../../line-streams/consumers/index.ts";
  import { lineStreams } from "../../line-streams/index.ts";
  import { tooling } from "../../tooling/index.ts";

  export const StreamMonitor = consumers({
    orders: { analytics() {}, emails() { throw new Error("${ERROR}"); } },
    reports: { render: { perKey: 1, handle: () => new Promise(() => {}) } },
  });
  export default new Hono().route("/_kv", tooling({ patterns: [lineStreams] }));
`;

describe("a queue in the console", { tags: "browser" }, () => {
  const { dataDir, started, newPage, open } = useConsole();
  let app: Miniflare;
  let viewer: RunningConsole;
  let kv: Client;

  beforeAll(async () => {
    const variables = await readFile(join(dataDir, "dev.vars"), "utf8");
    const worker = {
      ...moduleWorker(await bundleSource(APP, { dir: import.meta.dirname })),
      // The service's instance, so that both consoles show the same data.
      bindings: { ...parseEnv(variables), INSTANCE: "local" },
      durableObjects: { STREAM_MONITOR: { className: "StreamMonitor", useSQLite: true } },
    };
    app = startMiniflare([worker], QUIET);
    const mount = { url: `${(await app.ready).origin}/_kv`, key: started.stack.key };
    viewer = await startConsole(mount);
    kv = createClient({ ...mount, deadlineMs: WAIT_MS });
  });
  afterAll(() => Promise.all([viewer?.close(), app?.dispose()]));

  async function openTopic(name: string): Promise<Page> {
    const page = await newPage();
    onTestFinished(() => page.close());
    page.setDefaultTimeout(WAIT_MS);
    await page.goto(viewer.link);
    await page.getByRole("link", { name }).click();
    return page;
  }

  it("shows why an email is failing within three clicks", async () => {
    const orders = kv.topic("orders");
    await orders.send(EMAIL, { key: "<i>order-7</i>" });
    await expect
      .poll(() => orders.stats(), { timeout: WAIT_MS })
      .toMatchObject({
        groups: [
          { lag: 0, pending: 0 },
          { failing: 1, dead: 0 },
        ],
      });

    const page = await openTopic("orders 1 failing");
    const row = await page.getByRole("row").filter({ hasText: ERROR }).innerText();
    expect(row).toContain(JSON.stringify(EMAIL));
    expect(row).toContain("Key: <i>order-7</i>");
    expect(row).toMatch(/Deliveries: [1-9]/);
    await page.getByRole("link", { name: "emails 1 failing" }).locator(".bad").waitFor();
    await page.getByRole("link", { name: "analytics 0 behind" }).waitFor();
    await checkLayout(page, "failing");
    expect(await violations(page)).toEqual([]);

    const home = await open();
    onTestFinished(() => home.close());
    await home.locator('.cards a[href="#/line-streams"]').click();
    await home.getByRole("link", { name: "Data", exact: true }).click();
    await home.getByRole("link", { name: "orders 1 failing" }).click();
    await home.getByText(ERROR).waitFor();
  });

  it("shows running and waiting messages, and all of a long payload", async () => {
    const path = { topic: "invoices", group: "print" };
    const group = "/line-streams/topics/{topic}/groups/{group}";
    const payloads = [{ invoice: 1 }, { invoice: 2 }, `${"x".repeat(500)}the end`];
    await kv.topic(path.topic, { partitions: 1 }).sendAll(payloads.map((payload) => ({ payload })));
    const definition = { from: "earliest", visibilityMs: 600_000, maxDeliveries: 3 };
    await unwrap(kv.request(`PUT ${group}`, { path, body: definition }));
    await unwrap(
      kv.request(`POST ${group}/poll`, { path, body: { consumer: "ann", max: 1, waitMs: 0 } }),
    );

    const page = await openTopic("invoices");
    await page.getByRole("link", { name: "print 2 behind, 1 in flight" }).click();
    await page.getByRole("row", { name: '{"invoice":1}' }).getByText("Running now").waitFor();
    await page.getByText("Waiting messages").click();
    await page
      .getByRole("region", { name: "Waiting messages" })
      .getByText('{"invoice":2}')
      .waitFor();
    await press(page, "Show all");
    await page.getByText("the end").waitFor();
    await checkLayout(page, "waiting");
  });

  it("shows a message whose key is busy as waiting, not as failing", async () => {
    await kv.topic("reports").sendAll([1, 2].map((payload) => ({ payload, key: "ann" })));
    const path = { topic: "reports", group: "render" };
    const list = () =>
      unwrap(kv.request("GET /line-streams/topics/{topic}/groups/{group}/in-flight", { path }));
    await expect
      .poll(list, { timeout: WAIT_MS })
      .toMatchObject({ messages: [{ deliveries: 1 }, { deliveries: 0 }] });

    const page = await openTopic("reports");
    await page.getByRole("link", { name: "render 0 behind, 2 in flight" }).click();
    await page.getByText("Running now").waitFor();
    expect(await page.getByText("Waiting for its turn").count()).toBe(1);
  });

  it("keeps dead letters within a phone's reach during a backlog, and describes retries correctly", async () => {
    const path = { topic: "texts", group: "send" };
    const group = "/line-streams/topics/{topic}/groups/{group}";
    await unwrap(kv.request(`PUT ${group}`, { path, body: { from: "earliest" } }));
    for (const failure of [{ permanent: true }, { delayMs: 3_000_000 }]) {
      await kv
        .topic(path.topic)
        .sendAll(Array.from({ length: 25 }, () => ({ payload: EMAIL, key: "ann" })));
      const poll = { consumer: "ann", max: 25, waitMs: 0 };
      const { messages } = await unwrap(kv.request(`POST ${group}/poll`, { path, body: poll }));
      const body = { ...failure, error: ERROR, receipts: messages.map(({ receipt }) => receipt) };
      await unwrap(kv.request(`POST ${group}/nack`, { path, body }));
    }

    const page = await openTopic("texts 25 failing, 25 dead letters");
    await page.setViewportSize(PHONE);
    const retries = page.getByRole("region", { name: "Running and retrying" });
    await retries.waitFor();
    await page.getByRole("region", { name: "Dead letters" }).waitFor();
    await page.evaluate("scrollTo(0, 0)");
    const redriveAll = await page.getByRole("button", { name: "Redrive all" }).boundingBox();
    expect(redriveAll?.y).toBeLessThan(PHONE.height);
    await press(page, "Skip to the messages in flight");
    expect((await retries.boundingBox())?.y).toBeLessThan(PHONE.height);
    await page.evaluate("scrollTo(0, 0)");
    await checkLayout(page, "backlog");

    // The statistics say this only after a minute without a poll.
    await page.route("**/texts/stats", async (route) => {
      const response = await route.fetch();
      const body = (await response.text()).replace('"alive":true', '"alive":false');
      await route.fulfill({ response, body });
    });
    await press(page, "Refresh");
    await page.getByText("may just be asleep").waitFor();
    expect(await page.getByRole("region", { name: "Consumers" }).innerText()).not.toContain("dead");

    const dueTimes = await retries.locator("time").allTextContents();
    await press(page, "Remove");
    await page.getByText("waiting for a retry keep their delay").waitFor();
    await page.getByRole("dialog").getByRole("button", { name: "Remove" }).click();
    await page.getByText("This group has no consumers.").waitFor();
    await page.getByRole("banner").getByText("Loading …").waitFor({ state: "detached" });
    expect(dueTimes).toHaveLength(20);
    expect(await retries.locator("time").allTextContents()).toEqual(dueTimes);
    await page.unrouteAll({ behavior: "wait" });
  });

  it("switches tenants on the full service, which has no manifest", async () => {
    const { url, key } = started.stack;
    await createClient({ url, key, tenant: "shop", deadlineMs: WAIT_MS }).topic("returns").send(1);
    const [{ link, close }, page] = await Promise.all([startConsole({ url, key }), newPage()]);
    onTestFinished(() => page.close().then(close));
    page.setDefaultTimeout(WAIT_MS);
    await page.goto(link);
    await page.getByText("Switch tenant").click();
    await page.getByRole("link", { name: "shop" }).click();
    await page.getByRole("link", { name: "returns" }).waitFor();
    expect(await page.locator("h1 + p").innerText()).toBe("Tenant shop");
  });

  it("pages through delayed messages, soonest first", { timeout: 300_000 }, async () => {
    const pages = Array.from({ length: DELAYED_PAGES }, (_, page) =>
      Array.from({ length: 100 }, (_, row) => ({ remind: 100 * page + row })),
    );
    const tomorrowMs = Date.now() + 86_400_000;
    for (const [index, payloads] of [...pages.entries()].reverse()) {
      const deliverAt = tomorrowMs + index * 60_000;
      const messages = payloads.map((payload) => ({
        payload,
        key: `user-${payload.remind}`,
        deliverAt,
      }));
      await kv.topic("reminders").sendAll(messages);
    }

    const page = await openTopic("reminders");
    await page.getByText("Delayed messages").click();
    await page.getByRole("button", { name: "Next" }).focus();
    await checkLayout(page, "delayed-first");
    const expectPage = async (index: number) => {
      await page.locator(`.pager span:text-is("Page ${index + 1}")`).waitFor();
      const shown = await page.locator('[data-name="Message"] code').allTextContents();
      expect(shown.map((text) => JSON.parse(text))).toEqual(pages[index]);
    };
    for (const index of pages.keys()) {
      await expectPage(index);
      // The button keeps the focus.
      await page.keyboard.press("Enter");
    }
    expect(await page.getByRole("button", { name: "Next" }).isDisabled()).toBe(true);
    await checkLayout(page, "delayed-last");
    await press(page, "Previous");
    await expectPage(DELAYED_PAGES - 2);
    await press(page, "First");
    await expectPage(0);
  });
});
