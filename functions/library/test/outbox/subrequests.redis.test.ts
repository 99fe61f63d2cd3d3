/** Counts the subrequests of each call and alarm of a store, in a cold isolate and on a Redis that has no script yet. */
import { it } from "vitest";
import { useTestStores } from "../../../../local/testing/stores/use-test-stores.ts";
import { numbers, type StoreEvent, startApp } from "./fixture.ts";

const TOPICS = 15;
const TABLES = 9;

const { redis } = useTestStores("redis");

it("keeps every event of a sending store within the Free plan's subrequests", {
  tags: "exhaustive",
}, async ({ expect, onTestFinished }) => {
  const app = await startApp({ redis, hasBucket: true });
  onTestFinished(app.stop);
  const store = app.openStore();
  // The tables overlap, so that a lookup and the compaction that is due both load all their indexes and filters.
  for (const table of numbers(TABLES)) {
    await store.db.batch(["a", `key-${table}`, "z"].map((key) => ({ put: { key, value: 1 } })));
    await store.kv.request("POST /bloom-sstable/stores/{store}/flush", { path: store.path });
  }
  const send = numbers(TOPICS).flatMap((topic) => [
    { topic: `topic-${topic}`, payload: 1 },
    { topic: `topic-${topic}`, payload: 2, delayMs: 86_400_000 },
  ]);
  const checks = numbers(TABLES).map((table) => ({ key: `key-${table}`, ifVersion: "*" }));
  const events: StoreEvent[] = [];
  const measure = async (work: () => Promise<unknown>) => {
    await store.crash();
    await app.takeEvents();
    await work();
    events.push(...(await app.takeEvents()));
  };

  await measure(async () => {
    await store.db.batch([{ put: { key: "row", value: 1 } }], { checks, send });
    await app.settle();
  });
  await measure(store.ring);
  await measure(async () => {
    await app.control("failRedis", { loses: 1e9 });
    await store.ring();
    await app.control("failRedis", {});
  });
  await measure(store.ringAll);

  expect(Math.max(...events.map(({ redis }) => redis))).toBeLessThanOrEqual(50);
  expect(events.some(({ redis, r2 }) => redis > 0 && r2 > 0)).toBe(true);
  for (const topic of numbers(TOPICS))
    expect(await store.kv.topic(`topic-${topic}`).stats()).toMatchObject({ length: 1, delayed: 1 });
});
