import type { Sql, SqlValue } from "./sql.ts";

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
