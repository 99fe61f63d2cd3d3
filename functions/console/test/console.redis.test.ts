/**
 * @module
 * The console in a real browser, over a whole local stack. What a panel promises is tried by the module `test/promise.ts` in
 * its folder, and what one can do with the data of a pattern by `test/data.ts`.
 */
import { createHash } from "node:crypto";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import type { Browser, BrowserContext, Locator, Page } from "playwright-core";
import { afterAll, beforeAll, describe, it } from "vitest";
import { HAS_BROWSER, launchBrowser } from "../../../local/testing/browser.ts";
import { prepareDataDir } from "../../../local/testing/prepared-data.ts";
import { freeBases, type StartedStack, startStack } from "../../../local/testing/started-stack.ts";
import { type Client, createClient } from "../../../shared/client/index.ts";
import { PATTERNS, type PatternId } from "../../../shared/patterns.ts";
import { type DeployedConsole, deployConsole } from "./deployed.ts";

const PANELS = join(import.meta.dirname, "..", "panels");
const WAIT_MS = 30_000;
/** Longer than the pauses of every loop. */
const HIDDEN_MS = 1_500;
const HIDE = 'Object.defineProperty(document, "hidden", { value: true, configurable: true })';
const SHOW =
  'Object.defineProperty(document, "hidden", { value: false }); document.dispatchEvent(new Event("visibilitychange"))';
const MINUTES_LATER =
  "{ const now = performance.now.bind(performance); performance.now = () => now() + 180000; }";
/** What the browser of a phone leaves of 390 by 844. */
const PHONE = { width: 390, height: 664 };
const ROOM_BELOW_MAIN = `(document.querySelector(".tour")?.getBoundingClientRect().top ?? innerHeight)
  - document.querySelector(".action.main").getBoundingClientRect().bottom`;
const TABS_MAX = 40;
/** It opens ten pages. */
const TOUR_MS = 180_000;

const AXE = readFileSync(new URL(import.meta.resolve("axe-core/axe.min.js")), "utf8");
/** What is right is not described: that would take most of the time. */
const AXE_RUN = 'axe.run({ resultTypes: ["violations"] }).then(({ violations }) => violations)';

const GO_BACK_TO_IT =
  'dispatchEvent(new PageTransitionEvent("pagehide")); dispatchEvent(new PageTransitionEvent("pageshow", { persisted: true }))';

/** Panels that are tried at the same time, because none needs what another one breaks. */
const TOGETHER: readonly (readonly PatternId[])[] = [
  ["coordinator-ring", "sharding-replica"],
  ["quorum-consistency", "line-streams"],
  ["distributed-lock", "session-store"],
  ["rate-limiting", "leaderboard"],
  ["cache-aside"],
  // It kills the Worker.
  ["bloom-sstable"],
];

interface PromiseModule {
  /** Presses the main button of an open panel, and waits until it says what it claims. */
  readonly seePromise: (page: Page) => Promise<void>;
}

interface DataModule {
  /** Stores what must be there when the page of the data is opened. */
  readonly prepare?: (kv: Client) => Promise<void>;
  /** Uses what that page offers. */
  readonly useData: (page: Page, kv: Client) => Promise<void>;
}

/** Null: there is nothing to try but the page itself. */
async function dataModuleOf(id: PatternId): Promise<DataModule | null> {
  const path = join(PANELS, id, "test", "data.ts");
  return existsSync(path) ? await import(path) : null;
}

