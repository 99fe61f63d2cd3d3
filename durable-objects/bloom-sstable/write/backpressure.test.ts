import { describe, it } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import type { After } from "../../../shared/kernel/time.ts";
import { DEFAULT_SIZES } from "../size-settings.ts";
import { sqliteTables } from "../storage/sqlite-tables.ts";
import { TestStore } from "../test/store.ts";

const KEYS = Array.from({ length: 40 }, (_, at) => `key-${at}`);

/** Level 0 is at its limit, and compacting it takes a step for each key. */
async function atTheLimit(): Promise<TestStore> {
  // With tables this large, the writes never owe a compaction step.
  const settings = { ...DEFAULT_SIZES, tableBytes: 2 ** 30 };
  const store = new TestStore({ sql: nodeSql(), settings, clock: () => 1_000_000 });
  for (let table = 0; table < 20; table += 1) {
    await Promise.all(KEYS.map((key) => store.put(key, `${table}`)));
    await store.lsm.flush();
  }
  return store.restarted({ settings: { ...DEFAULT_SIZES, tableBytes: 1 } });
}

describe("a write that waits for compactions", () => {
  it("returns as stalled every 8 steps while the clock is frozen, until they are done", async ({
    expect,
  }) => {
    const store = await atTheLimit();
    const kinds = [];
    while (kinds.length < 10 && kinds.at(-1) !== "written") {
      expect(await store.get("new")).toBeNull();
      kinds.push((await store.put("new", "1")).kind);
    }
    expect(kinds).toEqual([...Array(5).fill("stalled"), "written"]);
  });

  it("returns as stalled before the Worker's timeout if the storage hangs", async ({ expect }) => {
    const first = await atTheLimit();
    const waits: number[] = [];
    const after: After = (ms, ring) => {
      waits.push(ms);
      setImmediate(ring);
      return { cancel() {} };
    };
    const storage = { ...sqliteTables(first.sql), write: () => new Promise<void>(() => {}) };
    const store = first.restarted({ storage, after });
    expect(await store.put("new", "1")).toMatchObject({ kind: "stalled", damage: null });
    expect(waits).toEqual([250]);
  });
});
