/**
 * @module
 * Retries: how often a store is called again, and what the caller gets when the outcome stays unknown.
 *
 * Invariants:
 *
 * 1. All attempts of a write carry the same operation id and the same expiry. So the write takes effect at most once,
 *    whichever of its copies arrive, and whenever.
 * 2. After an attempt whose response was lost, a later rejection does not mean "not applied".
 * 3. The outcome `unknown` is reported only after the write has expired: from then on no copy can take effect.
 *
 * A read has no operation ID or expiry, and makes at most three attempts.
 */

import { exponentialDelayMs } from "./backoff.ts";
import { jitteredPause } from "./batching/jittered-pause.ts";
import { type Deadline, WRITE_EXPIRY_MARGIN_MS } from "./deadline.ts";
import { type Dependency, SUBREQUESTS, UpstreamError } from "./errors.ts";
import type { Clock, Random, Sleep } from "./time.ts";

export const READ_ATTEMPTS_MAX = 3;
export const WRITE_ATTEMPTS_MAX = 40;

/** Timeout of the first attempt. Each further one has twice the time, so that a slow store can answer. */
const FIRST_TIMEOUT_MS = 500;
const BACKOFF_FIRST_MS = 10;
const BACKOFF_MAX_MS = 250;

/** With less than this left until the deadline there is no further attempt. */
export const RETRY_TIME_MIN_MS: number = BACKOFF_MAX_MS;

/**
 * Refusals that no retry helps against: unknown user or database, missing right, a store that takes no writes or nobody, a
 * limit of the store's plan.
 */
const PERMANENT = new Set([
  "NOAUTH",
  "WRONGPASS",
  "NOPERM",
  "OOM",
  "MAX_REQUESTS",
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
  SUBREQUESTS,
]);

export interface Attempts {
  readonly deadline: Deadline;
  readonly clock: Clock;
  readonly random: Random;
  readonly sleep: Sleep;
}

export interface WriteAttempt {
  readonly timeoutMs: number;
  /** The store refuses the write when its own clock is past this instant. */
  readonly expiresAtMs: number;
  /** An earlier attempt may have been applied. */
  readonly wasAmbiguous: boolean;
}

/** The store's clock is past the expiry of the write, so it has refused it. */
export interface Expired {
  readonly kind: "expired";
  readonly storeNowMs: number;
}

export interface Written<Reply> {
  readonly reply: Reply;
  /** An earlier attempt may have been applied: a refusal in `reply` may be the consequence of it. */
  readonly wasAmbiguous: boolean;
}

/**
 * Asks until there is an answer. Only for reads, and for what may be done twice.
 *
 * @throws UpstreamError of the last attempt, with outcome `unknown` as soon as one attempt's was
 */
export async function attemptRead<Reply>(
  attempts: Attempts,
  send: (timeoutMs: number) => Promise<Reply>,
): Promise<Reply> {
  let wasAmbiguous = false;
  for (let attempt = 0; ; attempt += 1) {
    try {
      const leftMs = attempts.deadline.remainingMs();
      // The last one may take all the time that is left: a busy store answers late.
      const isLast = attempt + 1 === READ_ATTEMPTS_MAX;
      return await send(isLast ? leftMs : timeoutOf(attempt, leftMs));
    } catch (error) {
      if (!(error instanceof UpstreamError)) throw error;
      const isLast = attempt + 1 >= READ_ATTEMPTS_MAX || isFinal(error);
      if (isLast || attempts.deadline.remainingMs() <= RETRY_TIME_MIN_MS) {
        throw wasAmbiguous && error.outcome === "not_applied"
          ? error.withOutcome("unknown")
          : error;
      }
      wasAmbiguous ||= error.outcome !== "not_applied";
    }
    await pause(attempts, attempt);
  }
}

/**
 * Sends a write until the store says definitely whether it was applied.
 *
 * `send` must carry the same operation id each time. When the store's clock is ahead of the Worker's, the store refuses
 * a fresh write as expired. Then it is sent once more, with an expiry by the store's clock; but not after an attempt
 * that may have been applied, because by that clock the store may have forgotten it and would apply it again.
 *
 * @throws UpstreamError with a true `outcome` for all attempts together, and the fault of the last one that had its time
 */
export async function attemptWrite<Reply extends { readonly kind: string }>(
  dependency: Dependency,
  attempts: Attempts,
  send: (attempt: WriteAttempt) => Promise<Reply | Expired>,
): Promise<Written<Reply>> {
  const expiresAtMs = attempts.deadline.expiresAtMs - WRITE_EXPIRY_MARGIN_MS;
  let offsetMs: number | null = null;
  let wasAmbiguous = false;
  let last: UpstreamError | null = null;
  for (let attempt = 0; attempt < WRITE_ATTEMPTS_MAX; attempt += 1) {
    const leftMs = expiresAtMs - attempts.clock();
    if (leftMs <= 0) break;
    try {
      const reply = await send({
        timeoutMs: timeoutOf(attempt, leftMs),
        expiresAtMs: expiresAtMs + (offsetMs ?? 0),
        wasAmbiguous,
      });
      if (!isExpired(reply)) return { reply, wasAmbiguous };
      if (offsetMs !== null || wasAmbiguous) break;
      offsetMs = reply.storeNowMs - attempts.clock();
      continue;
    } catch (error) {
      if (!(error instanceof UpstreamError)) throw error;
      if (last === null || !isCutShort(error, leftMs)) last = error;
      wasAmbiguous ||= error.outcome !== "not_applied";
      if (isFinal(error) && !wasAmbiguous) break;
    }
    await pause(attempts, attempt, expiresAtMs - attempts.clock());
  }
  last ??= new UpstreamError({ dependency, fault: "timeout", outcome: "not_applied" });
  if (!wasAmbiguous) throw last.withOutcome("not_applied");
  await attempts.sleep(Math.max(0, expiresAtMs - attempts.clock()));
  throw last.withOutcome("unknown");
}

/**
 * The timeout for one of several stores that are asked at once. It grows with the time that the call has taken, so that a
 * busy store gets more time instead of more requests.
 */
export function growingTimeout(clock: Clock, firstMs: number): () => number {
  const startedMs = clock();
  return () => Math.max(firstMs, clock() - startedMs);
}

/** Whether the deadline ended an attempt early. That says less than why the one before failed. */
export function isCutShort({ fault }: UpstreamError, leftMs: number): boolean {
  return fault === "timeout" && leftMs < FIRST_TIMEOUT_MS;
}

function isExpired(reply: { readonly kind: string }): reply is Expired {
  return reply.kind === "expired";
}

/** Whether asking the same store again now would end the same. */
export function isFinal(error: UpstreamError): boolean {
  return error.fault === "circuit_open" || PERMANENT.has(error.storeCode ?? "");
}

function timeoutOf(attempt: number, leftMs: number): number {
  return exponentialDelayMs(Math.min(attempt, 10), { firstMs: FIRST_TIMEOUT_MS, maxMs: leftMs });
}

/** Equal jitter (Brooker, "Exponential Backoff And Jitter"): callers do not all come back at the same moment. */
async function pause(
  attempts: Attempts,
  attempt: number,
  leftMs = Number.POSITIVE_INFINITY,
): Promise<void> {
  const ceilingMs = exponentialDelayMs(attempt, {
    firstMs: BACKOFF_FIRST_MS,
    maxMs: BACKOFF_MAX_MS,
  });
  const maxMs = Math.max(0, Math.min(ceilingMs, leftMs));
  await jitteredPause(attempts, { minMs: Math.min(ceilingMs / 2, maxMs), maxMs });
}
