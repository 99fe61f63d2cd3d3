import { describe, it } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import type { Sql } from "../rows/sql.ts";
import { sqliteTables } from "../storage/sqlite-tables.ts";
import type { TableStorage } from "../storage/table-storage.ts";
import { createFilledStore, readResult } from "./filled-store.ts";
import { TestStore } from "./store.ts";

/** Columns whose value is also inside the row, or in a second row. */
const COLUMNS = [
  ["wal", "last_sequence"],
  ["wal", "last_again"],
  ["manifest", "level"],
] as const;

const BITS = [0, 1, 2, 3, 20];

/** Returns nothing when another row already has the damaged number. */
function flip(sql: Sql, [table, column]: readonly [string, string], row: number, bit: number) {
  const flipped = `(${column} | ?1) - (${column} & ?1)`;
  const place = `(SELECT rowid FROM ${table} ORDER BY rowid LIMIT 1 OFFSET ?2)`;
  sql.run(
    `UPDATE OR IGNORE ${table} SET ${column} = ${flipped} WHERE rowid = ${place}`,
    2 ** bit,
    row,
  );
}

describe("a flipped bit", () => {
  it.for(COLUMNS)(
    "in %s.%s never returns wrong data or reuses a version",
    async (column, { expect }) => {
      for (const row of [0, 1, 2]) {
        for (const bit of BITS) {
          const place = `row ${row}, bit ${bit}`;
          const { store, model } = await createFilledStore(nodeSql());
          const { sequence } = store.lsm.internals.state;
          flip(store.sql, column, row, bit);
          const next = store.restarted();
          expect(next.lsm.internals.state.sequence, place).toBe(sequence);
          for (const [key, value] of model) expect(await readResult(next, key), place).toBe(value);
          expect((await next.verify()).corrupt, place).toEqual([]);
        }
      }
    },
  );
});

describe("a row whose number is too large for JavaScript", () => {
  it.for([
    ["wal", "last_sequence"],
    ["ops", "place"],
  ] as const)("does not close the store (%s.%s)", async (column, { expect }) => {
    const { store, model } = await createFilledStore(nodeSql());
    flip(store.sql, column, 0, 60);
    const next = store.restarted();
    for (const [key, value] of model) expect(await readResult(next, key)).toBe(value);
  });
});

describe("a log row that has the number of another row", () => {
  it.for([
    [7, 2],
    [8, 10],
    [9, 1],
    [9, 10],
  ] as const)("is reported, and writes continue (%i -> %i)", async ([from, to], { expect }) => {
    const { store, model } = await createFilledStore(nodeSql());
    store.sql.run("UPDATE wal SET last_sequence = ? WHERE last_sequence = ?", to, from);
    const { corrupt } = await store.verify();
    expect(corrupt).toEqual([expect.objectContaining({ table: "wal", block: to })]);
    expect(await store.put("new", "2")).toMatchObject({ version: "10" });
    model.set("new", "2");
    await store.lsm.flush();
    expect(store.sql.all("SELECT * FROM wal")).toEqual([]);
    const next = store.restarted();
    for (const [key, value] of model) expect(await readResult(next, key)).toBe(value);
  });

  it("is not deleted by a flush of other rows", async ({ expect }) => {
    const sql = nodeSql();
    const tables = sqliteTables(sql);
    const storage: TableStorage = {
      ...tables,
      async write(table, bytes) {
        await tables.write(table, bytes);
        await store.put("late", "1");
        sql.run("UPDATE wal SET last_sequence = 0 WHERE last_sequence = 2");
      },
    };
    const store = new TestStore({ sql, storage });
    await store.put("a", "1");
    await store.lsm.flush();
    expect(await store.restarted().get("late")).toBe("1");
  });
});
