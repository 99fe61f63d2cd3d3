/** @module Opens every section of the console on healthy apps that lack a database, a secret or a Durable Object. */
import { describe, expect, it, vi } from "vitest";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { PATTERNS } from "../../../shared/patterns.ts";
import { APP, OBJECTS } from "./all-patterns-app.ts";
import { useAppConsole } from "./app-console.ts";
import { WAIT_MS } from "./in-browser.ts";
import { UNFOLD } from "./long-data.ts";

const stores = useTestStores("redis");

describe.for([
  { has: "only Redis", objects: {} },
  {
    has: "only Durable Objects",
    objects: OBJECTS,
  },
])("an app with $has", ({ has, objects }) => {
  const { get, open } = useAppConsole({
    source: APP,
    redis: has === "only Redis" ? stores.redis : undefined,
    objects: { ...objects, METRICS_HUB: "MetricsHub" },
  });

  it("gets an alert from its own failed call, but from no page of the console", {
    tags: "browser",
  }, async () => {
    const page = await open("operator");
    for (const { id } of PATTERNS) {
      const entry = id === "cache-aside" ? "cached/one" : "one";
      await page.evaluate(`location.hash = "#/${id}/data/${entry}"`);
      await page.locator(`.tabs [aria-current][href^="#/${id}"]`).waitFor();
      await page.locator(".opened").first().waitFor();
      await vi.waitUntil(() => page.evaluate(UNFOLD), WAIT_MS);
    }
    // Unlike the health check, the metrics are never cached.
    const readAlerts = async () =>
      (await (await get("/metrics")).text()).match(/^edge_kv_alarm\b.*/gm);
    expect(await readAlerts()).toEqual(["edge_kv_alarm 0"]);

    await get("/item");
    await expect
      .poll(readAlerts)
      .toEqual(['edge_kv_alarm{cause="not_configured",pattern="cache-aside"} 1']);
  });
});
