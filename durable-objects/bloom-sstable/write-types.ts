/**
 * @module
 * The writes that a store accepts, and their results.
 */
import type { Expired } from "../../shared/kernel/attempts.ts";
import type {
  Op,
  Precondition,
  RecordWritten,
} from "../../shared/protocols/records/write-types.ts";
import type { CorruptLocation } from "./corruption.ts";
import type { EntryContent } from "./table/entry.ts";

export interface NewContent extends Omit<EntryContent, "untilMs"> {
  /** The value's time to live. Default: it never expires. */
  readonly ttlMs?: number | undefined;
}

export interface StoreWrite {
  /** A byte string (`byte-key.ts`). */
  readonly key: string;
  /** Null deletes the key. */
  readonly content: NewContent | null;
  /** The operation's ID must be unique across all keys of the store. */
  readonly op: Op;
  readonly condition: Precondition;
  /** The store's clock decides whether the write has expired. */
  readonly expiresAtMs: number;
}

/**
 * Increments the number stored under a key. In the result, `version` holds the new value, so that a retry returns the
 * same value. The result is `refused` if the key's value is not a number.
 */
export interface StoreIncrement extends Omit<StoreWrite, "content"> {
  readonly by: number;
  /** Applies only if the key has no expiry yet. */
  readonly ttlMs?: number | undefined;
}

export interface BatchOperation extends Pick<StoreWrite, "key" | "content"> {
  /** Evaluated against the state before the batch. Default: no condition. */
  readonly condition?: Precondition;
}

/**
 * An atomic batch of writes. If it is rejected, the result's `version` is the 0-based index of the operation whose
 * condition failed.
 */
export interface StoreBatch {
  readonly operations: readonly BatchOperation[];
  readonly op: Op;
  readonly expiresAtMs: number;
  /**
   * Whether the result is retained for only a minute, like that of a single write. Otherwise, a batch with an
   * Idempotency-Key is retained for a day.
   */
  readonly isBrief?: boolean;
}

/**
 * The write was rejected without being applied, because memory is scarce or because flushes and compactions cannot keep
 * up.
 */
export interface Stalled {
  readonly kind: "stalled";
  readonly retryAfterMs: number;
  /** The damage that has halted compaction until an operator intervenes, or null if there is none. */
  readonly damage: CorruptLocation | null;
}

/** The store has reached its maximum size and accepts only deletes. */
export interface StoreFull {
  readonly kind: "full";
}

export type StoreWritten = RecordWritten | Expired | Stalled | StoreFull;
