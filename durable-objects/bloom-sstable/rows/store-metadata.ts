/** @module The store's metadata row: how far the log is flushed, and the progress of the background work. */
import type { FullCompaction } from "../compaction/levels.ts";
import type { CorruptLocation } from "../corruption.ts";
import type { TableMeta } from "../table/table.ts";
import { checksummedText, parseChecksummedText } from "./checksummed-text.ts";

/** A compaction in progress. */
export interface RunningCompaction {
  readonly from: number;
  readonly level: number;
  readonly inputs: readonly string[];
  readonly isBottom: boolean;
  readonly outputs: readonly TableMeta[];
  /** The outputs cover all keys up to this key. Null before the first output. */
  readonly after: string | null;
}

export interface StoreMetadata {
  /** All writes up to this sequence number are in tables. */
  readonly flushedSequence: number;
  readonly compaction: RunningCompaction | null;
  /** The progress of a full compaction, if an operator has requested one. */
  readonly whole: FullCompaction | null;
  /** The damage that has halted compaction, until the data is readable again or an operator drops it. */
  readonly damage: CorruptLocation | null;
  /** The key at which the last compaction of each level ended. */
  readonly compactedTo: Readonly<Record<number, string>>;
  /**
   * Lifetime totals: `userBytes` is what callers have written, and `storedBytes` is what the store has written as a
   * result.
   */
  readonly userBytes: number;
  readonly storedBytes: number;
  readonly compactions: number;
  /** The latest time at which the store reported a value as expired (see `expiry.ts`). Omitted if it never has. */
  readonly expiredMs?: number;
  /**
   * The size to which the database is known to be able to grow (see `headroom.ts`). Omitted while the database is
   * small.
   */
  readonly capacityBytes?: number;
  /** The key up to which the index of timers is rebuilt. Omitted unless a rebuild is planned. */
  readonly timersRebuiltTo?: string | undefined;
}

const INITIAL_METADATA: StoreMetadata = {
  flushedSequence: 0,
  compaction: null,
  whole: null,
  damage: null,
  compactedTo: {},
  userBytes: 0,
  storedBytes: 0,
  compactions: 0,
};

/**
 * Precedes the JSON once a store has had a timer. Releases before 0.18.0 would take its entries for damage, and offer to
 * drop them. They fail on this text instead, before they touch anything, and their error quotes its ten characters.
 */
const TIMERS_LABEL = "Needs 0.18";

export function encodeMetadata(
  metadata: StoreMetadata,
  { hasTimers }: { readonly hasTimers: boolean },
): string {
  return checksummedText(metadata, hasTimers ? TIMERS_LABEL : "");
}

/**
 * Returns null if both copies are damaged.
 *
 * @param text null if the store has no such row yet
 */
export function decodeMetadata(text: string | null): StoreMetadata | null {
  const stored = text === null ? {} : parseChecksummedText<object>(text, TIMERS_LABEL);
  return stored && { ...INITIAL_METADATA, ...stored };
}
