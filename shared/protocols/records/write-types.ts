/**
 * @module
 * The types that all key-value patterns share: a stored record, the request to write one, and the possible results.
 */

/** The bytes of a value as base64 (RFC 4648, section 4), and their type. */
export interface Content {
  readonly valueBase64: string;
  readonly contentType: string;
}

export interface StoredRecord extends Content {
  /** Opaque: compare it for equality only. No two writes have the same version. */
  readonly version: string;
  /** The value's remaining lifetime, by the store's clock. Missing if it never expires. */
  readonly expiresInMs?: number;
}

/** The fencing token with which a lock was granted. Each later holder of the lock gets a higher number. */
export interface Fence {
  /** `<space>/<name>` */
  readonly lock: string;
  /** The further locks of a lease on several, in the same form and space. None is listed twice. */
  readonly otherLocks?: readonly string[];
  readonly number: number;
}

/** The condition of a write (RFC 9110, section 13.1). */
export type Precondition = (
  | { readonly kind: "none" }
  | { readonly kind: "exists" }
  | { readonly kind: "absent" }
  | { readonly kind: "version"; readonly version: string }
) & {
  /** The write is rejected if the record was already written under a higher fencing token of one of these locks. */
  readonly fence?: Fence;
};

/** Identifies a write, so that retries are recognised. */
export interface Op {
  /** At most 32 characters of `[A-Za-z0-9_-]`. */
  readonly id: string;
  /** The hash of the body. Empty if the caller sent no Idempotency-Key, in which case the Worker generated the ID. */
  readonly body: string;
  /**
   * Unique to each request, so that a request can distinguish its own result from a replayed one. If the write has a
   * condition, the nonce ends with a dot and a hash of that condition.
   */
  readonly nonce: string;
}

export interface RecordWrite {
  readonly key: string;
  /** Null deletes the key. */
  readonly content: Content | null;
  /** The record expires this many milliseconds after the write. By default, it never expires. */
  readonly ttlMs?: number;
  readonly op: Op;
  readonly condition: Precondition;
}

/** With a rejection: what the store can tell about earlier attempts of the write, none of which it remembers applying. */
export interface Retention {
  /** There have been so many writes in the last minute that an attempt may have been applied and then evicted. */
  readonly mayHaveForgotten?: boolean;
  /** With `mayHaveForgotten`: no write that arrived less than this long ago has been evicted. */
  readonly remembersMs?: number;
}

/** The result of a write. `isReplayed`: this is the result of an earlier request with the same id. */
export type RecordWritten =
  | {
      readonly kind: "written";
      readonly version: string;
      readonly isCreated: boolean;
      readonly isReplayed: boolean;
      /** Only for a store's batch with increments: the new values of its counters. */
      readonly counters?: string;
    }
  | { readonly kind: "deleted"; readonly isReplayed: boolean }
  /** The condition does not hold. `version` is the record's current version, or null if the record does not exist. */
  | ({
      readonly kind: "refused";
      readonly version: string | null;
      readonly isReplayed: boolean;
    } & Retention)
  /** An earlier write with the same ID had a different body. */
  | { readonly kind: "mismatch" }
  /** The record already remembers `OPS_MAX` writes whose duplicates could still arrive. */
  | { readonly kind: "too_many_ops" }
  /** The record was already written under a higher fencing token of this lock. */
  | { readonly kind: "stale_fence"; readonly highest: number }
  /** The record has fencing tokens of `FENCED_SPACES_MAX` other spaces. */
  | { readonly kind: "too_many_fences" };

/** Whether the write changed nothing because of the state of the record. */
export function isRejection({ kind }: { readonly kind: string }): boolean {
  return kind === "refused" || kind === "stale_fence" || kind === "too_many_fences";
}

/** A read was given a size limit, and the value exceeds it. The store has not sent the value. */
export class ValueTooLarge extends Error {
  override readonly name = "ValueTooLarge";
}
