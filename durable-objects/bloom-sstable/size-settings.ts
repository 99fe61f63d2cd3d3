/**
 * The sizes of memtables, tables and levels. They do not affect the results of calls. Tests use small sizes, so that a
 * few writes reach every level.
 */
export interface SizeSettings {
  /** A memtable is flushed when it reaches this size. */
  readonly memtableBytes: number;
  /**
   * A memtable is also flushed when its log reaches this size. Repeated overwrites grow the log but not the memtable.
   */
  readonly logBytes: number;
  readonly blockBytes: number;
  readonly tableBytes: number;
  /** Level 0, which holds the flushed tables, is compacted when it has this many tables. */
  readonly flushedMax: number;
  readonly level1Bytes: number;
  /** How many times larger each level is than the previous one. */
  readonly growth: number;
  /** When the total size of the tables reaches this limit, the store accepts only deletes. */
  readonly storeBytes: number;
  /** If true, the tables take no space in the database. */
  readonly hasTablesInR2?: boolean;
  /**
   * The store also accepts only deletes when its database has less free space than this. The space is reserved for
   * deletes and compactions.
   */
  readonly reserveBytes: number;
  /**
   * A page of a listing ends after this many deleted or expired keys, even if it is empty, which bounds the work per
   * page. Those keys are then purged in the background.
   */
  readonly goneMax: number;
}

const MIB = 1_024 * 1_024;

export const DEFAULT_SIZES: SizeSettings = {
  memtableBytes: 2 * MIB,
  logBytes: 8 * MIB,
  blockBytes: 8_192,
  tableBytes: 2 * MIB,
  flushedMax: 4,
  level1Bytes: 16 * MIB,
  growth: 8,
  // A Durable Object holds 10 GB on the Paid plan. On the Free plan, the reserve is reached first.
  storeBytes: 8_192 * MIB,
  reserveBytes: 16 * MIB,
  goneMax: 10_000,
};

/** With R2, a store's size is limited by its list of tables, which is held in memory. Only the log needs a reserve. */
export const R2_SIZES: SizeSettings = {
  ...DEFAULT_SIZES,
  storeBytes: 65_536 * MIB,
  hasTablesInR2: true,
  reserveBytes: 4 * MIB,
};
