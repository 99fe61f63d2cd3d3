import { expect, it } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import { CALLER_RESULT_TTL_MS } from "../../../shared/kernel/idempotency.ts";
import { encodeSingleCopy } from "../rows/checksummed-text.ts";
import { RECORDS_PER_PAGE } from "../rows/idempotency-rows.ts";
import { IdempotencyCache } from "../write/idempotency-cache.ts";
import { IsolateMemory } from "../write/isolate-memory.ts";
import type { RecordChanges } from "../write-types.ts";
import { TestStore } from "./store.ts";

const NOW_MS = 1_000_000;
const KINDS = ["batch", "increment"] as const;

function open() {
  const time = { nowMs: NOW_MS };
  let store = new TestStore({ sql: nodeSql(), clock: () => time.nowMs });
  return {
    time,
    sql: store.sql,
    /** Adds 1,000, so that the counter's value is far above any sequence number. */
    async pay(kind: (typeof KINDS)[number], id: string) {
      const op = { id, body: "b", nonce: crypto.randomUUID() };
      const [write, increment] = [
        { op, expiresAtMs: time.nowMs },
        { key: "n", by: 1_000 },
      ];
      const written = await (kind === "batch"
        ? store.lsm.writeBatch({ ...write, operations: [], increments: [increment] })
        : store.lsm.write({
            ...write,
            ...increment,
            condition: { kind: "none" },
            isLasting: true,
          }));
      return written.kind === "written" && written.isReplayed ? "replayed" : written.kind;
    },
    list: (after = "", sequence?: number) => store.lsm.listRecords(after, sequence),
    change: (changes: Partial<RecordChanges>, expiresAtMs = time.nowMs) =>
      store.lsm.changeRecords({ add: [], remove: [], ...changes }, expiresAtMs),
    restart() {
      store = store.restarted();
    },
  };
}

it.for(KINDS)("lists the %s only for the snapshots that have it", async (kind) => {
  const store = open();
  await store.pay(kind, "before");
  const { sequence } = store.list();
  await store.pay(kind, "after");
  store.restart();
  expect(store.list("", sequence).records).toMatchObject([{ id: "before" }]);
  expect(store.list().records).toMatchObject([{ id: "before" }, { id: "after" }]);
});

it("dates the row of a batch that has no sequence number by its version", () => {
  const store = open();
  const row = encodeSingleCopy({ name: "old", text: `old,b,n,${NOW_MS},updated,7;` });
  store.sql.run("INSERT INTO batches VALUES ('old', 0, ?1, ?2), ('old', 1, ?1, ?2)", NOW_MS, row);
  expect(store.list("", 6).records).toEqual([]);
  expect(store.list("", 7).records).toEqual([
    { id: "old", fingerprint: "b", result: "7", untilMs: NOW_MS },
  ]);
});

it.for(KINDS)("recognizes the %s by a restored record, until that expires", async (kind) => {
  const [original, restored] = [open(), open()];
  await original.pay(kind, "pay-1");
  await restored.change({ add: original.list().records });
  expect(await restored.pay(kind, "pay-1")).toBe("replayed");
  restored.time.nowMs += CALLER_RESULT_TTL_MS + 1;
  expect(restored.list().records).toEqual([]);
  expect(await restored.pay(kind, "pay-1")).toBe("written");
});

it.for(KINDS)("applies the %s once more after its record is removed", async (kind) => {
  const store = open();
  await store.pay(kind, "pay-1");
  const { records } = store.list();
  await store.change({ remove: records });
  store.restart();
  store.time.nowMs += 1;
  expect(await store.pay(kind, "pay-1")).toBe("written");

  // Late copies of both kinds of change.
  const current = store.list().records;
  await store.change({ remove: records });
  await store.change({ add: records });
  expect(store.list().records).toEqual(current);
  expect(await store.pay(kind, "pay-1")).toBe("replayed");
});

it("ignores a change that arrives after its expiry", async () => {
  const store = open();
  await store.pay("batch", "pay-1");
  const changed = await store.change({ remove: store.list().records }, NOW_MS - 1);
  expect([changed.kind, await store.pay("batch", "pay-1")]).toEqual(["expired", "replayed"]);
});

it("lists records in pages, in the order in which they were saved", async () => {
  const store = open();
  const add = Array.from({ length: RECORDS_PER_PAGE + 1 }, (_, at) => {
    return { id: `${9_000 - at}`, fingerprint: "b", result: "-1.5", untilMs: NOW_MS };
  });
  await store.change({ add });
  const first = store.list();
  const last = store.list(first.after ?? "");
  expect([...first.records, ...last.records]).toEqual(add);
  expect(last.after).toBeNull();
});

it.for([
  ["one copy", "copy = 0", "replayed"],
  ["both copies", "TRUE", "mismatch"],
] as const)("never lets a restore repeat a write, with %s damaged", async ([, where, expected]) => {
  const [original, restored] = [open(), open()];
  await original.pay("batch", "pay-1");
  original.sql.run(`UPDATE batches SET known = known || 'x' WHERE ${where}`);
  await restored.change({ add: original.list().records });
  expect(await restored.pay("batch", "pay-1")).toBe(expected);
});

it.for(KINDS)("applies the %s once if its copies are committed together", async (kind) => {
  const store = open();
  const results = await Promise.all([1, 2, 3].map(() => store.pay(kind, "pay-1")));
  expect(results).toEqual(["written", "replayed", "replayed"]);
});

it("ignores the copy of a record that format 22 stored among the results", () => {
  const cache = new IdempotencyCache(new IsolateMemory().open(async () => {}));
  const op = { id: "pay-1", body: "b", nonce: "retry" };
  cache.load([[{ ...op, nonce: "copy", untilMs: NOW_MS, effect: "updated", version: "7" }]], 0);
  expect(cache.get(op)).toBeUndefined();
});
