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
  /** From so many milliseconds after the write on, the key does not exist. Default: it exists until it is deleted. */
  readonly ttlMs?: number | undefined;
}

export interface StoreWrite {
  /** A byte string (`byte-key.ts`). */
  readonly key: string;
  /** Null deletes. */
  readonly content: NewContent | null;
  /** The id must be unique among the writes of all keys of the store. */
  readonly op: Op;
  readonly condition: Precondition;
  /** The store's clock decides whether the write has expired. */
  readonly expiresAtMs: number;
}

/**
 * Adds to the number under a key. In its result, `version` is the new value, so that a retry gets that value again. It is
 * `refused` if the key holds no number.
 */
export interface StoreIncrement extends Omit<StoreWrite, "content"> {
  readonly by: number;
  /** Applies only if the key has no expiry yet. */
  readonly ttlMs?: number | undefined;
}

export interface BatchOperation extends Pick<StoreWrite, "key" | "content"> {
  /** Judged by what is stored before the batch. Default: none. */
  readonly condition?: Precondition;
}

/** All operations are applied, or none. The `version` of a refusal is the place of the operation that caused it, from 0. */
export interface StoreBatch {
  readonly operations: readonly BatchOperation[];
  readonly op: Op;
  readonly expiresAtMs: number;
  /** Whether it is remembered for a minute, as a single write is, and not for a day if it has an Idempotency-Key. */
  readonly isBrief?: boolean;
}

/**
 * The write was rejected, and nothing of it was applied: memory is scarce, or flushes and compactions cannot keep up.
 */
export interface Stalled {
  readonly kind: "stalled";
  readonly retryAfterMs: number;
  /** The damage that has stopped the compactions until an operator decides; null when there is none. */
  readonly damage: CorruptLocation | null;
}

/** The store has reached its maximum size and takes only deletions. */
export interface Full {
  readonly kind: "full";
}

export type StoreWritten = RecordWritten | Expired | Stalled | Full;
