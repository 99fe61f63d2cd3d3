import { describe, it } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import { LOG_TAIL_BYTES } from "../rows/log-tail.ts";
import { sizeOfLogRow } from "../rows/wal-row.ts";
import { sqliteTables } from "../storage/sqlite-tables.ts";
import type { TableStorage } from "../storage/table-storage.ts";
import { damage, readResult } from "./filled-store.ts";
import { TestStore } from "./store.ts";

const rowSizes = (store: TestStore) => Array.from(store.lsm.internals.rows.log(), sizeOfLogRow);
const readAll = (store: TestStore) =>
  Promise.all(["a", "b", "c"].map((key) => readResult(store, key)));

async function withExtendedRow(sql = nodeSql()): Promise<TestStore> {
  const store = new TestStore({ sql });
  await store.put("a", "1");
  await store.put("b", "2");
  return store;
}

describe("the newest row of the log", () => {
  it("grows only up to its limit", async ({ expect }) => {
    const store = new TestStore({ sql: nodeSql() });
    for (let at = 0; at < 30; at += 1) await store.put(`key-${at}`, "x".repeat(250));
    const sizes = rowSizes(store);
    expect(sizes).toHaveLength(3);
    expect(Math.max(...sizes)).toBeLessThanOrEqual(LOG_TAIL_BYTES);
    expect(store.lsm.internals.state.logBytes).toBe(sizes.reduce((sum, size) => sum + size));
  });

  it("is not extended while it is being flushed", async ({ expect }) => {
    const sql = nodeSql();
    const tables = sqliteTables(sql);
    const storage: TableStorage = {
      ...tables,
      async write(table, bytes) {
        await store.put("c", "3");
        await tables.write(table, bytes);
      },
    };
    const store = (await withExtendedRow(sql)).restarted({ storage });
    await store.lsm.flush();
    expect(await readAll(store.restarted())).toEqual(["1", "2", "3"]);
  });

  it.for(["last_sequence", "last_again"])(
    "loses no write if its %s is damaged",
    async (column, { expect }) => {
      const store = await withExtendedRow();
      store.sql.run(`UPDATE wal SET ${column} = 3`);
      await store.put("c", "3");
      expect(await readAll(store.restarted())).toEqual(["1", "2", "3"]);
    },
  );

  it("loses all its keys to damage, but no later write", async ({ expect }) => {
    const first = await withExtendedRow();
    damage(first.sql, "wal", "bytes", 0);
    const store = first.restarted();
    await store.put("c", "3");
    expect((await store.verify()).corrupt).toMatchObject([{ table: "wal", block: 2 }]);
    expect(await readAll(store.restarted())).toEqual(["wal", "wal", "3"]);
  });

  it("does not retain a write whose fencing token could not be saved", async ({ expect }) => {
    const store = await withExtendedRow(
      nodeSql((statement) => {
        if (statement.includes("INTO fences")) throw new Error("disk error");
      }),
    );
    const condition = { kind: "none", fence: { lock: "lock", number: 1 } } as const;
    await expect(store.write({ key: "a", text: "9", condition })).rejects.toThrow("disk error");
    await store.put("c", "3");
    expect(rowSizes(store)).toHaveLength(1);
    expect(await readAll(store.restarted())).toEqual(["1", "2", "3"]);
  });
});
