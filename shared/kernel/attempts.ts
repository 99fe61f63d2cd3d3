/**
 * @module
 * Retries store calls, and decides what the caller receives when the outcome remains unknown.
 *
 * Invariants:
 * 1. All attempts of a write carry the same operation ID and the same expiry. The write therefore takes effect at most
 *    once, no matter which copies arrive or when.
 * 2. After an attempt whose response was lost, a later rejection does not mean "not applied".
 * 3. The outcome `unknown` is reported only after the write has expired: from then on no copy can take effect.
 *
 * A read has no operation ID or expiry, and makes at most three attempts.
 */

import { exponentialDelayMs } from "./backoff.ts";
import { jitteredPause } from "./batching/jittered-pause.ts";
import { type Deadline, WRITE_EXPIRY_MARGIN_MS } from "./deadline.ts";
import {
  type Dependency,
  isObjectOverloaded,
  MISSING_METHOD,
  OBJECT_OVERLOADED,
  SQLITE_FULL,
  STORE_DOWN,
  SUBREQUEST_LIMIT_CODE,
  UpstreamError,
} from "./errors.ts";
import type { Clock, Random, Sleep } from "./time.ts";

export const READ_ATTEMPTS_MAX = 3;
export const WRITE_ATTEMPTS_MAX = 40;

/** Timeout of the first attempt. It doubles with each retry, so that a slow store has time to respond. */
const FIRST_TIMEOUT_MS = 500;
const BACKOFF_FIRST_MS = 10;
const BACKOFF_MAX_MS = 250;

/** No retry starts when less than this time remains before the deadline. */
export const RETRY_TIME_MIN_MS: number = BACKOFF_MAX_MS;

/**
 * Error codes that a retry cannot fix: unknown user or database, missing permission, a read-only or disabled store, an
 * exceeded plan limit, an overloaded Durable Object, or a known outage.
 */
const PERMANENT_ERROR_CODES = new Set([
  "NOAUTH",
  "WRONGPASS",
  "NOPERM",
  "OOM",
  "MAX_REQUESTS",
  "RATE_LIMITED",
  "MAX_REQUEST_SIZE",
  "28P01",
  "28000",
  "3D000",
  "42501",
  "25006",
  "53100",
  "QUOTA",
  "DISABLED",
  "NO_ENDPOINT",
  "NOT_ALLOWED",
  "REQUEST_SIZE",
  "RESPONSE_SIZE",
  "FREE_TIER",
  "SPENDING_LIMIT",
  OBJECT_OVERLOADED,
  SUBREQUEST_LIMIT_CODE,
  STORE_DOWN,
]);

/**
 * Rejections that can last for seconds but do not count as an outage, because the store still serves other
 * commands. `ERR` includes Upstash's connection limit, and the last code is the ring's.
 */
const LASTING_ERROR_CODES: ReadonlySet<string | null> = new Set([
  "READONLY",
  "MISCONF",
  "NOREPLICAS",
  "ERR",
  "XX000",
  SQLITE_FULL,
  MISSING_METHOD,
  "TOO_FEW_REPLICAS",
]);
/** After this many quick retries of such an error, a few more are spread over the time until the write expires. */
const QUICK_RETRIES = 2;
const SPREAD_RETRIES = 3;
const SPREAD_PAUSE_MS_MAX = 1_200;

export interface Attempts {
  readonly deadline: Deadline;
  readonly clock: Clock;
  readonly random: Random;
  readonly sleep: Sleep;
}

export interface WriteAttempt {
  readonly timeoutMs: number;
  /** The store rejects the write once its own clock has passed this time. */
  readonly expiresAtMs: number;
  /** Whether an earlier attempt may have been applied. */
  readonly mayHaveApplied: boolean;
}

/** The store rejected the write, because the write has expired by the store's clock. */
export interface Expired {
  readonly kind: "expired";
  readonly storeNowMs: number;
}

export interface WriteReply<Reply> {
  readonly reply: Reply;
  /**
   * Whether an earlier attempt may have been applied. If so, that attempt may be the cause of a rejection in `reply`.
   */
  readonly mayHaveApplied: boolean;
}

/**
 * Retries until the store replies. Use this only for reads and other idempotent calls.
 *
 * @throws UpstreamError from the last attempt, with outcome `unknown` if any attempt had that outcome
 */
export async function attemptRead<Reply>(
  attempts: Attempts,
  send: (timeoutMs: number) => Promise<Reply>,
): Promise<Reply> {
  let mayHaveApplied = false;
  for (let attempt = 0; ; attempt += 1) {
    try {
      const remainingMs = attempts.deadline.remainingMs();
      // The last attempt may use all the remaining time, because a busy store responds slowly.
      const isLast = attempt + 1 === READ_ATTEMPTS_MAX;
      return await send(isLast ? remainingMs : attemptTimeoutMs(attempt, remainingMs));
    } catch (error) {
      if (!(error instanceof UpstreamError)) throw error;
      const isLast = attempt + 1 >= READ_ATTEMPTS_MAX || isNonRetryable(error);
      if (isLast || attempts.deadline.remainingMs() <= RETRY_TIME_MIN_MS) {
        throw mayHaveApplied && error.outcome === "not_applied"
          ? error.withOutcome("unknown")
          : error;
      }
      mayHaveApplied ||= error.outcome !== "not_applied";
    }
    await backOff(attempts, attempt);
  }
}

