/**
 * @module
 * The SQLite operations that the store needs. Statements between two awaits are committed together or not at all.
 * `atomically` also rolls back its statements if one of them fails.
 */
export type SqlValue = string | number | Uint8Array<ArrayBuffer>;

export interface Sql {
  run(statement: string, ...bindings: readonly SqlValue[]): void;
  all<Row>(query: string, ...bindings: readonly SqlValue[]): Row[];
  atomically(work: () => void): void;
  /** The size of the database, without its free pages. */
  sizeBytes(): number;
}
