/**
 * @module
 * The console in a real browser: sign-in, home page, tour, and behaviour common to all pages.
 */

import { createHash } from "node:crypto";
import { gzipSync } from "node:zlib";
import type { Locator, Response } from "playwright-core";
import { beforeAll, describe, it } from "vitest";
import { addressOf } from "../../../local/testing/address-of.ts";
import { createClient } from "../../../shared/client/index.ts";
import { PATTERNS } from "../../../shared/patterns.ts";
import { type DeployedConsole, deployConsole } from "./deployed.ts";
import { useConsole, violations, WAIT_MS } from "./in-browser.ts";

/** Longer than the pauses of every loop. */
const HIDDEN_MS = 1_500;
const HIDE = 'Object.defineProperty(document, "hidden", { value: true, configurable: true })';
const SHOW =
  'Object.defineProperty(document, "hidden", { value: false }); document.dispatchEvent(new Event("visibilitychange"))';
/** The viewport of a browser on a 390 by 844 phone. */
const PHONE = { width: 390, height: 664 };
const ROOM_BELOW_MAIN = `(document.querySelector(".tour")?.getBoundingClientRect().top ?? innerHeight)
  - document.querySelector(".action.main").getBoundingClientRect().bottom`;
const TABS_MAX = 40;
/** The tour opens ten pages. */
const TOUR_MS = 180_000;

const GO_BACK_TO_IT =
  'dispatchEvent(new PageTransitionEvent("pagehide")); dispatchEvent(new PageTransitionEvent("pageshow", { persisted: true }))';

