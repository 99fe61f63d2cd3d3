/**
 * @module
 * The SQLite operations that the store needs. Statements between two awaits are committed together or not at all.
 * `atomically` also rolls back its statements if one of them fails.
 */

/** The lowest possible SQLite rowid. */
const ROWID_MIN = "-9223372036854775808";

/**
 * Reads rows in pages, ordered by the integer column `place`, because they may not all fit into an isolate's memory.
 *
 * `place` is read as text. A damaged number may be too large for a JavaScript number, which would cause the same page
 * to be read forever.
 *
 * @param query reads the next page, and must end with `WHERE … > CAST(? AS INTEGER) ORDER BY … LIMIT ?`
 * @param start the rows up to this place are skipped
 */
export function* pagedRows<Row extends { readonly place: string }>(
  sql: Sql,
  query: string,
  pageSize: number,
  start: string = ROWID_MIN,
): Generator<Row> {
  for (let after: string | undefined = start; after !== undefined;) {
    const rows: readonly Row[] = sql.all(query, after, pageSize);
    yield* rows;
    after = rows.length < pageSize ? undefined : rows.at(-1)?.place;
  }
}

export type SqlValue = string | number | Uint8Array<ArrayBuffer>;

export interface Sql {
  run(statement: string, ...bindings: readonly SqlValue[]): void;
  all<Row>(query: string, ...bindings: readonly SqlValue[]): Row[];
  atomically(work: () => void): void;
  /** The size of the database, without its free pages. */
  sizeBytes(): number;
}

/** Uses a pragma, because a query of `sqlite_master` is billed a row for each table and index. */
export function hasTable(sql: Sql, table: string): boolean {
  return sql.all(`PRAGMA table_info(${table})`).length > 0;
}

/** Stands in for the database of a store that was never written, so that reading such a store does not create it. */
export const NO_DATABASE: Sql = {
  run() {},
  all: () => [],
  atomically: (work) => work(),
  sizeBytes: () => 0,
};

/** Adapts a Durable Object's SQLite database to `Sql`. */
export function objectSql(storage: DurableObjectStorage): Sql {
  const { sql } = storage;
  return {
    run(statement, ...bindings) {
      sql.exec(statement, ...bindings);
    },
    all<Row>(query: string, ...bindings: readonly SqlValue[]) {
      return sql.exec(query, ...bindings).toArray() as Row[];
    },
    atomically(work) {
      storage.transactionSync(work);
    },
    sizeBytes: () => sql.databaseSize,
  };
}
