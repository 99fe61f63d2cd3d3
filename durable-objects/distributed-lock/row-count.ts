/**
 * @module
 * Tells whether a table has reached its limit, without counting its rows each time the object wakes.
 *
 * An upper bound on the count is stored, and the rows are counted only when that bound reaches the limit. The bound is
 * raised in steps that double while the object stays in memory, so a busy object rarely writes it. If a stored bound
 * is too low, the table can exceed its limit until the next count.
 */
import { readRows, type Sql } from "../sql.ts";

/** Up to this size, a table has no stored bound. The Free plan allows 50 rows read for each row written. */
const SMALL_TABLE_ROWS = 50;
const STEP_ROWS_MAX = 1_000;

type Table = "leases" | "requests" | "resources";

export class RowCount {
  readonly #sql: Sql;
  readonly #table: Table;
  readonly #rowsMax: number;
  /** The table has at most this many rows. Null until it is needed. */
  #rows: number | null = null;
  #isExact = false;
  #storedBound = SMALL_TABLE_ROWS;
  #addedRows = 0;

  constructor(sql: Sql, table: Table, rowsMax: number) {
    this.#sql = sql;
    this.#table = table;
    this.#rowsMax = rowsMax;
    sql.exec(
      "CREATE TABLE IF NOT EXISTS row_bounds (name TEXT PRIMARY KEY, bound INTEGER NOT NULL) WITHOUT ROWID",
    );
  }

  isFull(): boolean {
    if (this.#upperBound() >= this.#rowsMax && !this.#isExact) this.#count();
    return this.#upperBound() >= this.#rowsMax;
  }

  /** Call this before inserting a row. */
  add(): void {
    const rows = this.#upperBound() + 1;
    if (rows > this.#storedBound) this.#store(rows + Math.min(this.#addedRows, STEP_ROWS_MAX));
    this.#rows = rows;
    this.#addedRows += 1;
  }

  /** Calls `deleteRows`, which must return the rows that it has deleted from the table. */
  delete<Row>(deleteRows: () => Row[]): Row[] {
    const before = this.#upperBound();
    const deleted = deleteRows();
    this.#rows = before - deleted.length;
    // Otherwise the next wake would find the table full again, and count it.
    if (deleted.length > 0 && this.#storedBound >= this.#rowsMax) this.#store(this.#rows);
    return deleted;
  }

  #upperBound(): number {
    if (this.#rows !== null) return this.#rows;
    const query = "SELECT bound FROM row_bounds WHERE name = ?";
    const [stored] = readRows<{ bound: number }>(this.#sql, query, this.#table);
    if (stored === undefined) return this.#count();
    this.#storedBound = stored.bound;
    this.#rows = stored.bound;
    return stored.bound;
  }

  #count(): number {
    const query = `SELECT COUNT(*) AS count FROM ${this.#table}`;
    const rows = readRows<{ count: number }>(this.#sql, query)[0]?.count ?? 0;
    this.#store(rows);
    this.#rows = rows;
    this.#isExact = true;
    return rows;
  }

  #store(rows: number): void {
    const bound = Math.max(rows, SMALL_TABLE_ROWS);
    if (bound === this.#storedBound) return;
    if (bound === SMALL_TABLE_ROWS)
      this.#sql.exec("DELETE FROM row_bounds WHERE name = ?", this.#table);
    else this.#sql.exec("INSERT OR REPLACE INTO row_bounds VALUES (?, ?)", this.#table, bound);
    this.#storedBound = bound;
  }
}
