import { describe, it } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import { DEFAULT_SIZES } from "../size-settings.ts";
import { sqliteTables } from "../storage/sqlite-tables.ts";
import type { TableStorage } from "../storage/table-storage.ts";
import { TestStore } from "./store.ts";

/** Counts the bytes that are read from tables. */
function counted(storage: TableStorage) {
  const read = { bytes: 0 };
  const counting: TableStorage = {
    ...storage,
    async read(table, at, sizeBytes) {
      const bytes = await storage.read(table, at, sizeBytes);
      read.bytes += bytes.length;
      return bytes;
    },
  };
  return { read, counting };
}

async function filled(keys: number, valueBytes: number) {
  const sql = nodeSql();
  const { read, counting } = counted(sqliteTables(sql));
  const store = new TestStore({
    sql,
    storage: counting,
    settings: { ...DEFAULT_SIZES, tableBytes: 200_000 },
  });
  const names = Array.from({ length: keys }, (_, at) => `k${String(at).padStart(5, "0")}`);
  for (const name of names) await store.put(name, "x".repeat(valueBytes));
  await store.lsm.flush();
  store.lsm.compactAll({ dropsDamage: false });
  await store.runUntilIdle();
  read.bytes = 0;
  return { store, names, read };
}

describe("a reversed list", () => {
  it("reads only the end of the tables, also after a cursor", async ({ expect }) => {
    const { store, names, read } = await filled(4_000, 500);
    expect(store.lsm.tables().length).toBeGreaterThan(5);
    const keysOf = async (end: string | null) => {
      return (await store.list("", end, 10, true)).map(([key]) => key);
    };
    expect(await keysOf(null)).toEqual(names.slice(-10).reverse());
    expect(await keysOf("k02000")).toEqual(names.slice(1_990, 2_000).reverse());
    expect(read.bytes).toBeLessThan(30_000);
  });
});

describe("a store whose keys were deleted", () => {
  it("is scanned once, after which the tombstones are gone and other tables are unchanged", async ({
    expect,
  }) => {
    const { store: before, names, read } = await filled(4_000, 500);
    const store = before.restarted({
      settings: { ...DEFAULT_SIZES, tableBytes: 200_000, goneMax: 1_000 },
    });
    const others = store.lsm.tables().filter(({ firstKey }) => firstKey > "k02500");
    expect(others.length).toBeGreaterThan(2);
    const operations = names.slice(0, 2_500).map((key) => ({ key, content: null }));
    const op = { id: "1", body: "", nonce: "" };
    await store.lsm.writeBatch({ operations, op, expiresAtMs: Date.now() + 5_000 });
    const first = async () => {
      read.bytes = 0;
      const [[key] = []] = await store.list("", null, 1);
      return { key, bytes: read.bytes };
    };
    expect((await first()).bytes).toBeGreaterThan(1_000_000);
    await store.runUntilIdle();
    const { key, bytes } = await first();
    expect(key).toBe("k02500");
    expect(bytes).toBeLessThan(20_000);
    const tables = store.lsm.tables();
    expect(tables.reduce((sum, { deletions }) => sum + deletions, 0)).toBe(0);
    expect(tables).toEqual(expect.arrayContaining(others));
  });
});

describe("a list over large values that were replaced", () => {
  it.for([
    ["tombstones", null, false],
    ["tombstones, in reverse", null, true],
    ["small values", "1", false],
  ] as const)(
    "by %s reads a bounded amount of them, and triggers their removal",
    async ([, text, isReversed], { expect }) => {
      const sql = nodeSql();
      const { read, counting } = counted(sqliteTables(sql));
      const store = new TestStore({ sql, storage: counting });
      const names = Array.from({ length: 14 }, (_, at) => `k${10 + at}`);
      for (const name of names) await store.put(name, "x".repeat(1_000_000));
      await store.lsm.flush();
      await store.runUntilIdle();
      for (const name of names) await store.put(name, text);
      await store.lsm.flush();
      read.bytes = 0;
      const range = { from: "", end: null, entriesMax: 100, bytesMax: 2 ** 20, isReversed };
      const { after } = await store.lsm.scan(range);
      expect(after).toBe(isReversed ? "k15" : "k18");
      expect(read.bytes).toBeGreaterThan(8_000_000);
      expect(read.bytes).toBeLessThan(13_000_000);
      const keys = (await store.list("", null, 100, isReversed)).map(([key]) => key);
      expect(keys.toSorted()).toEqual(text === null ? [] : names);
      await store.runUntilIdle();
      expect(store.lsm.internals.state.tableBytes).toBeLessThan(1_000);
    },
  );
});

describe("a list without values", () => {
  it("ends a page after skipping many bytes of values", async ({ expect }) => {
    const { store, names } = await filled(50, 250_000);
    const pages: string[][] = [];
    for (let from: string | null = ""; from !== null;) {
      const range = { from, end: null, entriesMax: 1_000, bytesMax: 2 ** 20, hasValues: false };
      const { entries, after } = await store.lsm.scan(range);
      expect(entries.every(({ content }) => content?.value.length === 0)).toBe(true);
      pages.push(entries.map(({ key }) => key));
      from = after === null ? null : `${after}\0`;
    }
    expect(pages.flat()).toEqual(names);
    expect(pages.map(({ length }) => length)).toEqual([33, 17]);
  });
});
