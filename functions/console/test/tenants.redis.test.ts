/** @module Tenants and alerts on the page of the `console` command, in a real browser. */
import type { Page, Route } from "playwright-core";
import { beforeAll, describe, expect, it, vi } from "vitest";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { useAppConsole } from "./app-console.ts";
import { press } from "./data-steps.ts";
import { violations, WAIT_MS } from "./in-browser.ts";
import { checkLayout } from "./long-data.ts";

const APP = `
  import { Hono } from "hono";
  import { consumers, PermanentError } from "../../line-streams/consumers/index.ts";
  import { lineStreams } from "../../line-streams/index.ts";
  import { monitoring } from "../../monitoring/index.ts";
  import { tooling } from "../../tooling/index.ts";

  export { MetricsHub } from "../../../durable-objects/metrics/metrics-hub.ts";
  export const StreamMonitor = consumers({
    orders: { emails: { alertOnDeadLetters: true, handle() { throw new PermanentError("No mailbox"); } } },
  });
  export default new Hono().route("/_kv", tooling({ patterns: [lineStreams] })).route("/", monitoring());
`;
const ALERTING_GROUP = "Tenant org:west, topic orders, group emails";

async function switchByName(page: Page, tenant: string): Promise<void> {
  await page.getByText("Switch tenant").click();
  await page.getByLabel("Tenant name").fill(tenant);
  await press(page, "Switch");
  await page.getByText(`, tenant ${tenant}`).waitFor();
}

const topicsOf = (page: Page) => page.getByRole("region", { name: "Topics", exact: true });

async function listTopics(page: Page): Promise<string[]> {
  const list = topicsOf(page);
  await list.getByRole("status").waitFor();
  return await list.locator("li b").allTextContents();
}

const goToTenant = (page: Page, tenant: string) =>
  page.goto(new URL(`/?tenant=${tenant}`, page.url()).href);
const alertsOf = (page: Page) => page.getByRole("region", { name: "Firing alerts" });

describe("tenants in the console", { tags: "browser" }, () => {
  const { redis } = useTestStores("redis");
  const objects = { STREAM_MONITOR: "StreamMonitor", METRICS_HUB: "MetricsHub" };
  const { client, get, open } = useAppConsole({ source: APP, redis, objects });

  beforeAll(async () => {
    for (const name of ["north", "south"]) await client(`org:${name}`).topic(name).send(1);
    await client("org:west").topic("orders").send(1);
    const isFiring = async () =>
      (await (await get("/health/ready")).text()).includes("dead_letters");
    await vi.waitUntil(isFiring, { timeout: WAIT_MS, interval: 500 });
  });

  it("keeps two tabs in different tenants, and deletes only in the one that the dialog names", async () => {
    const drafts = (tenant: string) => client(tenant).topic("drafts");
    for (const tenant of ["org:a", "org:b"]) await drafts(tenant).send(1);
    await client("org:b").topic("only-b").send(1);
    const first = await open("operator");
    await first.getByText("Switch tenant").click();
    const link = first.getByRole("link", { name: "org:a", exact: true });
    await link.waitFor();
    await checkLayout(first, "tenant-picker");
    expect(await violations(first)).toEqual([]);
    await link.click();
    await first.getByText(", tenant org:a").waitFor();

    const second = await first.context().newPage();
    await second.goto(first.url());
    expect(await listTopics(second)).toEqual(["drafts"]);
    await switchByName(second, "org:b");
    expect(await listTopics(second)).toEqual(["drafts", "only-b"]);

    await first.getByRole("link", { name: "drafts" }).click();
    await press(first, "Delete drafts");
    expect(await first.getByRole("dialog").innerText()).toContain("Tenant: org:a");
    await checkLayout(first, "tenant-deletion");
    await first.getByRole("dialog").getByRole("button", { name: "Delete drafts" }).click();
    await topicsOf(first).getByText("None.").waitFor();
    await expect(drafts("org:a").stats()).rejects.toMatchObject({ code: "no_such_topic" });

    await second.reload();
    expect(await listTopics(second)).toEqual(["drafts", "only-b"]);
    await second.goBack();
    await second.getByText(", tenant org:a").waitFor();
    expect(await listTopics(second)).toEqual([]);
  });

  it("never shows a slow response from before a switch", async () => {
    const page = await open("operator");
    await switchByName(page, "org:north");
    expect(await listTopics(page)).toEqual(["north"]);
    const held: Route[] = [];
    await page.route("**/api/line-streams/topics?*", (route) =>
      route.request().headers()["kv-tenant"] === "org:north" ? held.push(route) : route.continue(),
    );
    await press(page, "Refresh");
    const slow = await vi.waitUntil(() => held[0], WAIT_MS);
    const response = await slow.fetch();
    expect(await response.text()).toContain("north");

    await switchByName(page, "org:south");
    expect(await listTopics(page)).toEqual(["south"]);
    for (const route of held) await route.fulfill({ response });
    await page.getByRole("banner").getByText("Loading …").waitFor({ state: "detached" });
    expect(await page.locator("body").innerText()).not.toContain("north");
  });

  it("leads from another tenant's alert to its dead letter", async () => {
    const page = await open("operator");
    expect(await listTopics(page)).toEqual([]);
    await alertsOf(page).getByRole("link", { name: ALERTING_GROUP }).click();
    await page.getByText("No mailbox").waitFor();
    await alertsOf(page).waitFor();
    await checkLayout(page, "tenant-alert");
    expect(await (await get("/health/ready")).text()).not.toContain("west");
  });

  it("keeps an alert in view while the health check is out of reach", async () => {
    const page = await open("operator");
    await alertsOf(page).waitFor();
    await page.route("**/alerts", (route) => route.fulfill({ body: "null" }), { times: 1 });
    await press(page, "Refresh");
    const warning = page.getByText("last known state. The alerts could not be read.");
    await warning.waitFor();
    expect(await alertsOf(page).innerText()).toContain(ALERTING_GROUP);
    await press(page, "Refresh");
    await warning.waitFor({ state: "detached" });
    expect(await alertsOf(page).innerText()).toContain(ALERTING_GROUP);
  });

  it("opens a tenant that is not listed, and rejects an invalid name", async () => {
    const page = await open("operator");
    await switchByName(page, "org:new");
    expect(await listTopics(page)).toEqual([]);
    for (const name of ["", "a%0Ab"]) {
      await goToTenant(page, name);
      await page.getByText("address must be 1 to 128 characters").waitFor();
      expect(await page.getByRole("region").count()).toBe(0);
    }
  });

  it.for([
    ["a key that may only monitor other tenants", "admin", undefined, [], [ALERTING_GROUP]],
    ["a key that cannot read the metrics", "writer", undefined, [], []],
    ["--tenant", "operator", { tenant: "org:north" }, ["north"], []],
  ] as const)("stays in one tenant with %s", async ([, key, pinned, topics, groups]) => {
    const page = await open(key, pinned);
    expect(await listTopics(page)).toEqual(topics);
    expect(await page.getByText("Switch tenant").count()).toBe(0);
    await alertsOf(page).getByText("dead_letters").waitFor();
    expect(await alertsOf(page).getByRole("listitem").allTextContents()).toEqual(groups);
    expect(await alertsOf(page).getByText("operator:read").isVisible()).toBe(key === "writer");
    expect(await alertsOf(page).getByRole("link").count()).toBe(0);

    await goToTenant(page, "org:south");
    await page.getByText("cannot switch to the tenant org:south").waitFor();
    expect(await page.getByRole("region").count()).toBe(0);
  });
});
