import { describe, it } from "vitest";
import { memorySql } from "../../local/testing/stores/memory-sql.ts";
import { readRows, type Sql } from "../sql.ts";
import { DirectoryRows } from "./rows.ts";

const wake = (sql: Sql) => new DirectoryRows(sql, ({ id }) => ({ primary: id, replicas: [] }));

/** A directory with two shards and two slots, in the tables of 0.3.0 and earlier. */
function earlierDirectory(): Sql {
  const sql = memorySql();
  sql.exec(`
    CREATE TABLE epochs (one INTEGER PRIMARY KEY CHECK (one = 1), last INTEGER NOT NULL, map INTEGER NOT NULL);
    CREATE TABLE shards (
      id TEXT PRIMARY KEY, position INTEGER NOT NULL, incarnation INTEGER NOT NULL, promoted TEXT NOT NULL,
      isDown INTEGER NOT NULL
    );
    CREATE TABLE slots (slot INTEGER PRIMARY KEY, shard TEXT NOT NULL, since INTEGER NOT NULL);
    INSERT INTO epochs VALUES (1, 4, 4);
    INSERT INTO shards VALUES ('a', 0, 1, '', 0), ('b', 1, 2, '', 0);
    INSERT INTO slots VALUES (0, 'a', 3), (1, 'b', 3);
  `);
  return sql;
}

describe("the snapshot of the slots' owners", () => {
  it("is built from the tables of an earlier version", ({ expect }) => {
    const sql = earlierDirectory();
    const map = wake(sql).map();
    expect(map).toMatchObject({ epoch: 4, owners: [0, 1], since: [3, 3] });
    expect(readRows(sql, "SELECT map FROM snapshot")).toEqual([{ map: 4 }]);
    expect(wake(sql).map()).toEqual(map);
  });

  it("is ignored after a version that does not know it has moved a slot", ({ expect }) => {
    const sql = earlierDirectory();
    wake(sql).map();
    sql.exec(`
      UPDATE epochs SET last = last + 1;
      INSERT OR REPLACE INTO slots VALUES (0, 'b', 5);
      UPDATE epochs SET last = last + 1, map = last + 1;
    `);
    expect(readRows(sql, "SELECT map FROM snapshot")).toEqual([{ map: 4 }]);
    expect(wake(sql).map()).toMatchObject({ epoch: 6, owners: [1, 1], since: [5, 3] });
  });
});
