/**
 * @module
 * The request to write one key, and its possible results. All patterns that store bytes under keys share these types.
 */

/** The bytes of a value as base64 (RFC 4648, section 4), and their type. */
export interface Content {
  readonly valueBase64: string;
  readonly contentType: string;
}

export interface StoredRecord extends Content {
  /** Opaque: compare it for equality only. No two writes have the same version. */
  readonly version: string;
  /** How long it still exists, by the store's clock. Default: until it is deleted. */
  readonly expiresInMs?: number;
}

/** The fencing token with which a lock was granted. Whoever gets the lock later has a higher number. */
export interface Fence {
  /** `<space>/<name>` */
  readonly lock: string;
  readonly number: number;
}

/** The condition of a write (RFC 9110, section 13.1). */
export type Precondition = (
  | { readonly kind: "none" }
  | { readonly kind: "exists" }
  | { readonly kind: "absent" }
  | { readonly kind: "version"; readonly version: string }
) & {
  /** The write is refused if the record was already written under a higher fencing token of this lock. */
  readonly fence?: Fence;
};

/** Identifies a write, so that a repeat is recognised. */
export interface Op {
  /** At most 32 characters of `[A-Za-z0-9_-]`. */
  readonly id: string;
  /** The hash of the body; empty when the caller sent no Idempotency-Key, so that the Worker made the id. */
  readonly body: string;
  /**
   * Differs for each request, so that a request can tell the reply to an earlier one from its own. After a dot it has a hash
   * of the condition, if there is one.
   */
  readonly nonce: string;
}

export interface RecordWrite {
  readonly key: string;
  /** Null deletes. */
  readonly content: Content | null;
  /** From so many milliseconds after the write on, the record does not exist. Default: it exists until it is deleted. */
  readonly ttlMs?: number;
  readonly op: Op;
  readonly condition: Precondition;
}

/** The result of a write. `isReplayed`: this is the result of an earlier request with the same id. */
export type RecordWritten =
  | {
      readonly kind: "written";
      readonly version: string;
      readonly isCreated: boolean;
      readonly isReplayed: boolean;
    }
  | { readonly kind: "deleted"; readonly isReplayed: boolean }
  /** The condition does not hold. `version` is that of the record; null when it does not exist. */
  | {
      readonly kind: "refused";
      readonly version: string | null;
      readonly isReplayed: boolean;
      /** So many writes came in the last minute that an earlier attempt of this one may have been applied and forgotten. */
      readonly mayHaveForgotten?: boolean;
    }
  /** An earlier write with the same id had another body. */
  | { readonly kind: "mismatch" }
  /** The record already remembers `OPS_MAX` writes that could arrive again. */
  | { readonly kind: "too_many_ops" }
  /** The record was already written under a higher fencing token of this lock. */
  | { readonly kind: "stale_fence"; readonly highest: number }
  /** The record has fencing tokens of `FENCES_MAX` other locks. */
  | { readonly kind: "too_many_fences" };

/** Whether the write changed nothing because of the state of the record. */
export function isRefusal({ kind }: { readonly kind: string }): boolean {
  return kind === "refused" || kind === "stale_fence" || kind === "too_many_fences";
}
