import { describe, it } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import { Corrupt } from "../corruption.ts";
import { r2Tables } from "../storage/r2-tables.ts";
import { sqliteTables } from "../storage/sqlite-tables.ts";
import { damage, fullRow } from "./filled-store.ts";
import { TestStore } from "./store.ts";

const MIB = 1_024 * 1_024;
const textOf = (bytes: Uint8Array | undefined) => new TextDecoder().decode(bytes);

async function read(store: TestStore, keys: readonly string[]) {
  const found = await store.lsm.getMany(keys, MIB);
  return found.map((one) => (one === null ? null : textOf(one.entry.content?.value)));
}

describe("several keys", () => {
  it("are read from one snapshot, despite concurrent writes and a flush", async ({ expect }) => {
    const sql = nodeSql();
    const storage = sqliteTables(sql);
    let during = async () => {};
    const slow = {
      ...storage,
      async read(table: string, at: number, sizeBytes: number) {
        const once = during;
        during = async () => {};
        await once();
        return await storage.read(table, at, sizeBytes);
      },
    };
    const first = new TestStore({ sql, storage: slow });
    const keys = Array.from({ length: 30 }, (_, at) => `key-${at}`);
    const putAll = async (store: TestStore, text: string) => {
      for (const key of keys) await store.put(key, text);
    };
    await putAll(first, "old");
    await first.lsm.flush();
    for (const key of keys.slice(0, 10)) await first.put(key, "newer");
    // The restarted store has empty caches, so it must read the table.
    const store = first.restarted();
    during = async () => {
      await putAll(store, "too new");
      await store.lsm.flush();
      store.lsm.compactAll({ dropsDamage: false });
      await store.runUntilIdle();
      await putAll(store, "latest");
    };
    const expected = [...Array(10).fill("newer"), ...Array(20).fill("old")];
    expect(await read(store, keys)).toEqual(expected);
    expect(await read(store, keys)).toEqual(Array(30).fill("latest"));
  });

  it("retain only the memory of their own values, and release it", async ({ expect }) => {
    const store = new TestStore({ sql: nodeSql() });
    for (const key of ["a", "b", "c"]) await store.put(key, key.repeat(400_000));
    await store.lsm.flush();
    await store.get("a");
    const { account } = store.lsm.internals;
    const before = account.bytes;
    const found = await store.lsm.getMany(["a", "b", "c", "d"], MIB);
    expect(found.map((one) => one?.isCut)).toEqual([false, false, true, undefined]);
    const sizes = found.map((one) => one?.entry.content?.value.buffer.byteLength);
    expect(sizes).toEqual([400_000, 400_000, 0, undefined]);
    const cached = store.lsm.internals.state.reader.counts.blocks.bytes;
    expect(account.bytes - before).toBeLessThan(cached);
  });

  it("fail together if one of them is damaged", async ({ expect }) => {
    const first = new TestStore({ sql: nodeSql() });
    await first.put("a", fullRow("1"));
    await first.put("b", "1");
    damage(first.sql, "wal", "bytes", 0);
    const store = first.restarted();
    expect(await read(store, ["b"])).toEqual(["1"]);
    await expect(read(store, ["a", "b"])).rejects.toThrow(Corrupt);
  });
});

describe("while R2 fails", () => {
  it("only calls that need an uncached block fail, and no key counts as missing", async ({
    expect,
  }) => {
    const sql = nodeSql();
    const tables = sqliteTables(sql);
    const outage = new Error("get: We encountered an internal error. (10001)");
    const failing = r2Tables(Object({ get: () => Promise.reject(outage) }), "");
    let source = tables;
    const storage: typeof tables = { ...tables, read: (...part) => source.read(...part) };
    const first = new TestStore({ sql, storage });
    const long = "x".repeat(100_000);
    for (const key of ["cached", "uncached"]) await first.put(key, long);
    await first.lsm.flush();
    const store = first.restarted();
    await store.get("cached");
    source = failing;
    expect((await store.put("written", "1")).kind).toBe("written");
    expect(await read(store, ["cached", "written"])).toEqual([long, "1"]);
    await expect(store.get("uncached")).rejects.toBe(outage);
    await expect(read(store, ["cached", "uncached"])).rejects.toBe(outage);
    await expect(store.list("", null, 10)).rejects.toBe(outage);
    source = tables;
    expect(await store.get("uncached")).toBe(long);
  });
});