/**
 * Retries a write until the store reports definitively whether it was applied.
 *
 * `send` must use the same operation ID each time. If the store's clock is ahead of the Worker's, the store rejects a
 * fresh write as expired. The write is then sent once more, with an expiry based on the store's clock. This is skipped
 * if an earlier attempt may have been applied, because the store may have already deleted that attempt's result and
 * would apply the write twice.
 *
 * @throws UpstreamError with the combined `outcome` of all attempts, and the fault of the last attempt that the
 * deadline did not cut short
 */
export async function attemptWrite<Reply extends { readonly kind: string }>(
  dependency: Dependency,
  attempts: Attempts,
  send: (attempt: WriteAttempt) => Promise<Reply | Expired>,
): Promise<WriteReply<Reply>> {
  const expiresAtMs = attempts.deadline.expiresAtMs - WRITE_EXPIRY_MARGIN_MS;
  const spreadMs = Math.min(
    (expiresAtMs - attempts.clock()) / (SPREAD_RETRIES + 1),
    SPREAD_PAUSE_MS_MAX,
  );
  let lastingErrors = 0;
  let clockSkewMs: number | null = null;
  let mayHaveApplied = false;
  let lastError: UpstreamError | null = null;
  for (let attempt = 0; attempt < WRITE_ATTEMPTS_MAX; attempt += 1) {
    const remainingMs = expiresAtMs - attempts.clock();
    if (remainingMs <= 0) break;
    try {
      const reply = await send({
        timeoutMs: attemptTimeoutMs(attempt, remainingMs),
        expiresAtMs: expiresAtMs + (clockSkewMs ?? 0),
        mayHaveApplied,
      });
      if (!isExpired(reply)) return { reply, mayHaveApplied };
      if (clockSkewMs !== null || mayHaveApplied) break;
      clockSkewMs = reply.storeNowMs - attempts.clock();
      continue;
    } catch (error) {
      if (!(error instanceof UpstreamError)) throw error;
      if (lastError === null || !isCutShortByDeadline(error, remainingMs)) lastError = error;
      lastingErrors = mayLast(error) ? lastingErrors + 1 : 0;
      mayHaveApplied ||= error.outcome !== "not_applied";
      // A later attempt could still resolve an unknown outcome, but that does not justify adding to an overload.
      if (isNonRetryable(error) && (!mayHaveApplied || isObjectOverloaded(error))) break;
    }
    const leftMs = Math.max(0, expiresAtMs - attempts.clock());
    if (lastingErrors <= QUICK_RETRIES) await backOff(attempts, attempt, leftMs);
    else
      await jitteredPause(attempts, {
        minMs: Math.min(spreadMs, leftMs),
        maxMs: Math.min(1.2 * spreadMs, leftMs),
      });
  }
  lastError ??= new UpstreamError({ dependency, fault: "timeout", outcome: "not_applied" });
  if (!mayHaveApplied) throw lastError.withOutcome("not_applied");
  await attempts.sleep(Math.max(0, expiresAtMs - attempts.clock()));
  throw lastError.withOutcome("unknown");
}

/**
 * Returns a function that computes the timeout for each of several stores that are queried in parallel. The timeout
 * grows with the elapsed time, so that a busy store gets more time instead of more requests.
 */
export function growingTimeout(clock: Clock, firstMs: number): () => number {
  const startedMs = clock();
  return () => Math.max(firstMs, clock() - startedMs);
}

/**
 * Whether the deadline ended an attempt early. Such an error is less informative than the error of the previous
 * attempt.
 */
export function isCutShortByDeadline({ fault }: UpstreamError, remainingMs: number): boolean {
  return fault === "timeout" && remainingMs < FIRST_TIMEOUT_MS;
}

/** Whether quick retries would be wasted. A Durable Object that throws still responds to probes, so they would go on. */
function mayLast({ dependency, fault, storeCode }: UpstreamError): boolean {
  return (
    LASTING_ERROR_CODES.has(storeCode) ||
    (dependency === "durable-object" && fault === "unreachable")
  );
}

export function isExpired(reply: { readonly kind: string }): reply is Expired {
  return reply.kind === "expired";
}

/** Whether an immediate retry against the same store would fail in the same way. */
export function isNonRetryable(error: UpstreamError): boolean {
  return error.fault === "circuit_open" || PERMANENT_ERROR_CODES.has(error.storeCode ?? "");
}

function attemptTimeoutMs(attempt: number, remainingMs: number): number {
  return exponentialDelayMs(Math.min(attempt, 10), {
    firstMs: FIRST_TIMEOUT_MS,
    maxMs: remainingMs,
  });
}

/**
 * Backs off with equal jitter (Brooker, "Exponential Backoff And Jitter"), so that callers do not all retry at the same
 * moment.
 */
async function backOff(
  attempts: Attempts,
  attempt: number,
  remainingMs = Number.POSITIVE_INFINITY,
): Promise<void> {
  const ceilingMs = exponentialDelayMs(attempt, {
    firstMs: BACKOFF_FIRST_MS,
    maxMs: BACKOFF_MAX_MS,
  });
  const maxMs = Math.max(0, Math.min(ceilingMs, remainingMs));
  await jitteredPause(attempts, { minMs: Math.min(ceilingMs / 2, maxMs), maxMs });
}
