import { describe, it } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import type { SqlValue } from "../rows/sql.ts";
import { DEFAULT_SIZES } from "../size-settings.ts";
import { collectStats } from "../stats.ts";
import { sqliteTables } from "../storage/sqlite-tables.ts";
import type { TableStorage } from "../storage/table-storage.ts";
import { STORES_MEMORY_BYTES_MAX } from "../write/isolate-memory.ts";
import { fullRow } from "./filled-store.ts";
import { TestStore } from "./store.ts";

const MIB = 1_024 * 1_024;
const LARGE = "x".repeat(250_000);

const ROW_BYTES = "LENGTH(bytes) + LENGTH(keys) + LENGTH(known)";

function logBytes({ sql }: TestStore): number {
  const [row] = sql.all<{ bytes: number | null }>(`SELECT SUM(${ROW_BYTES}) AS bytes FROM wal`);
  return row?.bytes ?? 0;
}

function largestRowBytes({ sql }: Pick<TestStore, "sql">): number {
  const [row] = sql.all<{ bytes: number }>(`SELECT MAX(${ROW_BYTES}) AS bytes FROM wal`);
  return row?.bytes ?? 0;
}

/** Storage whose writes wait until `open` is called. */
function closed(storage: TableStorage) {
  let open = () => {};
  const isOpen = new Promise<void>((resolve) => {
    open = resolve;
  });
  const slow: TableStorage = {
    ...storage,
    async write(table, bytes) {
      await isOpen;
      await storage.write(table, bytes);
    },
  };
  return { slow, open: () => open() };
}

describe("the log", () => {
  it("stays short when the same key is written again and again", async ({ expect }) => {
    const store = new TestStore({ sql: nodeSql() });
    for (let round = 0; round < 100; round += 1) await store.put("hot", `${round} ${LARGE}`);
    expect(logBytes(store)).toBeLessThan(12 * MIB);
    expect(await store.restarted().get("hot")).toBe(`99 ${LARGE}`);
  });

  it("includes the stored result of each write in its size, also after a restart", async ({
    expect,
  }) => {
    const store = new TestStore({ sql: nodeSql() });
    for (let round = 0; round < 50; round += 1) await store.put("hot", "1");
    expect(store.lsm.internals.state.logBytes).toBe(logBytes(store));
    expect(store.restarted().lsm.internals.state.logBytes).toBe(logBytes(store));
  });

  it("stays short when no table can be written", async ({ expect }) => {
    const sql = nodeSql();
    const tables = sqliteTables(sql);
    const write = () => Promise.reject(new Error("no table can be written"));
    const settings = { ...DEFAULT_SIZES, logBytes: 10_000 };
    const store = new TestStore({ sql, settings, storage: { ...tables, write } });
    const kinds = new Set<string>();
    for (let round = 0; round < 200; round += 1) {
      kinds.add((await store.put("hot", `${round} ${"x".repeat(4_000)}`)).kind);
    }
    expect([...kinds]).toEqual(["written", "stalled"]);
    expect(logBytes(store)).toBeLessThan(50_000);
    const next = store.restarted({ storage: tables });
    expect((await next.put("hot", "1")).kind).toBe("written");
  });

  it("is read in small parts after a restart", async ({ expect }) => {
    const sql = nodeSql();
    const store = new TestStore({ sql });
    for (let row = 0; row < 50; row += 1) await store.put(`${row}`, fullRow("1"));
    let rowsMost = 0;
    const next = store.restarted({
      sql: {
        ...sql,
        all<Row>(query: string, ...bindings: readonly SqlValue[]) {
          const rows = sql.all<Row>(query, ...bindings);
          if (query.includes("bytes")) rowsMost = Math.max(rowsMost, rows.length);
          return rows;
        },
      },
    });
    expect(rowsMost).toBeLessThan(20);
    expect([await next.get("0"), await next.get("49")]).toEqual([fullRow("1"), fullRow("1")]);
  });

  it("has rows that fit into SQLite, also with very small entries", async ({ expect }) => {
    const store = new TestStore({ sql: nodeSql(), clock: () => 0 });
    const batch = (number: number) => ({
      operations: Array.from({ length: 1_000 }, (_, at) => ({
        key: `${number}-${at}`,
        content: { type: "application/octet-stream", value: new Uint8Array() },
      })),
      op: { id: `${number}`, body: "", nonce: "" },
      expiresAtMs: 5_000,
    });
    const numbers = Array.from({ length: 24 }, (_, at) => at);
    const written = await Promise.all(numbers.map((number) => store.lsm.writeBatch(batch(number))));
    expect(written.every(({ kind }) => kind === "written")).toBe(true);
    expect(largestRowBytes(store)).toBeLessThan(2_000_000 - MIB);
  });

  it("has rows that fit into SQLite, also with the longest keys", async ({ expect }) => {
    const store = new TestStore({ sql: nodeSql() });
    const batch = (id: string, keys: readonly string[], valueBytes: number) => {
      const content = { type: "application/octet-stream", value: new Uint8Array(valueBytes) };
      const operations = keys.map((key) => ({ key, content }));
      const op = { id, body: "", nonce: "" };
      return store.lsm.writeBatch({ operations, op, expiresAtMs: Date.now() + 5_000 });
    };
    const small = Array.from({ length: 8 }, (_, at) => batch(`${at}`, ["a"], 120_000));
    // The most bytes that fit into a 1 MiB request with base64 values.
    const keys = Array.from({ length: 1_000 }, (_, at) => `${at}`.padStart(512));
    const written = await Promise.all([...small, batch("large", keys, 380)]);
    expect(written.every(({ kind }) => kind === "written")).toBe(true);
    expect(largestRowBytes(store)).toBeLessThan(2_000_000);
  });

  it("does not retain the results of writes that can no longer be retried", async ({ expect }) => {
    let nowMs = 1_000_000;
    const store = new TestStore({ sql: nodeSql(), clock: () => nowMs });
    for (let count = 0; count < 200; count += 1) {
      nowMs += 5_000;
      const rejected = await store.write({ key: "a", text: "1", condition: { kind: "exists" } });
      expect(rejected.kind).toBe("refused");
    }
    const [row] = store.sql.all<{ rows: number }>("SELECT COUNT(*) AS rows FROM ops");
    expect(row?.rows).toBeLessThan(20);
  });
});

