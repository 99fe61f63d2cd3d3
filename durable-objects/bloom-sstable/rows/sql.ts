/**
 * @module
 * The SQLite functions that the store needs. Statements between two awaits are saved together or not at all.
 * `atomically` also undoes its statements when one of them fails.
 */
export type SqlValue = string | number | Uint8Array<ArrayBuffer>;

export interface Sql {
  run(statement: string, ...bindings: readonly SqlValue[]): void;
  all<Row>(query: string, ...bindings: readonly SqlValue[]): Row[];
  atomically(work: () => void): void;
  /** The size of the database, without its free pages. */
  sizeBytes(): number;
}
