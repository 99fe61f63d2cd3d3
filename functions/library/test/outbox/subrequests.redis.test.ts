/** Counts the subrequests of each call and alarm of a store, in a cold isolate and on a Redis that has no script yet. */
import { it } from "vitest";
import { useTestStores } from "../../../../local/testing/stores/use-test-stores.ts";
import { createTempDir } from "../../../../local/testing/temp-dir.ts";
import { numbers, type StoreEvent, startApp } from "./fixture.ts";

/** Those of the first kind have a definition and two handlers in `app.ts`. */
const TOPICS = numbers(8).flatMap((at) => [`handled-${at}`, `topic-${at}`]);
const TABLES = 9;
const ROW = [{ put: { key: "row", value: 1 } }];

const { redis } = useTestStores("redis");

async function forgetScripts(): Promise<boolean> {
  const headers = { Authorization: `Bearer ${redis.token}` };
  return (await fetch(redis.url, { method: "POST", headers, body: '["SCRIPT","FLUSH"]' })).ok;
}

it("keeps every event of a sending store within the Free plan's subrequests", {
  tags: "exhaustive",
}, async ({ expect, onTestFinished }) => {
  const options = { redis, hasBucket: true, folder: createTempDir() };
  let app = await startApp(options);
  onTestFinished(() => app.stop());
  const store = () => app.openStore("", "main", "shop");
  // The tables overlap, so that a lookup and the compaction that is due both load all their indexes and filters.
  for (const table of numbers(TABLES)) {
    const { db, kv, path } = store();
    await db.batch(["a", `key-${table}`, "z"].map((key) => ({ put: { key, value: 1 } })));
    await kv.request("POST /bloom-sstable/stores/{store}/flush", { path });
  }
  const send = TOPICS.flatMap((topic) => [
    { topic, payload: 1 },
    { topic, payload: 2, delayMs: 86_400_000 },
  ]);
  const checks = numbers(TABLES).map((table) => ({ key: `key-${table}`, ifVersion: "*" }));
  const events: StoreEvent[] = [];
  const measureCold = async (work: () => Promise<unknown>) => {
    await app.stop();
    expect(await forgetScripts()).toBe(true);
    app = await startApp(options);
    await work();
    await app.settle();
    events.push(...(await app.takeEvents()));
  };

  await measureCold(() => store().db.batch(ROW, { checks, send }));
  await measureCold(async () => {
    const batches = TOPICS.map((topic) => ({
      operations: ROW,
      checks,
      send: [{ topic, payload: 3 }],
    }));
    await store().batchTogether([...batches, { operations: ROW, send: [] }]);
  });
  await measureCold(async () => {
    await app.control("failRedis", { loses: 1e9 });
    await store().wake();
  });
  await measureCold(async () => {
    await store().wake();
    await app.settle();
    await store().ringAll();
  });

  expect(Math.max(...events.map(({ redis }) => redis))).toBeLessThanOrEqual(50);
  expect(events.some(({ redis, r2 }) => redis > 0 && r2 > 0)).toBe(true);
  expect(events.some(({ method, sends }) => method === "many" && sends > 0)).toBe(true);
  for (const topic of TOPICS) {
    const { length, delayed, groups } = await store().kv.topic(topic).stats();
    expect({ topic, length, delayed }).toEqual({ topic, length: 2, delayed: 1 });
    expect(groups).toHaveLength(topic.startsWith("handled") ? 2 : 0);
  }
});
