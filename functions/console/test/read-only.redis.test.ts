/** @module The data views of a tooling mount in a real browser, with an API key that may only read. */
import { beforeAll, describe, expect, it, vi } from "vitest";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { unwrap } from "../view/unwrap.ts";
import { APP, OBJECTS } from "./all-patterns-app.ts";
import { useAppConsole } from "./app-console.ts";
import { WAIT_MS } from "./in-browser.ts";
import { UNFOLD } from "./long-data.ts";

/** Each view's route, and a text that shows that it has loaded its data. */
const VIEWS = {
  "line-streams/data/orders": "orders",
  "bloom-sstable/data/shop/price": "seven",
  "leaderboard/data/cup/all-time/ann": "ann",
  "distributed-lock/data/jobs": "jobs",
  "rate-limiting/data/api": "api",
  "session-store/data/ann": "tablet",
  "coordinator-ring/data/price": "seven",
  "quorum-consistency/data/price": "seven",
  "sharding-replica/data/price": "seven",
};

describe("the console with a read-only key", { tags: "browser" }, () => {
  const { redis } = useTestStores("redis");
  const { client, open } = useAppConsole({
    source: APP,
    redis,
    vars: {
      SESSION_SECRETS: JSON.stringify({ k1: "a".repeat(32) }),
      RATE_LIMIT_STORE: "redis",
    },
    objects: { ...OBJECTS, METRICS_HUB: "MetricsHub" },
  });

  beforeAll(async () => {
    const kv = client();
    await kv.topic("orders").send(1);
    await kv.leaderboard("cup", { mode: "best" }).submitAll([{ member: "ann", score: 7 }]);
    const policy = { algorithm: "gcra", limit: 1, windowMs: 60_000, onError: "open" } as const;
    await unwrap(
      kv.request("PUT /rate-limiting/policies/{policy}", { path: { policy: "api" }, body: policy }),
    );
    const body = { userId: "ann", device: "tablet" };
    await unwrap(kv.request("POST /session-store/sessions", { body }));
    for (const values of [kv.store("shop"), kv.ring, kv.quorum, kv.shards])
      await values.set("price", "seven");
  });

  it("shows the data, offers no change, and names the scope of what it may not see", async () => {
    const page = await open("reader");
    const errors: string[] = [];
    page.on("pageerror", ({ message }) => errors.push(message));
    await page.getByText("read-only API key").waitFor();
    const buttons = new Set<string>();
    const alerts: string[] = [];
    for (const [place, text] of Object.entries(VIEWS)) {
      const [id] = place.split("/");
      await page.evaluate(`location.hash = "#/${place}"`);
      await page.locator(`.tabs [aria-current][href^="#/${id}"]`).first().waitFor();
      await page.locator(".opened").getByText(text).last().waitFor();
      await vi.waitUntil(() => page.evaluate(UNFOLD), WAIT_MS);
      for (const label of await page.getByRole("button").allInnerTexts()) buttons.add(label);
      for (const alert of await page.getByRole("alert").allInnerTexts())
        alerts.push(`${id}: ${alert}`);
    }
    expect([...buttons].toSorted()).toEqual(["Copy", "Refresh", "Reverse order", "Search"]);
    expect(alerts).toEqual([expect.stringMatching(/^quorum-consistency: .*"operator:read"/)]);
    expect(errors).toEqual([]);
  });
});
