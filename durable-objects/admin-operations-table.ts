/**
 * @module
 * Stores the long-running operations that operators start, such as a node join, as JSON rows in the `operations` table.
 */
import { readRows, type Sql } from "./sql.ts";

/** Number of operations to retain. Older operations are deleted. */
const OPERATIONS_MAX = 100;

interface StoredOperation {
  readonly id: string;
  readonly state: "running" | "done" | "failed";
}

/** Column names are configurable because the deployed Durable Objects use different names. */
export interface OperationColumns {
  /** The column that holds each operation's sequence number. */
  readonly order: string;
  readonly json: string;
}

export class OperationTable<Operation extends StoredOperation> {
  readonly #sql: Sql;
  readonly #columns: OperationColumns;

  constructor(sql: Sql, columns: OperationColumns) {
    this.#sql = sql;
    this.#columns = columns;
    const { order, json } = columns;
    sql.exec(
      `CREATE TABLE IF NOT EXISTS operations (${order} INTEGER PRIMARY KEY, id TEXT NOT NULL UNIQUE, ${json} TEXT NOT NULL)`,
    );
  }

  find(id: string): Operation | null {
    return this.#read("WHERE id = ?", id)[0] ?? null;
  }

  /** Returns the most recently started operation. */
  last(): Operation | null {
    return this.#read(`ORDER BY ${this.#columns.order} DESC LIMIT 1`)[0] ?? null;
  }

  /** Returns the running operations, oldest first. */
  running(): readonly Operation[] {
    return this.#read(`ORDER BY ${this.#columns.order}`).filter(({ state }) => state === "running");
  }

  /** Inserts the operation, or updates the row with the same ID. */
  save(operation: Operation): void {
    const { order, json } = this.#columns;
    this.#sql.exec(
      `INSERT INTO operations (id, ${json}) VALUES (?, ?) ON CONFLICT (id) DO UPDATE SET ${json} = excluded.${json}`,
      operation.id,
      JSON.stringify(operation),
    );
    this.#sql.exec(
      `DELETE FROM operations WHERE ${order} <= (SELECT MAX(${order}) FROM operations) - ?`,
      OPERATIONS_MAX,
    );
  }

  #read(clause: string, ...bindings: readonly string[]): readonly Operation[] {
    const query = `SELECT ${this.#columns.json} AS json FROM operations ${clause}`;
    const rows = readRows<{ json: string }>(this.#sql, query, ...bindings);
    return rows.map(({ json }) => JSON.parse(json) as Operation);
  }
}
