import { describe, it, vi } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import { seededRandom } from "../../../shared/kernel/seeded-random.ts";
import { Corrupt } from "../corruption.ts";
import type { Sql } from "../rows/sql.ts";
import { DEFAULT_SIZES, type SizeSettings } from "../size-settings.ts";
import { sqliteTables } from "../storage/sqlite-tables.ts";
import type { TableStorage } from "../storage/table-storage.ts";
import { TestStore } from "./store.ts";

class Crash extends Error {}

/** Creates a database whose process crashes before SQL statement number `crashAt`. */
class Mortal {
  crashAt = Number.POSITIVE_INFINITY;
  statements = 0;
  extensions = 0;
  readonly sql: Sql = nodeSql((statement) => {
    if (/^UPDATE .*wal SET last_sequence/.test(statement)) this.extensions += 1;
    this.statements += 1;
    if (this.statements >= this.crashAt) throw new Crash();
  });

  revive(): void {
    this.crashAt = Number.POSITIVE_INFINITY;
  }
}

const KEYS = 12;
const STEPS = 60;

/** Sizes that make compactions take several steps through several levels. */
const SMALL: SizeSettings = {
  ...DEFAULT_SIZES,
  blockBytes: 40,
  tableBytes: 120,
  flushedMax: 2,
  level1Bytes: 200,
  growth: 2,
};

/**
 * Writes, flushes and compacts. Returns the acknowledged writes, and the write that was running when the process
 * crashed.
 */
async function live(store: TestStore, seed: number) {
  const random = seededRandom(seed);
  const acknowledged = new Map<string, string | null>();
  let [requested, value]: [string, string | null] = ["", null];
  try {
    for (let step = 0; step < STEPS; step += 1) {
      requested = `key-${Math.floor(random() * KEYS)}`;
      value = random() < 0.2 ? null : `${step}`;
      await store.put(requested, value);
      acknowledged.set(requested, value);
      if (step % 6 === 5) await store.lsm.flush();
      if (step === STEPS / 2) store.lsm.compactAll({ dropsDamage: false });
      if (step % 4 === 3) await store.lsm.work();
    }
  } catch (error) {
    if (!(error instanceof Crash)) throw error;
  }
  return { acknowledged, asked: requested, value };
}

describe("a store that crashes", () => {
  it("before any one of its SQL statements retains every acknowledged write", async ({
    expect,
  }) => {
    const whole = new Mortal();
    const undisturbed = new TestStore({ sql: whole.sql, settings: SMALL });
    await live(undisturbed, 1);
    expect(whole.statements).toBeGreaterThan(150);
    expect(whole.extensions).toBeGreaterThan(STEPS / 2);
    expect(undisturbed.lsm.internals.state.levels.length).toBeGreaterThan(2);
    for (let crashAt = 10; crashAt <= whole.statements; crashAt += 1) {
      const mortal = new Mortal();
      const store = new TestStore({ sql: mortal.sql, settings: SMALL });
      mortal.crashAt = crashAt;
      const { acknowledged, asked: requested, value } = await live(store, 1);
      mortal.revive();
      const next = store.restarted();
      await next.lsm.removeOrphans();
      const outputs = next.lsm.internals.rows.metadata.compaction?.outputs ?? [];
      const known = [...next.lsm.tables(), ...outputs].map(({ id }) => id);
      const tables = await next.storage.list();
      expect(tables.toSorted(), `crash at ${crashAt}`).toEqual(known.toSorted());
      for (let key = 0; key < KEYS; key += 1) {
        const name = `key-${key}`;
        const found = await next.get(name);
        const known = acknowledged.get(name) ?? null;
        if (name === requested && found === value) continue;
        expect(found, `${name}, crash at ${crashAt}`).toBe(known);
      }
      expect(await next.put("key-0", "after")).toMatchObject({ kind: "written" });
      await next.lsm.flush();
      await next.runUntilIdle();
      expect(await next.get("key-0")).toBe("after");
      expect(await next.verify()).toMatchObject({ corrupt: [], after: null });
    }
  });
});

/** Storage that returns one table with one changed byte. */
function damaged(storage: TableStorage) {
  const damage = { table: "", at: 0 };
  const reading: TableStorage = {
    ...storage,
    async read(table, at, sizeBytes) {
      const bytes = (await storage.read(table, at, sizeBytes)).slice();
      const place = damage.at - at;
      if (table === damage.table && place >= 0 && place < bytes.length) {
        bytes[place] = (bytes[place] ?? 0) ^ 0x10;
      }
      return bytes;
    },
  };
  return { damage, reading };
}

