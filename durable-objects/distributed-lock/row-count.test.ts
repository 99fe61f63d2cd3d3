import { describe, it } from "vitest";
import { memorySql } from "../../local/testing/stores/memory-sql.ts";
import { seededRandom } from "../../shared/kernel/seeded-random.ts";
import { readRows, type Sql } from "../sql.ts";
import { RowCount } from "./row-count.ts";

const ROWS_MAX = 300;

it("a table is full exactly at its limit, whenever the object restarts", ({ expect }) => {
  const random = seededRandom(1);
  const sql = memorySql();
  sql.exec("CREATE TABLE leases (id INTEGER PRIMARY KEY)");
  let count = new RowCount(sql, "leases", ROWS_MAX);
  let rows = 0;
  let timesFull = 0;
  for (let step = 0; step < 5_000; step += 1) {
    if (random() < 0.1) count = new RowCount(sql, "leases", ROWS_MAX);
    expect(count.isFull()).toBe(rows === ROWS_MAX);
    if (rows === ROWS_MAX) {
      timesFull += 1;
      const query = "DELETE FROM leases WHERE id IN (SELECT id FROM leases LIMIT ?) RETURNING 1";
      rows -= count.delete(() => readRows(sql, query, Math.ceil(random() * ROWS_MAX))).length;
    } else {
      count.add();
      sql.exec("INSERT INTO leases VALUES (NULL)");
      rows += 1;
    }
  }
  expect(timesFull).toBeGreaterThan(10);
});

describe("with rows that an earlier version wrote", () => {
  function earlierTable(rows: number): Sql {
    const sql = memorySql();
    sql.exec("CREATE TABLE leases (id INTEGER PRIMARY KEY)");
    insertRows(sql, rows);
    return sql;
  }

  function insertRows(sql: Sql, rows: number): void {
    for (let row = 0; row < rows; row += 1) sql.exec("INSERT INTO leases VALUES (NULL)");
  }

  /** Wakes, and returns how many rows fit. */
  function fill(sql: Sql, rowsMax = ROWS_MAX): number {
    const count = new RowCount(sql, "leases", ROWS_MAX);
    let added = 0;
    for (; added < rowsMax && !count.isFull(); added += 1) {
      count.add();
      insertRows(sql, 1);
    }
    return added;
  }

  it("a table without a bound is counted", ({ expect }) => {
    expect(fill(earlierTable(ROWS_MAX - 10))).toBe(10);
  });

  it("rows that were deleted during a rollback leave room", ({ expect }) => {
    const sql = earlierTable(ROWS_MAX);
    expect(fill(sql)).toBe(0);
    sql.exec("DELETE FROM leases WHERE id <= 10");
    expect(fill(sql)).toBe(10);
  });

  it("rows that were added during a rollback are counted once the bound reaches the limit", ({
    expect,
  }) => {
    const sql = earlierTable(100);
    fill(sql, 1);
    insertRows(sql, 150);
    expect(fill(sql)).toBe(ROWS_MAX - 101);
    sql.exec("DELETE FROM leases WHERE id <= 150");
    expect(fill(sql)).toBe(0);
  });
});
