import { describe, it } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import { Corrupt } from "../corruption.ts";
import { parseChecksummedText } from "../rows/checksummed-text.ts";
import { dropDamagedRows } from "../rows/damaged-rows.ts";
import { byteKey } from "../table/byte-key.ts";
import { TIMER_TOPICS_MAX, TimerRows } from "../timers/timer-rows.ts";
import { damage, inNewRow } from "./filled-store.ts";
import { TestStore } from "./store.ts";

const owner = { instance: "test", tenant: "main", store: "holds" };
const times = (count: number) => Array.from({ length: count }, (_, at) => at);

const setTimer = (store: TestStore, key: string, atMs: number, topic = "due") =>
  store.write({ key, text: "1", timer: { topic, atMs, owner } });

/** The time of each key's timer, according to the index. */
function indexed({ sql }: TestStore) {
  const rows = new TimerRows(sql);
  const all = rows.exists ? rows.from("", 10_000) : [];
  return Object.fromEntries(all.map((row) => [row.key, row.isIntact ? row.atMs : "damaged"]));
}

const timerOf = async ({ lsm }: TestStore, key: string) =>
  (await lsm.get(byteKey(key)))?.content?.timer?.atMs;

const damagedTables = async (store: TestStore) =>
  (await store.verify()).corrupt.map(({ table }) => table);

describe("a key's timer", () => {
  it("follows the writes of one group in their order", async ({ expect }) => {
    const store = new TestStore({ sql: nodeSql() });
    await Promise.all([
      ...[setTimer(store, "kept", 1), store.put("kept", "2")],
      ...[setTimer(store, "moved", 1), setTimer(store, "moved", 2)],
      ...[setTimer(store, "new", 1), store.put("new", null), store.put("new", "2")],
    ]);
    expect(store.lsm.internals.rows.logRows()).toBe(1);
    expect(indexed(store)).toEqual({ kept: 1, moved: 2 });
    const keys = ["kept", "moved", "new"];
    expect(await Promise.all(keys.map((key) => timerOf(store, key)))).toEqual([1, 2, undefined]);
  });

  it("does not pass from an expired key to its successor", async ({ expect }) => {
    let nowMs = 1_000;
    const store = new TestStore({ sql: nodeSql(), clock: () => nowMs });
    const timer = { topic: "due", atMs: 9_000, owner };
    await store.write({ key: "a", text: "1", ttlMs: 1_000, timer });
    nowMs = 2_000;
    expect(await damagedTables(store)).toEqual([]);
    await store.put("a", "2");
    expect([await timerOf(store, "a"), indexed(store)]).toEqual([undefined, {}]);
  });

  it("is in the log and the index, or in neither, whichever statement fails", async ({
    expect,
  }) => {
    for (let failAt = 0, isDone = false; !isDone; failAt += 1) {
      let left = Number.POSITIVE_INFINITY;
      const sql = nodeSql(() => {
        if (left-- === 0) throw new Error("The disk is full.");
      });
      const first = new TestStore({ sql });
      left = failAt;
      for (const atMs of [1, 2]) await setTimer(first, "a", atMs).catch(() => {});
      isDone = left >= 0;
      left = Number.POSITIVE_INFINITY;
      const store = first.restarted();
      expect(await timerOf(store, "a"), `statement ${failAt}`).toBeGreaterThan(0);
      expect(indexed(store)).toEqual({ a: await timerOf(store, "a") });
    }
  });

  it("is rejected for one topic too many, until another has no timers", async ({ expect }) => {
    const store = new TestStore({ sql: nodeSql() });
    const set = (at: number) => setTimer(store, `k${at}`, 1, `t${at}`);
    const results = await Promise.all(times(TIMER_TOPICS_MAX + 1).map(set));
    expect(results.filter(({ kind }) => kind !== "written")).toEqual([
      { kind: "outbox_full", topic: "t100" },
    ]);
    expect(await set(5)).toMatchObject({ kind: "written" });
    await store.put("k0", null);
    expect(await set(100)).toMatchObject({ kind: "written" });
    expect(await set(0)).toMatchObject({ kind: "outbox_full" });
  });
});

