/**
 * The sizes of memtables, tables and levels. Replies do not depend on them. Tests use small sizes, so that a few writes
 * reach every level.
 */
export interface Shape {
  /** A memtable of this size is flushed. */
  readonly memtableBytes: number;
  /** A memtable is also flushed when its writes need so much of the log. They may all have replaced each other. */
  readonly logBytes: number;
  readonly blockBytes: number;
  readonly tableBytes: number;
  /** Level 0 is compacted when it has so many tables. */
  readonly flushedMax: number;
  readonly level1Bytes: number;
  /** How many times larger each level is than the previous one. */
  readonly growth: number;
  /** When all tables together have this size, the store takes only deletions. */
  readonly storeBytes: number;
  /** The store also takes only deletions when its database has less free space than this, which they and compactions need. */
  readonly reserveBytes: number;
  /**
   * A page of a list ends after so many deleted or expired keys, even if it is empty, so that one page never reads too much.
   * Then they are removed for good in the background.
   */
  readonly goneMax: number;
}

const MIB = 1_024 * 1_024;

export const SHAPE: Shape = {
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

/** In R2 the size of a store is limited by the list of its tables, which is kept in memory. Only the log needs a reserve. */
export const SHAPE_IN_R2: Shape = { ...SHAPE, storeBytes: 65_536 * MIB, reserveBytes: 4 * MIB };
