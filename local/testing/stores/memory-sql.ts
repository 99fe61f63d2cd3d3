import { DatabaseSync, type StatementSync } from "node:sqlite";

type SqlValue = string | number | null;

/** The subset of a Durable Object's `storage.sql` that tests need. Its data outlives the object. */
export interface MemorySql {
  exec<Row>(query: string, ...bindings: readonly SqlValue[]): { toArray(): Row[] };
}

export function memorySql(): MemorySql {
  const database = new DatabaseSync(":memory:");
  const statements = new Map<string, StatementSync>();
  return {
    exec<Row>(query: string, ...bindings: readonly SqlValue[]) {
      if (query.trimEnd().endsWith(";")) {
        database.exec(query);
        return { toArray: () => [] };
      }
      const statement = statements.get(query) ?? database.prepare(query);
      statements.set(query, statement);
      const rows = statement.all(...bindings) as Row[];
      return { toArray: () => rows };
    },
  };
}
