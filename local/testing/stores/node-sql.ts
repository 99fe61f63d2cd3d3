import { DatabaseSync, type StatementSync } from "node:sqlite";

type SqlValue = string | number | Uint8Array<ArrayBuffer>;

/** The subset of SQLite that the sorted store's tables need. */
export interface NodeSql {
  run(statement: string, ...bindings: readonly SqlValue[]): void;
  all<Row>(query: string, ...bindings: readonly SqlValue[]): Row[];
  atomically(work: () => void): void;
  sizeBytes(): number;
}

/**
 * Creates an in-memory database that behaves like a Durable Object's storage. `beforeRun` can throw to simulate a crash
 * before a statement.
 */
export function nodeSql(beforeRun: (statement: string) => void = () => {}): NodeSql {
  const database = new DatabaseSync(":memory:");
  const statements = new Map<string, StatementSync>();
  const prepared = (text: string) => {
    const known = statements.get(text) ?? database.prepare(text);
    statements.set(text, known);
    return known;
  };
  return {
    run(statement, ...bindings) {
      beforeRun(statement);
      if (statement.trimEnd().endsWith(";")) database.exec(statement);
      else prepared(statement).run(...bindings);
    },
    all<Row>(query: string, ...bindings: readonly SqlValue[]) {
      if (query.includes("RETURNING")) beforeRun(query);
      return prepared(query).all(...bindings) as Row[];
    },
    atomically(work) {
      database.exec("BEGIN");
      try {
        work();
        database.exec("COMMIT");
      } catch (error) {
        // SQLite itself rolls back after some errors, such as a full database.
        if (database.isTransaction) database.exec("ROLLBACK");
        throw error;
      }
    },
    sizeBytes() {
      const pragma = (name: string) => Number(prepared(`PRAGMA ${name}`).get()?.[name]);
      return (pragma("page_count") - pragma("freelist_count")) * pragma("page_size");
    },
  };
}
