import { describe, it } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import { sqliteTables } from "./sqlite-tables.ts";

describe("a table in SQLite", () => {
  it("is billed as one row per 64 KiB, with no index", async ({ expect }) => {
    const sql = nodeSql();
    await sqliteTables(sql).write("a", new Uint8Array(3 * 65_536));
    expect(sql.all("SELECT total_changes() AS rows")).toEqual([{ rows: 3 }]);
    expect(sql.all("SELECT name FROM sqlite_master WHERE type = 'index'")).toEqual([]);
  });

  it("is unharmed by another table whose ID has the same hash", async ({ expect }) => {
    const sql = nodeSql();
    const tables = sqliteTables(sql);
    await tables.write("second", Uint8Array.of(1));
    sql.run("UPDATE table_chunks SET table_id = 'first'");
    await expect(tables.write("second", Uint8Array.of(2))).rejects.toThrow("UNIQUE");
    expect(await tables.read("second", 0, 1)).toEqual(new Uint8Array());
    await tables.remove(["second"]);
    expect(await tables.list()).toEqual(["first"]);
  });
});
