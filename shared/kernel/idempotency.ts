/**
 * @module
 * Idempotency for writes whose record cannot hold operation IDs: the store retains each operation's result under its
 * own key for a limited time, so that it can recognize a retry.
 */

/** How long a result is retained after the write has expired, if the caller passed an idempotency key. */
export const CALLER_RESULT_TTL_MS = 86_400_000;

/**
 * Prefix of idempotency keys whose result is retained for only a minute. The client generates such keys for its own
 * retries, because retaining those results for a day would fill the store.
 */
export const MINUTE_KEY_PREFIX = "kv-minute-";
export const MINUTE_MS = 60_000;

/** Whether the caller has chosen this idempotency key. A JavaScript caller can pass a number. */
export function isOwnKey(idempotencyKey: unknown): boolean {
  return idempotencyKey !== undefined && !`${idempotencyKey}`.startsWith(MINUTE_KEY_PREFIX);
}

/**
 * How long a result is retained if there is no idempotency key. This only has to cover late copies of the write, and
 * stores whose clock is slightly behind.
 */
export const RESULT_MARGIN_MS = 1_000;

/** Identifies the retries of a call. */
export interface CallerOperation {
  readonly idempotencyKey: string;
  /** The last segment of the request path. The idempotency key is valid only within this scope. */
  readonly scope: string;
}

/**
 * A write's identity: the ID under which its result is stored, and a fingerprint that distinguishes different requests
 * with the same ID.
 */
export interface Operation {
  readonly id: string;
  readonly fingerprint: string;
  /** Unique to this request, so that it can distinguish its own stored result from that of an earlier request. */
  readonly nonce: string;
  /** How long the result is retained after the write has expired. */
  readonly resultTtlMs: number;
}

/**
 * @param caller null for a call without an idempotency key
 * @param fingerprint computes the request's fingerprint, which must not contain spaces. Called only if another request
 * could have the same ID
 */
export function createOperation(
  nonce: string,
  caller: CallerOperation | null,
  fingerprint: () => string,
): Operation {
  if (caller === null) {
    return { id: workerOperationId(nonce), fingerprint: "-", nonce, resultTtlMs: RESULT_MARGIN_MS };
  }
  const id = callerOperationId(caller.scope, caller.idempotencyKey);
  const isShortLived = caller.idempotencyKey.startsWith(MINUTE_KEY_PREFIX);
  const resultTtlMs = isShortLived ? MINUTE_MS : CALLER_RESULT_TTL_MS;
  return { id, fingerprint: fingerprint(), nonce, resultTtlMs };
}

export function callerOperationId(scope: string, idempotencyKey: string): string {
  return `caller-${scope}-${idempotencyKey}`;
}

export function workerOperationId(id: string): string {
  return `worker-${id}`;
}