describe("a corrupted byte", () => {
  it("anywhere in a table is reported, and never returned as data", async ({ expect }) => {
    const sql = nodeSql();
    const { damage, reading } = damaged(sqliteTables(sql));
    const first = new TestStore({ sql, storage: reading });
    const model = new Map<string, string | null>();
    const put = async (key: string, value: string | null) => {
      await first.put(key, value);
      model.set(key, value);
    };
    for (let key = 0; key < 40; key += 1) await put(`key-${key}`, `old ${key}`);
    await first.lsm.flush();
    for (let key = 0; key < 40; key += 3) await put(`key-${key}`, key % 2 ? null : `new ${key}`);
    await first.lsm.flush();
    const tables = first.lsm.tables();
    expect(tables.length).toBe(2);
    for (const { id, sizeBytes } of tables) {
      damage.table = id;
      for (damage.at = 0; damage.at < sizeBytes; damage.at += 1) {
        const store = first.restarted();
        const { corrupt } = await store.verify();
        expect(corrupt, `byte ${damage.at}`).toEqual([expect.objectContaining({ table: id })]);
        for (const [key, value] of model) {
          const found = await store.get(key).catch((error) => {
            if (error instanceof Corrupt) return value;
            throw error;
          });
          expect(found, `${key}, byte ${damage.at}`).toBe(value);
        }
      }
    }
  });
});

async function withDueCompaction(store: TestStore): Promise<TestStore> {
  for (let key = 0; key < DEFAULT_SIZES.flushedMax; key += 1) {
    await store.put(`key-${key}`, "1");
    await store.lsm.flush();
  }
  return store;
}

describe("tables that one deployment could not find", () => {
  it("are compacted as soon as the next deployment wakes the store", async ({ expect }) => {
    const storage = sqliteTables(nodeSql());
    let store = await withDueCompaction(new TestStore({ sql: nodeSql(), storage }));
    store = store.restarted({ storage: sqliteTables(nodeSql()) });
    await store.runUntilIdle();
    expect(store.lsm.internals.rows.metadata.damage?.detail).toContain(
      "restore the SSTABLES binding",
    );
    await new Promise<void>((onWork) => {
      store = store.restarted({ storage, onWork });
    });
    expect(store.lsm.internals.rows.metadata.damage).toBeNull();
    await store.runUntilIdle();
    expect(store.lsm.tables()).toHaveLength(1);
    expect(await store.list("", null, 10)).toHaveLength(DEFAULT_SIZES.flushedMax);
  });
});

describe("a damaged block", () => {
  it("halts compaction until an operator drops it, and its keys can be overwritten", async ({
    expect,
  }) => {
    const sql = nodeSql();
    const { damage, reading } = damaged(sqliteTables(sql));
    const store = new TestStore({ sql, storage: reading });
    const fill = async (value: string) => {
      for (let key = 0; key < 30; key += 1) await store.put(`key-${key}`, value.repeat(500));
      await store.lsm.flush();
    };
    await fill("a");
    await fill("b");
    const [newest] = store.lsm.tables();
    damage.table = newest?.id ?? "";
    damage.at = 100;
    await expect(store.get("key-0")).rejects.toThrow(Corrupt);
    expect(await store.put("key-0", "mended")).toMatchObject({ kind: "written", isCreated: false });
    expect(await store.get("key-0")).toBe("mended");
    expect(await store.get("key-9")).toBe("b".repeat(500));
    store.lsm.compactAll({ dropsDamage: false });
    await store.runUntilIdle();
    expect(store.lsm.internals.rows.metadata.damage?.table).toBe(newest?.id);
    expect(store.lsm.tables().length).toBe(2);
    await store.lsm.flush();
    store.lsm.compactAll({ dropsDamage: true });
    await store.runUntilIdle();
    expect(store.lsm.tables().length).toBe(1);
    expect(await store.get("key-0")).toBe("mended");
    expect(await store.get("key-1")).toBe("a".repeat(500));
    expect(await store.get("key-9")).toBe("b".repeat(500));
  });

  it("halts compaction across restarts, without an alarm, until it is readable again", async ({
    expect,
  }) => {
    const sql = nodeSql();
    const { damage, reading } = damaged(sqliteTables(sql));
    let store = await withDueCompaction(new TestStore({ sql, storage: reading }));
    damage.table = store.lsm.tables()[0]?.id ?? "";
    await store.runUntilIdle();
    const onWork = vi.fn();
    store = store.restarted({ onWork });
    await store.lsm.removeOrphans();
    expect(store.lsm.internals.rows.metadata.damage).toMatchObject({
      table: damage.table,
      block: 0,
    });
    expect(onWork).not.toHaveBeenCalled();
    damage.table = "";
    await store.runUntilIdle();
    expect(store.lsm.tables()).toHaveLength(1);
  });

  it("can be dropped when the store has nothing else to compact", async ({ expect }) => {
    const sql = nodeSql();
    const { damage, reading } = damaged(sqliteTables(sql));
    const store = new TestStore({ sql, storage: reading });
    for (let key = 0; key < 30; key += 1) await store.put(`key-${key}`, "a".repeat(500));
    await store.lsm.flush();
    store.lsm.compactAll({ dropsDamage: false });
    await store.runUntilIdle();
    damage.table = store.lsm.tables()[0]?.id ?? "";
    damage.at = 100;
    expect((await store.verify()).corrupt.length).toBe(1);
    store.lsm.compactAll({ dropsDamage: true });
    await store.runUntilIdle();
    expect((await store.verify()).corrupt).toEqual([]);
    expect(await store.get("key-0")).toBeNull();
    expect(await store.get("key-9")).toBe("a".repeat(500));
    expect(store.lsm.internals.rows.metadata.whole).toBeNull();
  });
});
