/**
 * @module
 * The interface of a table storage backend. A table is written once, as a whole. IDs are never reused.
 */
export interface TableStorage {
  write(table: string, bytes: Uint8Array<ArrayBuffer>): Promise<void>;
  /**
   * Returns fewer bytes if the table ends earlier, and none if it does not exist. The result is never a view of a
   * larger buffer, so a cache may keep it.
   *
   * @param bypassCache bypasses any cache
   */
  read(
    table: string,
    offset: number,
    sizeBytes: number,
    bypassCache?: boolean,
  ): Promise<Uint8Array<ArrayBuffer>>;
  remove(tables: readonly string[]): Promise<void>;
  /** The ids of all stored tables. */
  list(): Promise<readonly string[]>;
  /** The ids of the tables in a previous backend. It may still include tables that have been removed since. */
  unmigrated?(): Promise<ReadonlySet<string>>;
}
