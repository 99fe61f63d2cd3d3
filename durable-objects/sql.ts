type SqlValue = string | number | null;

/** The subset of a Durable Object's `storage.sql` that this code uses. */
export interface Sql {
  exec(query: string, ...bindings: readonly SqlValue[]): { toArray(): unknown[] };
}

/** Runs a query and returns its rows. The caller must ensure that the columns match `Row`. */
export function readRows<Row>(sql: Sql, query: string, ...bindings: readonly SqlValue[]): Row[] {
  return sql.exec(query, ...bindings).toArray() as Row[];
}
