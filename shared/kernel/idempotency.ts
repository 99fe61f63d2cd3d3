/**
 * @module
 * Idempotency for writes whose record cannot hold operation ids: the store retains each operation's result under its
 * own key for a limited time, so a retry is recognised.
 */

/** How long an answer is kept after the write has expired, for a caller with an idempotency key. */
export const CALLER_ANSWER_MS = 86_400_000;

/**
 * Begins an idempotency key that is needed for a minute only. The client makes such keys for its own repeats: a day of them
 * would fill the store.
 */
export const MINUTE_KEY = "kv-minute-";
const MINUTE_MS = 60_000;

/** The same without an idempotency key: only for late copies, and for stores whose clock is a little behind. */
export const ANSWER_MARGIN_MS = 1_000;

/** By which a repeat of a call is recognised. */
export interface CallerOperation {
  readonly idempotencyKey: string;
  /** The last part of the path: the key counts for it alone. */
  readonly scope: string;
}

/** The name under which an answer is kept, and what distinguishes two requests with the same name. */
export interface Operation {
  readonly id: string;
  readonly fingerprint: string;
  /** Unique to this request: it tells the answer to an earlier request from its own. */
  readonly nonce: string;
  /** How long the answer is kept beyond the expiry of the write. */
  readonly answerMs: number;
}

/**
 * @param caller null for a call without an idempotency key
 * @param fingerprint of the request, without spaces; computed only if another request may have the same name
 */
export function operationOf(
  nonce: string,
  caller: CallerOperation | null,
  fingerprint: () => string,
): Operation {
  if (caller === null) {
    return { id: workerOperationId(nonce), fingerprint: "-", nonce, answerMs: ANSWER_MARGIN_MS };
  }
  const id = callerOperationId(caller.scope, caller.idempotencyKey);
  const isBrief = caller.idempotencyKey.startsWith(MINUTE_KEY);
  const answerMs = isBrief ? MINUTE_MS : CALLER_ANSWER_MS;
  return { id, fingerprint: fingerprint(), nonce, answerMs };
}

export function callerOperationId(scope: string, idempotencyKey: string): string {
  return `caller-${scope}-${idempotencyKey}`;
}

export function workerOperationId(id: string): string {
  return `worker-${id}`;
}
