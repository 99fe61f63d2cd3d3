import { describe, it } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import { Corrupt } from "../corruption.ts";
import { parseChecksummedText } from "../rows/checksummed-text.ts";
import { dropDamagedRows } from "../rows/damaged-rows.ts";
import type { Sql } from "../rows/sql.ts";
import { DEFAULT_SIZES } from "../size-settings.ts";
import { ByteWriter } from "../table/byte-writer.ts";
import { crc32c, stripValidChecksum, withChecksum } from "../table/checksum.ts";
import {
  createFilledStore,
  damage,
  KEYS_BY_LOG_ROW,
  listCells,
  readResult,
} from "./filled-store.ts";
import { TestStore } from "./store.ts";

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** Opens the store as an operator does with `dropDamage`. */
function withoutDamage(store: TestStore): TestStore {
  dropDamagedRows(store.sql);
  return store.restarted();
}

describe("a damaged ID or level column in the manifest", () => {
  it("has no effect, because the row's checksummed text takes precedence", async ({ expect }) => {
    const { store, model } = await createFilledStore(nodeSql());
    const levels = store.lsm.internals.state.levels;
    damage(store.sql, "manifest", "table_id", 0);
    store.sql.run("UPDATE manifest SET level = 3");
    const next = store.restarted();
    expect(next.lsm.internals.state.levels).toEqual(levels);
    next.lsm.compactAll({ dropsDamage: false });
    await next.runUntilIdle();
    const last = next.restarted();
    expect(last.lsm.tables().length).toBe(1);
    for (const [key, value] of model) expect(await last.get(key)).toBe(value);
  });
});

describe("a table whose id column is damaged while the store runs", () => {
  it.for([
    ["moves", ["1"], "1"],
    ["is merged", ["1", null], null],
  ] as const)("%s, and the store opens again", async ([, values, last], { expect }) => {
    const store = new TestStore({ sql: nodeSql() });
    for (const value of values) {
      await store.put("a", value);
      await store.lsm.flush();
    }
    damage(store.sql, "manifest", "table_id", 0);
    store.lsm.compactAll({ dropsDamage: false });
    await store.runUntilIdle();
    const next = store.restarted();
    expect(next.lsm.tables()).toEqual(store.lsm.tables());
    expect(await next.get("a")).toBe(last);
  });
});