describe("a store that rejects writes", () => {
  it("accepts them again after a crash with a log that is larger than a memtable", async ({
    expect,
  }) => {
    const sql = nodeSql();
    const { slow } = closed(sqliteTables(sql));
    const store = new TestStore({ sql, storage: slow });
    const keys = Array.from({ length: 30 }, (_, at) => `key-${at}`);
    await Promise.all(keys.map((key) => store.put(key, LARGE)));
    let calls = 0;
    const onWork = () => {
      calls += 1;
    };
    const next = store.restarted({ storage: sqliteTables(sql), onWork });
    expect(calls).toBe(1);
    await next.runUntilIdle();
    expect(await next.put("after", "1")).toMatchObject({ kind: "written" });
  });

  it("sets the alarm again, because the previous alarm may have been lost", async ({ expect }) => {
    let nowMs = 1_000_000;
    let calls = 0;
    const onWork = () => {
      calls += 1;
    };
    const first = new TestStore({ sql: nodeSql(), clock: () => nowMs, onWork });
    for (let table = 0; table < 20; table += 1) {
      expect(await first.put(`${table}`, "1")).toMatchObject({ kind: "written" });
      await first.lsm.flush();
    }
    const write = () => Promise.reject(new Error("no table can be written"));
    // Otherwise the writes would do the compaction themselves.
    const storage: TableStorage = { ...first.storage, write };
    const store = first.restarted({ storage });
    nowMs += 60_000;
    calls = 0;
    const turnedAway = [await store.put("a", "1"), await store.put("b", "1")];
    expect(turnedAway.map(({ kind }) => kind)).toEqual(["stalled", "stalled"]);
    expect(calls).toBe(1);
    storage.write = first.storage.write;
    await store.runUntilIdle();
    expect(await store.put("a", "1")).toMatchObject({ kind: "written" });
  });

  it("because it is full still accepts deletes, which free space", async ({ expect }) => {
    const settings = { ...DEFAULT_SIZES, storeBytes: MIB };
    const store = new TestStore({ sql: nodeSql(), settings });
    const keys = Array.from({ length: 5 }, (_, at) => `key-${at}`);
    for (const key of keys) expect((await store.put(key, LARGE)).kind).toBe("written");
    await store.lsm.flush();
    expect(await store.put("more", "1")).toEqual({ kind: "full" });
    for (const key of keys) expect((await store.put(key, null)).kind).toBe("deleted");
    expect((await store.put("more", "1")).kind).toBe("stalled");
    await store.runUntilIdle();
    expect((await store.put("more", "1")).kind).toBe("written");
  });
});

