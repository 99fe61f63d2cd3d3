import { describe, it } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import { seededRandom } from "../../../shared/kernel/seeded-random.ts";
import { DEFAULT_SIZES } from "../size-settings.ts";
import { TestStore } from "./store.ts";

const KIB = 1_024;
const settings = {
  ...DEFAULT_SIZES,
  memtableBytes: 64 * KIB,
  tableBytes: 64 * KIB,
  level1Bytes: 512 * KIB,
  goneMax: 300,
};
const JOBS = Array.from({ length: 330 }, (_, at) => `job:${1_000 + at}`);

/** Three levels, with live keys on both sides of a range of finished jobs. */
async function storeWithDeadJobs(how: "deleted" | "expired") {
  let nowMs = 1_000_000;
  const random = seededRandom(2);
  let isAlarmSet = false;
  const onWork = () => {
    isAlarmSet = true;
  };
  const store = new TestStore({ sql: nodeSql(), settings, clock: () => nowMs, onWork });
  for (let at = 0; at < 300; at += 1) {
    await store.put(`${at % 2 ? "booking" : "user"}:${random()}`, "x".repeat(4 * KIB));
    await store.runUntilIdle();
  }
  for (const key of JOBS) await store.write({ key, text: "1", ttlMs: 1_000 });
  if (how === "expired") nowMs += 2_000;
  else for (const key of JOBS) await store.put(key, null);
  await store.runUntilIdle();
  isAlarmSet = false;
  const { state, rows } = store.lsm.internals;
  /** Visits arrive as fast as compaction takes steps. Returns the number of flushes. */
  const visit = async (count: number, deletedKeys: readonly string[] = []) => {
    const before = state.generation;
    for (let at = 0; at < count; at += 1) {
      await Promise.all([
        store.put("booking:", "1"),
        store.put("visits", `${at}`),
        ...deletedKeys.map((key) => store.put(key, null)),
      ]);
      await store.list("job:", "job;", 20);
      // Waits for the list's background task.
      await store.lsm.removeOrphans();
      if (isAlarmSet) isAlarmSet = await store.lsm.work();
    }
    return state.generation - before;
  };
  const skipsManyKeys = async () => {
    const page = await store.lsm.scan({ from: "job:", end: "job;", entriesMax: 20, bytesMax: KIB });
    return page.after !== null;
  };
  return { store, state, rows, visit, skipsManyKeys };
}

describe("a range that is listed after every write", () => {
  it.for([
    ["deleted", 0],
    ["expired", 0],
    ["deleted", 20],
  ] as const)(
    "is cleared of %s keys, with %i deletes between the lists",
    async ([how, deletes], { expect }) => {
      const { store, state, visit, skipsManyKeys } = await storeWithDeadJobs(how);
      expect([state.levels.length, await skipsManyKeys()]).toEqual([3, true]);
      expect(await visit(80, JOBS.slice(0, deletes))).toBeLessThanOrEqual(2);
      expect([await skipsManyKeys(), store.lsm.prepareWork()]).toEqual([false, false]);
    },
  );

  it("is not flushed for garbage that is all in tables", async ({ expect }) => {
    const { store, rows, visit } = await storeWithDeadJobs("deleted");
    await store.lsm.flush();
    await store.runUntilIdle();
    const { compactions } = rows.metadata;
    expect(await visit(40)).toBe(0);
    expect(rows.metadata.compactions).toBeGreaterThan(compactions);
  });

  it("is cleared of large deleted values, although other values keep expiring", async ({
    expect,
  }) => {
    let nowMs = 1_000_000;
    // As in a large store, the deletes hide too little to cause a flush.
    const large = { ...DEFAULT_SIZES, tableBytes: 8_192 * KIB };
    const store = new TestStore({ sql: nodeSql(), settings: large, clock: () => nowMs });
    const jobs = JOBS.slice(0, 19);
    for (const key of jobs) await store.put(key, "x".repeat(250_000));
    for (let at = 1; at <= 50; at += 1)
      await store.write({ key: `session:${at}`, text: "1", ttlMs: at * 1_000 });
    await store.lsm.flush();
    store.lsm.compactAll({ dropsDamage: false });
    for (const key of jobs) await store.put(key, null);
    for (let at = 0; at < 8; at += 1) {
      nowMs += 1_000;
      await store.list("job:", "job;", 20);
      await store.lsm.work();
    }
    expect(store.lsm.internals.state.tableBytes).toBeLessThan(10 * KIB);
  });

  it("does not fill level 0 while damage halts compaction", async ({ expect }) => {
    const { store, state, rows, visit, skipsManyKeys } = await storeWithDeadJobs("deleted");
    const table = state.levels[2]?.[0]?.id ?? "";
    await store.storage.remove([table]);
    await store.put("a", "1");
    await store.lsm.flush();
    store.lsm.compactAll({ dropsDamage: false });
    await store.runUntilIdle();
    expect(rows.metadata.damage).toMatchObject({ table });
    expect(await visit(25, JOBS.slice(0, 20))).toBe(0);
    expect(await skipsManyKeys()).toBe(true);
  });
});
