/** @module The counters in a batch's result, which make it up to a hundred times larger than other results. */
import { expect, it } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import { DEDUP_WINDOW_MS } from "../../../shared/protocols/records/write-conditions.ts";
import { encodeSingleCopy } from "../rows/checksummed-text.ts";
import { IdempotencyCache } from "../write/idempotency-cache.ts";
import { IsolateMemory } from "../write/isolate-memory.ts";
import { TestStore } from "./store.ts";

const NOW_MS = 1_000_000;
/** A row can hold 2 MB, of which the writes of one batch can take 1.5 MB. */
const RESULT_BYTES_MAX = 500_000;
/** Each value takes over twenty characters. */
const INCREMENTS = Array.from({ length: 1_000 }, (_, at) => ({ key: `${at}`, by: -1 / 7e5 }));

const open = () => new TestStore({ sql: nodeSql(), clock: () => NOW_MS });

/** Sends as many batches at a time as the store takes without a stall. */
async function send(
  { lsm }: TestStore,
  count: number,
  { isBrief = false, increments = INCREMENTS } = {},
) {
  const batch = { operations: [], increments, isBrief, expiresAtMs: NOW_MS };
  const ops = Array.from({ length: count }, (_, at) => ({ id: `${at}`, body: "b", nonce: "n" }));
  const results = [];
  while (ops.length > 0) {
    const group = ops.splice(0, 16).map((op) => lsm.writeBatch({ ...batch, op }));
    results.push(...(await Promise.all(group)));
  }
  expect(new Set(results.map(({ kind }) => kind))).toEqual(new Set(["written"]));
  return results;
}

it.for([
  ["small", 3, INCREMENTS.slice(0, 2)],
  ["large", 64, INCREMENTS],
] as const)("replays %s results after a restart and a flush", async ([, count, increments]) => {
  let store = open();
  const options = { isBrief: true, increments };
  const results = await send(store, count, options);
  expect(results[0]).toMatchObject({ counters: increments.map(({ by }) => by).join(" ") });
  for (const step of [async () => {}, () => store.lsm.flush()]) {
    await step();
    const sizes = store.sql.all<{ bytes: number }>(
      "SELECT length(known) AS bytes FROM ops UNION SELECT length(known) FROM wal",
    );
    expect(Math.max(...sizes.map(({ bytes }) => bytes))).toBeLessThan(RESULT_BYTES_MAX);
    store = store.restarted();
    expect(await send(store, count, options)).toEqual(results);
  }
});

it("lists large records in short pages, from which they can be restored", async () => {
  const [original, restored] = [open(), open()];
  const results = await send(original, 64);
  const first = original.lsm.listRecords("");
  const last = original.lsm.listRecords(first.after ?? "");
  expect(JSON.stringify(first).length).toBeLessThan(1_100_000);
  expect([first.records.length + last.records.length, last.after]).toEqual([64, null]);
  await restored.lsm.changeRecords(
    { add: [...first.records, ...last.records], remove: [] },
    NOW_MS,
  );
  expect(await send(restored, 64)).toEqual(results.map((was) => ({ ...was, isReplayed: true })));
});

it("replays a record of 0.16.0 without counters", async () => {
  const store = open();
  const row = encodeSingleCopy({ name: "0", text: `0,b,n,${NOW_MS},updated,7;` });
  store.sql.run("INSERT INTO batches VALUES ('0', 0, ?1, ?2), ('0', 1, ?1, ?2)", NOW_MS, row);
  const replay = { kind: "written", version: "7", isCreated: false, isReplayed: false };
  expect([await send(store, 1), await store.get("0")]).toEqual([[replay], null]);
});

it("counts toward the memory of the cached results, until they expire", () => {
  const cache = new IdempotencyCache(new IsolateMemory().open(async () => {}));
  const op = { body: "b", nonce: "n", effect: "updated", version: "1" } as const;
  const counters = "1".repeat(20_000);
  for (let at = 0; at < 1_000; at += 1)
    cache.add({ ...op, id: `${at}`, untilMs: NOW_MS, counters });
  expect(cache.isFull()).toBe(true);
  cache.release(NOW_MS + DEDUP_WINDOW_MS);
  expect(cache.isFull()).toBe(false);
});
