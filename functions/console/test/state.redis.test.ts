/** @module The console in a real browser tells the truth about the stack, and its demos leave other data alone. */
import type { Page } from "playwright-core";
import { describe, expect, it, onTestFinished } from "vitest";
import { derivePageKey } from "../../../local/stack/supervisor/secrets.ts";
import { addressOf } from "../../../local/testing/address-of.ts";
import { createClient } from "../../../shared/client/index.ts";
import { unwrap } from "../view/unwrap.ts";
import { useConsole, violations, WAIT_MS } from "./in-browser.ts";
import { checkLayout, PHONE } from "./long-data.ts";

const button = (page: Page, name: string | RegExp) => page.getByRole("button", { name });

describe("the console's state", { tags: "browser" }, () => {
  const { started, newProfile } = useConsole();
  const client = () => createClient({ ...addressOf(started.stack), deadlineMs: 30_000 });

  /** Opens an address in a browser that has never signed in. */
  async function visit(address: string): Promise<Page> {
    const profile = await newProfile();
    onTestFinished(() => profile.close());
    profile.setDefaultTimeout(WAIT_MS);
    const page = await profile.newPage();
    await page.goto(started.stack.url + address);
    return page;
  }

  /** Signs in without passing through the home page, whose demo uses the ring. */
  async function open(place: string): Promise<Page> {
    const page = await visit(`/docs#key=${started.stack.key}`);
    await page.locator(".opblock-tag").first().waitFor();
    await page.goto(`${started.stack.url}/#/${place}`);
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

  async function kill(store: string): Promise<void> {
    onTestFinished(() => control(`${store}/start`));
    await control(`${store}/kill`, { hold: true });
  }

  it.for([
    { demo: "coordinator-ring", other: "quorum" },
    { demo: "quorum-consistency", other: "ring" },
  ] as const)(
    "keeps the $other's keys while $demo empties one node after another",
    async ({ demo, other }) => {
      const values = client()[other];
      const keys = Array.from({ length: 12 }, (_, index) => `invoice-${index}`);
      for (const key of keys) await values.set(key, key);
      const page = await open(demo);
      await page.locator("dd.good").waitFor();
      await page.getByText("Other ways to fail").click();
      for (const node of ["node-1", "node-2"]) {
        await page.getByLabel("Node", { exact: true }).selectOption(node);
        const wiped = page.waitForResponse(/\/wipe$/);
        await page.getByRole("button", { name: "Empty", exact: true }).click();
        await wiped;
        // A new page knows nothing of the last fault.
        if (node === "node-1")
          await page.reload().then(() => page.getByText("Other ways to fail").click());
      }
      // While the node restarts, the button briefly offers to repair it.
      await page.locator(".action.main[aria-disabled=false]", { hasNotText: "Repair" }).waitFor();
      expect(await page.getByRole("alert").allTextContents()).toEqual([]);
      const { replicas } = await unwrap(
        client().request("GET /quorum-consistency/keys/{key}/replicas", {
          path: { key: "invoice-0" },
        }),
      );
      expect(replicas.map(({ state }) => state)).toEqual(["ok", "ok", "ok"]);
      for (const key of keys) expect(await values.get(key)).toBe(key);
    },
  );

  it("shows no data under a link that names a tenant", async () => {
    await client().store("shop").set("price", 7);
    const page = await open("bloom-sstable/data/shop");
    await page.getByRole("link", { name: "price" }).waitFor();
    await page.goto(`${started.stack.url}/?tenant=acme#/bloom-sstable/data/shop`);
    await page.getByRole("alert").getByText("only the tenant of your API key").waitFor();
    expect(await page.locator("body").innerText()).not.toContain("price");
    expect(await violations(page)).toEqual([]);
    await checkLayout(page, "state-tenant");
    await page.getByRole("link", { name: "Open the API key's tenant" }).click();
    await page.getByText("All stores are up").waitFor();
  });

  it("signs the API reference out along with the console", async () => {
    const page = await open("leaderboard/data");
    const docs = await page.context().newPage();
    await docs.goto(`${started.stack.url}/docs`);
    const execute = async (status: string) => {
      const operation = docs.locator('[id$=".state"]');
      await operation.getByRole("button", { name: "Execute" }).click();
      await operation
        .locator(".live-responses-table .response-col_status", { hasText: status })
        .waitFor();
    };
    await docs.locator("[data-tag=distributed-lock]").click();
    await docs.locator('[id$=".state"] .opblock-summary-control').click();
    await execute("200");
    await button(page, "Sign out").click();
    await docs.getByText("To send requests, sign in first.").waitFor();
    await expect
      .poll(() => docs.content().catch(() => started.stack.key))
      .not.toContain(started.stack.key);
    await execute("401");
    expect(await docs.content()).not.toContain(started.stack.key);
  });

  it("finds an operation of the API reference by its summary, on a small phone", async () => {
    const page = await visit("/docs");
    await page.setViewportSize({ width: 340, height: 700 });
    const width = () => page.evaluate("document.documentElement.scrollWidth");
    const tags = page.locator(".opblock-tag");
    await tags.first().waitFor();
    expect(await width()).toBe(340);
    const filter = page.getByRole("textbox", { name: "Filter by tag, path or summary" });
    // The placeholder fits if the same text fits as a value.
    await filter.fill("Filter by tag, path or summary");
    expect(await filter.evaluate((input) => input.scrollWidth - input.clientWidth)).toBe(0);
    await filter.fill("Submit");
    await expect.poll(() => tags.count(), { timeout: WAIT_MS }).toBe(1);
    await page.locator("[data-tag=leaderboard]").click();
    await page.locator(".opblock-summary-control").first().click();
    await button(page, "Execute").waitFor();
    expect(await width()).toBe(340);
    await checkLayout(page, "state-docs");
  });

  it.for(["", "ekv_key%20", "%E2%80%9Cekv_key%E2%80%9D", "ekv_key%22"])(
    "prompts for a key if the link ends in #key=%s",
    async (key) => {
      const page = await visit(`/#key=${key}`);
      await page.getByRole("alert").getByText("API key").waitFor();
      if (key === "") await checkLayout(page, "state-bad-link");
      await page.reload();
      await page.getByLabel("API key").waitFor();
    },
  );

  it("reports the stores' state to a key that may not inject faults", async () => {
    const page = await visit(`/#key=${derivePageKey(started.stack.key)}`);
    await page.getByText("All stores are reachable").waitFor();
    await checkLayout(page, "state-page-key");
    expect(await button(page, /^(Kill|Next)/).count()).toBe(0);
  });

  it("offers the tour before anything is broken", async () => {
    const page = await open("");
    await page.getByText(/\d confirmed writes/).waitFor();
    await checkLayout(page, "state-home");
    await button(page, /^Next: /).click();
    await page.getByText("2 of 10").waitFor();
  });

  it("erases the orders of the sorted store's demo when the user leaves", async () => {
    const listStores = async () =>
      (await unwrap(client().request("GET /bloom-sstable/stores"))).stores;
    const before = await listStores();
    const page = await open("bloom-sstable");
    await expect.poll(listStores, { timeout: WAIT_MS }).toHaveLength(before.length + 1);
    await page.getByRole("link", { name: "Data", exact: true }).click();
    await expect.poll(listStores, { timeout: WAIT_MS }).toEqual(before);
  });

  it("shows that a node of the ring has died while its list is open", async () => {
    await client().ring.set("open", true);
    const page = await open("coordinator-ring/data");
    await page.getByText("Nodes", { exact: true }).click();
    const row = page.getByRole("row", { name: /^node-1/ });
    await row.getByText("alive").waitFor();
    await page.getByText(/ 0 being copied/).waitFor();
    await kill("node-1");
    await row.getByText("down").waitFor();
    await checkLayout(page, "state-ring-nodes");
  });

  it("describes a node of the quorum that was dead before the demo opened", async () => {
    await client().quorum.set("open", true);
    await kill("node-2");
    const page = await open("quorum-consistency");
    await page.getByText("node-2 is dead. Writes continue:").waitFor();
    await checkLayout(page, "state-quorum");
  });

  it("hides a demo's error once the store is repaired", async () => {
    const page = await open("session-store");
    await page.getByText("Ann shops on her phone").waitFor();
    await button(page, "Kill Redis").click();
    await button(page, "Repair Redis").waitFor();
    await button(page, "Sign out everywhere").click();
    await page.getByRole("alert").waitFor();
    await button(page, "Repair Redis").click();
    await page.getByRole("alert").waitFor({ state: "detached" });
    await checkLayout(page, "state-session");
  });

  it("lists every fault in the status bar of a phone", async () => {
    for (const store of ["node-4", "shard-1-replica-1", "shard-2-replica-1"]) await kill(store);
    const page = await open("leaderboard/data");
    await page.setViewportSize(PHONE);
    await page.getByText("shard-2-replica-1 is dead").waitFor();
    const hiddenWidth =
      '{ const text = document.querySelector(".stores span"); text.scrollWidth - text.clientWidth }';
    expect(await page.evaluate(hiddenWidth)).toBe(0);
    await checkLayout(page, "state-status-bar");
  });
});