describe("the console", { tags: "browser" }, () => {
  const { dataDir, started, newProfile, newPage, open } = useConsole();

  it("signs in with the printed link, and removes the key from the URL", async ({ expect }) => {
    const { url, key } = started.stack;
    // The stack starts responding a moment before it reports that it is ready.
    await expect.poll(() => started.output()).toContain(`${url}/#key=${key}`);
    const page = await open();
    await page.getByText("All stores are up").waitFor();
    expect(page.url()).toBe(`${url}/`);
    expect(await page.getByRole("listitem").count()).toBe(PATTERNS.length);
    expect(await violations(page)).toEqual([]);
    await page.close();
  });

  it("signs in with a link that is opened in a tab that already shows the console", async ({
    expect,
  }) => {
    const { url, key } = started.stack;
    const page = await open();
    await page.getByRole("button", { name: "Sign out" }).click();
    await page.getByLabel("API key").waitFor();
    await page.goto(`${url}/#key=${key}`);
    await page.getByRole("heading", { name: "Ten key-value patterns" }).waitFor();
    expect(page.url()).toBe(`${url}/`);
    await page.close();
  });

  it("reloads after back navigation, because its panel has been closed", async () => {
    const page = await open("leaderboard");
    const loaded = page.waitForEvent("load");
    await page.evaluate(GO_BACK_TO_IT);
    await loaded;
    await page.locator("dd.good").waitFor();
    await page.close();
  });

  it("loads less than 100 KB for the first view", async ({ expect }) => {
    const page = await (await newProfile()).newPage();
    const responses: Response[] = [];
    page.on("response", (response) => {
      if (/\/$|\/console\//.test(response.url())) responses.push(response);
    });
    await page.goto(`${started.stack.url}/#key=${started.stack.key}`);
    await page
      .locator(".picture svg")
      .nth(PATTERNS.length - 1)
      .waitFor();
    const files = await Promise.all(responses.map((response) => response.body()));
    const sizes = files.map((file) => gzipSync(file).length);
    expect(sizes.length).toBeGreaterThan(PATTERNS.length);
    expect(sizes.reduce((sum, size) => sum + size, 0)).toBeLessThan(100_000);
    await page.close();
  });

  it("sends nothing while hidden, and stops writing when left unattended", async ({ expect }) => {
    const page = await (await newProfile()).newPage();
    await page.clock.install();
    await page.goto(`${started.stack.url}/#key=${started.stack.key}`);
    await page.getByText(/\d confirmed writes/).waitFor();
    let requests = 0;
    page.on("request", () => (requests += 1));
    const inPause = async () => {
      requests = 0;
      await new Promise((resolve) => setTimeout(resolve, HIDDEN_MS));
      return requests;
    };
    expect(await inPause()).toBeGreaterThan(0);
    await page.evaluate(HIDE);
    // Each loop finishes its current round first.
    await expect.poll(inPause, { timeout: WAIT_MS }).toBe(0);
    await page.evaluate(SHOW);
    await page.waitForRequest(/coordinator-ring/);
    await page.clock.fastForward("03:00");
    await page.getByText("to save requests").waitFor();
    await expect.poll(inPause, { timeout: WAIT_MS }).toBe(0);
    await Promise.all([page.waitForRequest(/ring\/keys/), page.keyboard.press("Shift")]);
    await page.close();
  });

  it("reports a confirmed write that is missing", async () => {
    const page = await open();
    const { url } = started.stack;
    const read = await page.waitForResponse(
      (one) => one.ok() && one.request().method() === "GET" && one.url().includes("ring/keys/"),
    );
    const key = decodeURIComponent(read.url().replace(`${url}/coordinator-ring/keys/`, ""));
    await createClient(addressOf(started.stack)).request("DELETE /coordinator-ring/keys/{key}", {
      path: { key },
    });
    await page.getByText(/Confirmed writes are missing: [1-9]/).waitFor();
    await page.close();
  });

  it("keeps the tour bar clear of the demo on a laptop", async ({ expect, onTestFinished }) => {
    const page = await open("rate-limiting");
    onTestFinished(() => page.close());
    await page.setViewportSize({ width: 1_280, height: 800 });
    const bar = await page.getByRole("navigation", { name: "Tour" }).boundingBox();
    const demo = await page.locator(".scene").boundingBox();
    expect(bar && bar.y + bar.height).toBeLessThan(demo?.y ?? 0);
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
    await page.getByText(/^node-\d is dead\. [\d,]+ confirmed writes, 0\slost\.$/).waitFor();
    expect(await page.locator(":focus").textContent()).toMatch(/^Repair node-/);
    expect((await main.boundingBox())?.y).toBe(before?.y);
    for (let stop = 1; stop <= PATTERNS.length; stop += 1) {
      if (stop > 1)
        await page.getByText(`${stop} of ${PATTERNS.length}`, { exact: true }).waitFor();
      if (stop === 2) await page.getByText("All stores are up").waitFor();
      await page.locator(".drawing svg:not([aria-label=''])").first().waitFor();
      const at = page.url();
      await main.waitFor();
      expect(await page.evaluate(ROOM_BELOW_MAIN), at).toBeGreaterThanOrEqual(0);
      expect(await page.evaluate("document.documentElement.scrollWidth"), at).toBe(PHONE.width);
      // Each panel's own test runs axe on the other pages.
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

  it("prompts for a key if the link or the form has a wrong one", async ({ expect }) => {
    const page = await newPage();
    await page.goto(`${started.stack.url}/#key=wrong`);
    await page.getByRole("alert").getByText("API key is not valid").waitFor();
    const field = page.getByLabel("API key");
    await field.fill("wrong-too");
    await Promise.all([page.waitForResponse(/tenants/), field.press("Enter")]);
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

    it("has no buttons or code that break a store, and starts no demo by itself", async ({
      expect,
    }) => {
      expect(deployed.code).not.toMatch(/\/processes|\/faults|lab-report|first-act/);
      const page = await newPage();
      const methods = new Set<string>();
      page.on("request", (request) => methods.add(request.method()));
      await page.goto(`${deployed.url}/#key=${started.stack.key}`);
      await page.getByText("All stores are reachable").waitFor();
      await page.getByRole("link", { name: "Coordinator ring" }).click();
      await page.getByText("Leave the search empty to list everything.").waitFor();
      await page.getByRole("link", { name: "Demo" }).click();
      await page.getByText("It writes and reads six keys").waitFor();
      expect([...methods]).not.toContain("PUT");
      await page.getByRole("button", { name: "Start the demo" }).click();
      await page.locator("dd.good", { hasText: /^0$/ }).waitFor();
      expect(await page.getByRole("button", { name: /Kill|Freeze/ }).count()).toBe(0);
      expect(await violations(page)).toEqual([]);
      await page.close();
    });

    it("explains what an API key may not see", async ({ expect }) => {
      const page = await newPage();
      await page.goto(deployed.url);
      await page.getByLabel("API key").fill("key-of-a-tenant");
      await page.getByRole("button", { name: "Sign in" }).click();
      await page.getByText("Traffic is not shown. This call needs an API key with").waitFor();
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

  it("never executes a stored value, although it shares their origin", async ({ expect }) => {
    const { url, key } = started.stack;
    const page = await newPage();
    // Simulates routes that a cookie authorizes.
    const headers = { Authorization: `Bearer ${key}` };
    await page.setExtraHTTPHeaders(headers);
    const store = async (type: string, body: string) => {
      const at = `${url}/bloom-sstable/stores/pages/keys/${crypto.randomUUID()}`;
      await fetch(at, { method: "PUT", headers: { ...headers, "Content-Type": type }, body });
      return at;
    };
    const code = "localStorage.setItem('ran', 'yes')";
    const svg = `<svg xmlns="http://www.w3.org/2000/svg" width="7"><script>${code}</script></svg>`;
    const [image, script] = [
      await store("image/svg+xml", svg),
      await store("text/javascript", code),
    ];
    for (const at of [image, await store("text/plain;a=b,text/html", `<script>${code}</script>`)]) {
      await expect(page.goto(at)).rejects.toThrow("Download is starting");
    }
    await page.goto(`${url}/docs`);
    await expect(page.addScriptTag({ url: script })).rejects.toThrow("Failed to load script");
    const width = `Object.assign(self.image = new Image(), { src: "${image}" }).decode().then(() => image.width)`;
    expect(await page.evaluate(width)).toBe(7);
    expect(await page.evaluate(`fetch("${script}").then((reply) => reply.text())`)).toBe(code);
    expect(await page.evaluate("localStorage.getItem('ran')")).toBeNull();
    await page.close();
  });

  it("sends the examples of the API reference unchanged", async ({ expect }) => {
    const page = await open();
    const errors: string[] = [];
    page.on("pageerror", ({ message }) => errors.push(message));
    await page.getByRole("link", { name: "API", exact: true }).click();
    await page.locator("[data-tag=distributed-lock]").click();
    // The last example needs the lease from the first.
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

  it("opens a second window, whose lock passes to the first when it is closed", async ({
    expect,
  }) => {
    const first = await open("distributed-lock");
    await first.getByRole("button", { name: "Open a second window" }).focus();
    const [second] = await Promise.all([
      first.waitForEvent("popup"),
      first.keyboard.press("Enter"),
    ]);
    await second.getByText("This window has the lock, and another one is waiting.").waitFor();
    await first.getByText("Another window has the lock, and this one is waiting.").waitFor();
    expect(await violations(second)).toEqual([]);
    await second.getByRole("button", { name: "Close this window" }).focus();
    // The window may close before the key is released.
    await Promise.allSettled([second.keyboard.press("Enter")]);
    await first
      .getByText("This window now has the lock. The other one never released it.")
      .waitFor();
    await first.locator("dd.good", { hasText: /^(\d+) of \1$/ }).waitFor();
    await first.close();
  });

  it("deletes the data of a closed page, but not of an open one", async ({ expect }) => {
    const kv = createClient(addressOf(started.stack));
    const statusOf = async (topic: string) =>
      (await kv.request("GET /line-streams/topics/{topic}", { path: { topic } })).response?.status;
    const shop = async () => {
      const page = await open("line-streams/data");
      const made = page.waitForResponse(/topics\/console-\d+$/);
      await page.getByRole("link", { name: "Demo" }).click();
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
});

/** Presses Tab until the element has the focus. */
async function tabTo(target: Locator): Promise<void> {
  const focused = target.and(target.page().locator(":focus"));
  for (let tabs = 0; (await focused.count()) === 0; tabs += 1) {
    if (tabs === TABS_MAX) throw new Error(`Tab does not reach ${target}`);
    await target.page().keyboard.press("Tab");
  }
}