describe("the index of timers", () => {
  it.for(["key", "topic", "at_ms", "until_ms", "next_ms", "sends", "checksum"])(
    "is reported by verify and rebuilt by a compaction if a row's %s is damaged",
    async (column, { expect }) => {
      const store = new TestStore({ sql: nodeSql() });
      await setTimer(store, "a", 1);
      await store.lsm.flush();
      await setTimer(store, "b", 2);
      expect(await damagedTables(store)).toEqual([]);
      const changed = ["key", "topic"].includes(column) ? "x'ff'" : `${column} - 1`;
      store.sql.run(`UPDATE timers SET ${column} = ${changed} WHERE at_ms = 1`);
      expect(await damagedTables(store)).toContain("timers");
      store.lsm.compactAll({ dropsDamage: false });
      await store.runUntilIdle();
      expect([indexed(store), await damagedTables(store)]).toEqual([{ a: 1, b: 2 }, []]);
    },
  );

  it("fails a write that would keep a damaged timer, and repairs itself", async ({ expect }) => {
    const store = new TestStore({ sql: nodeSql() });
    await setTimer(store, "a", 1);
    store.sql.run("UPDATE timers SET at_ms = 7");
    await expect(store.put("a", "2")).rejects.toThrow(Corrupt);
    await store.runUntilIdle();
    await store.put("a", "2");
    expect(await timerOf(store, "a")).toBe(1);
  });

  it("is rebuilt across restarts, beside writes and flushes", async ({ expect }) => {
    let store = new TestStore({ sql: nodeSql() });
    const model = Object.fromEntries(times(2_500).map((at) => [`k${at}`, at]));
    await Promise.all(Object.entries(model).map(([key, at]) => setTimer(store, key, at)));
    await store.lsm.flush();
    store.sql.run("DELETE FROM timers WHERE at_ms % 2 = 0");
    store.lsm.repairTimers();
    for (let step = 1; store.lsm.prepareWork(); step += 1) {
      const [moved, deleted] = [`k${step}0`, `k${step}1`];
      await Promise.all([store.lsm.work(), setTimer(store, moved, 1), store.put(deleted, null)]);
      model[moved] = 1;
      delete model[deleted];
      store = store.restarted();
    }
    expect(indexed(store)).toEqual(model);
  });

  it("follows the older entries that dropping damage brings back", async ({ expect }) => {
    const first = new TestStore({ sql: nodeSql() });
    await setTimer(first, "a", 1);
    await inNewRow(first, () => Promise.all([setTimer(first, "a", 2), setTimer(first, "b", 3)]));
    for (const column of ["bytes", "keys"]) damage(first.sql, "wal", column, 1);
    dropDamagedRows(first.sql);
    const store = first.restarted();
    await store.lsm.flush();
    store.lsm.compactAll({ dropsDamage: true });
    await store.runUntilIdle();
    expect(indexed(store)).toEqual({ a: 1 });
  });
});

describe("the metadata", () => {
  it("cannot be parsed as releases without timers do, from the first timer on", async ({
    expect,
  }) => {
    const first = new TestStore({ sql: nodeSql() });
    const parse = () =>
      parseChecksummedText(first.sql.all<{ facts: string }>("SELECT * FROM facts")[0]?.facts ?? "");
    await first.write({ key: "a", text: "1", timer: null });
    const timer = { topic: "due", atMs: 1, owner };
    await first.write({ key: "a", text: "1", timer, condition: { kind: "absent" } });
    await first.lsm.flush();
    expect(parse()).toMatchObject({ flushedSequence: 1 });
    expect(first.sql.all("SELECT * FROM sqlite_master WHERE name LIKE 'timer%'")).toEqual([]);

    await setTimer(first, "a", 1);
    expect(parse).toThrow(/"Needs 0\.18"/);
    const store = first.restarted();
    await store.lsm.flush();
    expect(parse).toThrow(/"Needs 0\.18"/);
    expect(await timerOf(store.restarted(), "a")).toBe(1);
  });
});
