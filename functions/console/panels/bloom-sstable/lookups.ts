/** @module The keys that the demo looks up, and what the store's Bloom filters did with them. */
import { ORDER_COUNT, orderKey } from "./orders.ts";

export const LOOKUP_COUNT = 100;

/** From the older half of the orders, which has been flushed to tables. A key in the memtable needs no filter. */
export const PRESENT_KEYS = Array.from({ length: LOOKUP_COUNT }, (_, index) =>
  orderKey((index * ORDER_COUNT) / 2 / LOOKUP_COUNT),
);

/** Each sorts between two flushed orders, because a table whose key range excludes a key is skipped without its filter. */
export const MISSING_KEYS = PRESENT_KEYS.map((key) => `${key}-missing`);

type FilterCounters = Readonly<Record<"probes" | "negatives" | "falsePositives", number>>;

export interface TableReads {
  /** The filter said "maybe", and the table had the key. */
  readonly needed: number;
  /** The filter said "no", so the table was not read. */
  readonly saved: number;
  /** The filter said "maybe", but the table lacked the key: a false positive. */
  readonly wasted: number;
}

/** @throws Error if the counters were reset between the two readings */
export function countTableReads({
  before,
  after,
}: Readonly<Record<"before" | "after", FilterCounters>>): TableReads {
  const saved = after.negatives - before.negatives;
  const wasted = after.falsePositives - before.falsePositives;
  const needed = after.probes - before.probes - saved - wasted;
  if (Math.min(needed, saved, wasted) < 0)
    throw new Error("The store restarted, which reset its counters. Try again.");
  return { needed, saved, wasted };
}