describe("a store that damage has closed", () => {
  it("reopens without the writes of a damaged log row", async ({ expect }) => {
    const { store } = await createFilledStore(nodeSql());
    damage(store.sql, "wal", "bytes", 1);
    damage(store.sql, "wal", "keys", 1);
    expect(() => store.restarted()).toThrow(Corrupt);
    const next = withoutDamage(store);
    const found = KEYS_BY_LOG_ROW.flat().map((key) => readResult(next, key));
    expect(await Promise.all(found)).toEqual(["1", "2", "1", "1"]);
    await next.put("after", "1");
    expect(await next.restarted().get("after")).toBe("1");
  });

  it("never reuses the versions of its damaged last writes", async ({ expect }) => {
    const { store } = await createFilledStore(nodeSql());
    for (const column of ["bytes", "keys"]) damage(store.sql, "wal", column, 2);
    const next = withoutDamage(store);
    expect(await next.put("new", "2")).toMatchObject({ version: "10" });
    expect(await next.restarted().get("new")).toBe("2");
  });

  it("reopens without the writes of a log row with a damaged number", async ({ expect }) => {
    const { store } = await createFilledStore(nodeSql());
    for (const column of ["bytes", "keys"]) damage(store.sql, "wal", column, 0);
    store.sql.run("UPDATE wal SET last_sequence = 20 WHERE last_sequence = 7");
    const found = KEYS_BY_LOG_ROW.flat().map((key) => readResult(withoutDamage(store), key));
    expect(await Promise.all(found)).toEqual([null, "1", null, "1"]);
  });

  it("reopens with the remaining rows if log rows are missing", async ({ expect }) => {
    const { store } = await createFilledStore(nodeSql());
    store.sql.run("DELETE FROM wal WHERE last_sequence = 8");
    expect(() => store.restarted()).toThrow(Corrupt);
    const next = withoutDamage(store);
    const found = KEYS_BY_LOG_ROW.flat().map((key) => readResult(next, key));
    expect(await Promise.all(found)).toEqual(["1", "2", "1", "1"]);
  });

  it("reopens without the table of a damaged manifest row", async ({ expect }) => {
    const { store } = await createFilledStore(nodeSql());
    const [newest] = store.lsm.tables();
    const cells = listCells(store.sql, "manifest", "meta");
    const cell = cells.find(({ bytes }) => decoder.decode(bytes).includes(newest?.id ?? "?"));
    cell?.write(cell.bytes.map((byte) => byte ^ 1));
    expect(() => store.restarted()).toThrow(Corrupt);
    const next = withoutDamage(store);
    const found = ["both", "old", "ü"].map((key) => readResult(next, key));
    expect(await Promise.all(found)).toEqual(["2", "1", "1"]);
  });

  it("reopens with all its data if its metadata is damaged", async ({ expect }) => {
    const { store, model } = await createFilledStore(nodeSql());
    damage(store.sql, "facts", "facts", 0);
    expect(() => store.restarted()).toThrow(Corrupt);
    const next = withoutDamage(store);
    for (const [key, value] of model) expect(await next.get(key)).toBe(value);
    await next.put("after", "1");
    await next.lsm.flush();
    next.lsm.compactAll({ dropsDamage: false });
    await next.runUntilIdle();
    const last = next.restarted();
    for (const [key, value] of model) expect(await last.get(key)).toBe(value);
    expect(await last.get("after")).toBe("1");
  });

  it("reopens in the middle of a compaction if its metadata is damaged", async ({ expect }) => {
    const settings = { ...DEFAULT_SIZES, blockBytes: 40, tableBytes: 120 };
    const { store, model } = await createFilledStore(nodeSql(), settings);
    await store.lsm.flush();
    store.lsm.compactAll({ dropsDamage: false });
    await store.lsm.work();
    expect(store.lsm.internals.rows.metadata.compaction?.outputs.length).toBeGreaterThan(0);
    damage(store.sql, "facts", "facts", 0);
    const next = withoutDamage(store);
    await next.lsm.removeOrphans();
    const kept = next.lsm.tables().map(({ id }) => id);
    expect((await next.storage.list()).toSorted()).toEqual(kept.toSorted());
    for (const [key, value] of model) expect(await next.get(key)).toBe(value);
  });

  it.for(["bytes", "keys"])(
    "keeps every row if a later version wrote a row's %s",
    async (column, { expect }) => {
      const { store } = await createFilledStore(nodeSql());
      const writer = new ByteWriter();
      writer.bytes(Uint8Array.of(99, 1, 1, 1));
      listCells(store.sql, "wal", column)[2]?.write(withChecksum(writer));
      if (column === "keys") damage(store.sql, "wal", "bytes", 2);
      for (const damaged of ["bytes", "keys"]) damage(store.sql, "wal", damaged, 0);
      const rows = () => store.sql.all("SELECT * FROM wal");
      const before = rows();
      expect(() => store.restarted()).toThrow(Corrupt);
      expect(() => dropDamagedRows(store.sql)).toThrow(Corrupt);
      expect(rows()).toEqual(before);
    },
  );
});

describe("a store of an earlier version", () => {
  /**
   * Each value has only one copy, the level is stored only in its column, and the log has no second copy of the keys.
   */
  function makeEarlier(sql: Sql): void {
    for (const { bytes, write } of listCells(sql, "wal", "bytes")) {
      const [, previousSequence = 0, , ...writes] = stripValidChecksum(bytes) ?? [];
      const writer = new ByteWriter();
      writer.bytes(Uint8Array.of(1, previousSequence, ...writes));
      write(withChecksum(writer));
    }
    for (const column of ["keys", "last_again"]) sql.run(`ALTER TABLE wal DROP COLUMN ${column}`);
    for (const [table, column] of [
      ["manifest", "meta"],
      ["facts", "facts"],
    ] as const) {
      for (const { bytes, write } of listCells(sql, table, column)) {
        const { level: _, ...value } =
          parseChecksummedText<{ level?: number }>(decoder.decode(bytes)) ?? {};
        const json = encoder.encode(JSON.stringify(value));
        const checksum = encoder.encode(crc32c(json).toString(16).padStart(8, "0"));
        write(Uint8Array.of(...checksum, ...json));
      }
    }
  }

  it("opens with all its data, and accepts writes", async ({ expect }) => {
    const { store, model } = await createFilledStore(nodeSql());
    store.lsm.compactAll({ dropsDamage: false });
    await store.runUntilIdle();
    makeEarlier(store.sql);
    const next = store.restarted();
    for (const [key, value] of model) expect(await next.get(key)).toBe(value);
    expect(next.lsm.internals.state.levels.map(({ length }) => length)).toEqual([0, 1]);
    expect((await next.verify()).corrupt).toEqual([]);
    await next.put("after", "1");
    const last = next.restarted();
    expect([await last.get("after"), await last.get("new")]).toEqual(["1", "1"]);
  });
});