describe.runIf(HAS_BROWSER)("the console", () => {
  const dataDir = mkdtempSync(join(tmpdir(), "console-"));
  let started: StartedStack;
  let browser: Browser;
  /** Each keeps its files and their compiled code from page to page. Two, because one has only six connections to a host. */
  let profiles: readonly [BrowserContext, BrowserContext];

  /** Parts of drawings jump to their places: to move them would take much of the CPU time. */
  const newProfile = () => browser.newContext({ reducedMotion: "reduce" });

  beforeAll(async () => {
    await prepareDataDir(dataDir);
    [started, browser] = await Promise.all([
      startStack({ bases: await freeBases(), dataDir }),
      launchBrowser(),
    ]);
    profiles = [await newProfile(), await newProfile()];
  });
  afterAll(async () => {
    // Either is missing if the start has failed.
    await browser?.close();
    started?.process.kill("SIGINT");
    if (started?.process.exitCode === null) await once(started.process, "exit");
    rmSync(dataDir, { recursive: true, force: true });
  });

  const newPage = () => profiles[0].newPage();

  const open = async (place = "", profile = profiles[0]) => {
    const page = await profile.newPage();
    page.setDefaultTimeout(WAIT_MS);
    const { url, key } = started.stack;
    await page.goto(`${url}/#key=${key}`);
    if (place !== "") await page.goto(`${url}/#/${place}`);
    return page;
  };

  it("signs in with the printed link, and keeps the key out of the address", async ({ expect }) => {
    const { url, key } = started.stack;
    // The stack answers a moment before it says so.
    await expect.poll(() => started.output()).toContain(`${url}/#key=${key}`);
    const page = await open();
    await page.getByText("All stores work").waitFor();
    expect(page.url()).toBe(`${url}/`);
    expect(await page.getByRole("listitem").count()).toBe(PATTERNS.length);
    expect(await violations(page)).toEqual([]);
    await page.close();
  });

  it("signs in with a link that is opened in a tab which shows it already", async ({ expect }) => {
    const { url, key } = started.stack;
    const page = await open();
    await page.getByRole("button", { name: "Sign out" }).click();
    await page.getByLabel("API key").waitFor();
    await page.goto(`${url}/#key=${key}`);
    await page.getByRole("heading", { name: "Ten key-value patterns" }).waitFor();
    expect(page.url()).toBe(`${url}/`);
    await page.close();
  });

  it("begins anew when the browser goes back to it, because its panel is closed", async () => {
    const page = await open("leaderboard");
    const loaded = page.waitForEvent("load");
    await page.evaluate(GO_BACK_TO_IT);
    await loaded;
    await page.locator("dd.good").waitFor();
    await page.close();
  });

  it("loads less than 100 KB for the first view", async ({ expect }) => {
    const page = await (await newProfile()).newPage();
    const files: Promise<Buffer>[] = [];
    page.on("response", (response) => {
      if (/\/$|\/console\//.test(response.url())) files.push(response.body());
    });
    await page.goto(`${started.stack.url}/#key=${started.stack.key}`);
    await page
      .locator(".picture svg")
      .nth(PATTERNS.length - 1)
      .waitFor();
    const sizes = (await Promise.all(files)).map((file) => gzipSync(file).length);
    expect(sizes.length).toBeGreaterThan(PATTERNS.length);
    expect(sizes.reduce((sum, size) => sum + size, 0)).toBeLessThan(100_000);
    await page.close();
  });

  it("sends nothing while nobody looks at it, and stops writing when nobody touches it", async ({
    expect,
  }) => {
    const page = await open();
    await page.getByText(/\d confirmed writes/).waitFor();
    let [requests, counted] = [0, /./];
    page.on("request", (request) => {
      if (counted.test(request.url())) requests += 1;
    });
    const inPause = async () => {
      requests = 0;
      await new Promise((resolve) => setTimeout(resolve, HIDDEN_MS));
      return requests;
    };
    expect(await inPause()).toBeGreaterThan(0);
    await page.evaluate(HIDE);
    // Each loop ends its round first.
    await expect.poll(inPause, { timeout: WAIT_MS }).toBe(0);
    await page.evaluate(SHOW);
    await page.waitForRequest(/coordinator-ring/);
    await page.evaluate(MINUTES_LATER);
    await page.getByText("The page has stopped writing.").waitFor();
    counted = /coordinator-ring/;
    await expect.poll(inPause, { timeout: WAIT_MS }).toBe(0);
    await Promise.all([page.waitForRequest(/ring\/keys/), page.keyboard.press("Shift")]);
    await page.close();
  });

  it("says so when a confirmed write is missing", async () => {
    const page = await open();
    const { url } = started.stack;
    const read = await page.waitForResponse(
      (one) => one.ok() && one.request().method() === "GET" && one.url().includes("/keys/"),
    );
    const key = decodeURIComponent(read.url().replace(`${url}/coordinator-ring/keys/`, ""));
    await createClient(started.stack).request("DELETE /coordinator-ring/keys/{key}", {
      path: { key },
    });
    await page.getByText(/Confirmed writes are missing: [1-9]/).waitFor();
    await page.close();
  });

  it("leads through the whole tour by keyboard, on a phone", { timeout: TOUR_MS }, async ({
    expect,
  }) => {
    const page = await open();
    await page.setViewportSize(PHONE);
    const main = page.locator(".action.main").first();
    const next = page.getByRole("button", { name: /^(Next|Last): / });
    await page.locator(".action.main[aria-disabled=false]").waitFor();
    await tabTo(main);
    const before = await main.boundingBox();
    await page.keyboard.press("Enter");
    await page.getByText(/^node-\d is dead\. \d+ confirmed writes, 0\slost\.$/).waitFor();
    expect(await page.locator(":focus").textContent()).toMatch(/^Repair node-/);
    expect((await main.boundingBox())?.y).toBe(before?.y);
    for (let stop = 1; stop <= PATTERNS.length; stop += 1) {
      if (stop > 1)
        await page.getByText(`${stop} of ${PATTERNS.length}`, { exact: true }).waitFor();
      if (stop === 2) await page.getByText("All stores work").waitFor();
      await page.locator(".drawing svg:not([aria-label=''])").first().waitFor();
      const at = page.url();
      await main.waitFor();
      expect(await page.evaluate(ROOM_BELOW_MAIN), at).toBeGreaterThanOrEqual(0);
      expect(await page.evaluate("document.documentElement.scrollWidth"), at).toBe(PHONE.width);
      // The test of each panel asks axe about the others.
      if (stop <= 2) expect(await violations(page), at).toEqual([]);
      await tabTo(main);
      await tabTo(next);
      await page.keyboard.press("Enter");
    }
    await page.getByRole("heading", { name: "Lab report" }).waitFor();
    await page.close();
  });

  it("signs in a card that is opened in a new tab, and signs out in all tabs", async () => {
    const page = await open();
    const [tab] = await Promise.all([
      page.context().waitForEvent("page"),
      page.getByRole("link", { name: "Leaderboard" }).click({ modifiers: ["ControlOrMeta"] }),
    ]);
    await tab.getByRole("button", { name: "Sign out" }).click();
    await page.getByLabel("API key").waitFor();
    await Promise.all([page.close(), tab.close()]);
  });

  it("asks for a key when the one in the link or in the form is wrong", async ({ expect }) => {
    const page = await newPage();
    await page.goto(`${started.stack.url}/#key=wrong`);
    await page.getByRole("alert").getByText("does not know this key").waitFor();
    const field = page.getByLabel("API key");
    await field.fill("wrong-too");
    await Promise.all([page.waitForResponse(/metrics/), field.press("Enter")]);
    expect(await violations(page)).toEqual([]);
    await field.fill(started.stack.key);
    await field.press("Enter");
    await page.getByRole("heading", { name: "Ten key-value patterns" }).waitFor();
    await page.close();
  });

  describe("on a deployment", () => {
    let deployed: DeployedConsole;
    beforeAll(async () => {
      const sha256 = createHash("sha256").update("key-of-a-tenant").digest("hex");
      const tenant = { id: "tenant", sha256, tenant: "other", scopes: ["read"] };
      deployed = await deployConsole(dataDir, { API_KEYS_2: JSON.stringify([tenant]) });
      return () => deployed.stop();
    });

    it("has neither buttons nor code that break a store, and starts nothing unasked", async ({
      expect,
    }) => {
      expect(deployed.code).not.toMatch(/\/processes|\/faults|lab-report|first-act/);
      const page = await newPage();
      const methods = new Set<string>();
      page.on("request", (request) => methods.add(request.method()));
      await page.goto(`${deployed.url}/#key=${started.stack.key}`);
      await page.getByText("All stores answer").waitFor();
      await page.getByRole("link", { name: "Coordinator ring" }).click();
      await page.getByText("Search with an empty field to list all.").waitFor();
      await page.getByRole("link", { name: "See it work" }).click();
      await page.getByText("It writes and reads six keys").waitFor();
      expect([...methods]).not.toContain("PUT");
      await page.getByRole("button", { name: "Start it" }).click();
      await page.locator("dd.good", { hasText: /^0$/ }).waitFor();
      expect(await page.getByRole("button", { name: /Kill|Freeze/ }).count()).toBe(0);
      expect(await violations(page)).toEqual([]);
      await page.close();
    });

    it("says what a key may not see", async ({ expect }) => {
      const page = await newPage();
      await page.goto(deployed.url);
      await page.getByLabel("API key").fill("key-of-a-tenant");
      await page.getByRole("button", { name: "Sign in" }).click();
      await page.getByText("The traffic is hidden. This call needs an API key with").waitFor();
      await page.getByRole("link", { name: "Quorum consistency" }).click();
      await page.getByText("Nodes", { exact: true }).click();
      await page.getByRole("alert").getByText('the scope "operator:read"').waitFor();
      await page.goto(`${deployed.url}/#/sharding-replica`);
      await page.getByText("Shards", { exact: true }).click();
      await page.getByText("shard-1").first().waitFor();
      expect(await violations(page)).toEqual([]);
      await page.close();
    });
  });

  it("sends the examples of the API reference as they stand", async ({ expect }) => {
    const page = await open();
    const errors: string[] = [];
    page.on("pageerror", ({ message }) => errors.push(message));
    await page.getByRole("link", { name: "API", exact: true }).click();
    await page.locator("[data-tag=distributed-lock]").click();
    // The last one needs the lease that the first one got.
    for (const [operation, reply] of [
      ["acquire", '"lease"'],
      ["state", '"held"'],
      ["release", '"released"'],
    ]) {
      const part = page.locator(`[id$=".${operation}"]`);
      await part.locator(".opblock-summary-control").click();
      await part.getByRole("button", { name: "Execute" }).click();
      const answer = part.locator(".live-responses-table .response");
      await answer.getByText("200", { exact: true }).waitFor();
      expect(await answer.textContent()).toContain(reply);
    }
    expect(errors).toEqual([]);
    await page.close();
  });

  it("opens a second window, whose lock goes to the first one when it is closed", async ({
    expect,
  }) => {
    const first = await open("distributed-lock");
    await first.getByRole("button", { name: "Open a second window" }).focus();
    const [second] = await Promise.all([
      first.waitForEvent("popup"),
      first.keyboard.press("Enter"),
    ]);
    await second.getByText("This window has the lock, and another one waits in line.").waitFor();
    await first.getByText("Another window has the lock, and this one waits in line.").waitFor();
    expect(await violations(second)).toEqual([]);
    await second.getByRole("button", { name: "Close this window" }).focus();
    // The window may be gone before the key is up.
    await Promise.allSettled([second.keyboard.press("Enter")]);
    await first
      .getByText("This window has got the lock. The other one never released it.")
      .waitFor();
    await first.locator("dd.good", { hasText: /^(\d+) of \1$/ }).waitFor();
    await first.close();
  });

  it("deletes what a closed page has left, and nothing of a page that is open", async ({
    expect,
  }) => {
    const kv = createClient(started.stack);
    const statusOf = async (topic: string) =>
      (await kv.request("GET /line-streams/topics/{topic}", { path: { topic } })).response?.status;
    const shop = async () => {
      const page = await open("line-streams/data");
      const made = page.waitForResponse(/topics\/console-\d+$/);
      await page.getByRole("link", { name: "See it work" }).click();
      return { page, topic: (await made).url().split("/").at(-1) ?? "" };
    };
    const [closed, stays] = [await shop(), await shop()];
    await closed.page.evaluate("void (fetch = () => new Promise(() => {}))");
    await closed.page.close();
    expect(await statusOf(closed.topic)).toBe(200);
    const next = await open("line-streams/data");
    await expect.poll(() => statusOf(closed.topic), { timeout: WAIT_MS }).toBe(404);
    expect(await statusOf(stays.topic)).toBe(200);
    await Promise.all([next.close(), stays.page.close()]);
  });

  it("has each of its panels tried", ({ expect }) => {
    const ids = PATTERNS.map(({ id }) => id);
    expect(TOGETHER.flat().toSorted()).toEqual(ids.toSorted());
  });

  for (const ids of TOGETHER) {
    describe("a panel", () => {
      it.concurrent.for(PATTERNS.filter(({ id }) => ids.includes(id)))(
        "$title: the main button shows the promise, and the page of the data works",
        async ({ id }, { expect }) => {
          const page = await open(id, profiles[ids.indexOf(id)]);
          const errors: string[] = [];
          page.on("pageerror", ({ message }) => errors.push(message));
          const { seePromise }: PromiseModule = await import(
            join(PANELS, id, "test", "promise.ts")
          );
          await seePromise(page);
          expect(await page.evaluate("document.activeElement.tagName")).toBe("BUTTON");
          expect(await violations(page)).toEqual([]);
          const data = await dataModuleOf(id);
          await data?.prepare?.(createClient(started.stack));
          await page.getByRole("link", { name: "Data", exact: true }).click();
          await page.getByRole("heading", { level: 2 }).first().waitFor();
          await data?.useData(page, createClient(started.stack));
          expect(await violations(page)).toEqual([]);
          expect(errors).toEqual([]);
          await page.close();
        },
      );
    });
  }
});

/** Presses Tab until it has the focus. */
async function tabTo(target: Locator): Promise<void> {
  const focused = target.and(target.page().locator(":focus"));
  for (let tabs = 0; (await focused.count()) === 0; tabs += 1) {
    if (tabs === TABS_MAX) throw new Error(`Tab does not reach ${target}`);
    await target.page().keyboard.press("Tab");
  }
}

/** What is wrong for people who use a keyboard or a screen reader. */
async function violations(page: Page): Promise<readonly string[]> {
  if (!(await page.evaluate("'axe' in window"))) await page.evaluate(AXE);
  const found: { readonly id: string; readonly nodes: readonly { readonly html: string }[] }[] =
    await page.evaluate(AXE_RUN);
  return found.map(({ id, nodes }) => `${id}: ${nodes[0]?.html}`);
}