describe("read amplification", () => {
  it("counts only the blocks of reads, not those of lists and compactions", async ({ expect }) => {
    const store = new TestStore({ sql: nodeSql() });
    for (const key of ["a", "b", "c"]) {
      await store.put(key, "1");
      await store.lsm.flush();
    }
    store.lsm.compactAll({ dropsDamage: false });
    await store.runUntilIdle();
    await store.list("", null, 10);
    await store.get("b");
    await store.get("c");
    expect(collectStats(store.lsm, { hits: 0, misses: 0 }).readAmplification).toBe(1);
  });
});

describe("a list", () => {
  it("omits keys that were deleted during a flush", async ({ expect }) => {
    const sql = nodeSql();
    const { slow, open } = closed(sqliteTables(sql));
    const store = new TestStore({ sql, storage: slow });
    const keys = Array.from({ length: 30 }, (_, at) => `key-${10 + at}`);
    for (const key of keys) await store.put(key, "1");
    const flushed = store.lsm.flush();
    while (store.lsm.internals.state.frozen === null) await Promise.resolve();
    for (const key of keys.slice(0, 20)) await store.put(key, null);
    const found = await store.list("", null, 5);
    open();
    await flushed;
    expect(found.map(([key]) => key)).toEqual(keys.slice(20, 25));
  });

  it("retains only the memory of its own entries", async ({ expect }) => {
    const store = new TestStore({ sql: nodeSql() });
    for (let key = 0; key < 100; key += 1) await store.put(`${key}`, "x".repeat(5_000));
    await store.lsm.flush();
    const range = { from: "", end: null, entriesMax: 100, bytesMax: MIB };
    const { entries } = await store.lsm.scan(range);
    expect(entries.length).toBe(100);
    for (const { content } of entries) expect(content?.value.buffer.byteLength).toBe(5_000);
  });

  it("is shorter while memory is scarce, and releases its own memory", async ({ expect }) => {
    const store = new TestStore({ sql: nodeSql() });
    for (let key = 10; key < 20; key += 1) await store.put(`${key}`, "x".repeat(100_000));
    const { account } = store.lsm.internals;
    const scan = async () => {
      const range = { from: "", end: null, entriesMax: 100, bytesMax: 10 * MIB };
      const before = account.bytes;
      const { entries, after } = await store.lsm.scan(range);
      expect(account.bytes).toBe(before);
      return [entries.length, after];
    };
    expect(await scan()).toEqual([10, null]);
    account.add(0.9 * STORES_MEMORY_BYTES_MAX);
    expect(await scan()).toEqual([2, "11"]);
  });

  it("fits into a response, even if JSON escaping lengthens its keys", async ({ expect }) => {
    const store = new TestStore({ sql: nodeSql() });
    for (let key = 0; key < 100; key += 1) await store.put(`${key}`.padEnd(512, "\n"), "1");
    const bytesMax = 60_000;
    const { entries } = await store.lsm.scan({ from: "", end: null, entriesMax: 100, bytesMax });
    expect(JSON.stringify(entries.map(({ key }) => key)).length).toBeLessThan(bytesMax);
  });

  it("ends a page early after many deleted keys, and continues there", async ({ expect }) => {
    const { lsm } = new TestStore({ sql: nodeSql() });
    const operations = Array.from({ length: 12_000 }, (_, at) => ({
      key: `${100_000 + at}`,
      content: null,
    }));
    const expiresAtMs = Date.now() + 5_000;
    const op = { id: "1", body: "", nonce: "" };
    await lsm.writeBatch({ operations, op, expiresAtMs });
    const range = { end: null, entriesMax: 10, bytesMax: MIB };
    const first = await lsm.scan({ ...range, from: "" });
    expect(first).toEqual({ entries: [], after: "109999" });
    const rest = await lsm.scan({ ...range, from: `${first.after}\0` });
    expect(rest).toEqual({ entries: [], after: null });
  });
});
