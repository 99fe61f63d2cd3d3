/**
 * @module
 * Decides whether and when a failed attempt is retried.
 *
 * Only `retryable` errors are retried, and never a write that is `applied`. The backoff grows exponentially, and is at
 * least the service's `Retry-After`. A call that starts during a known outage is not retried, unless it has an explicit
 * deadline or `waitsOutOutages`.
 */

import { ATTEMPTS_MAX } from "../limits.ts";
import { backoffMs } from "../platform/abortable.ts";
import type { Problem } from "../problem.ts";
import type { ApiRequest } from "./request.ts";
import { isRead, isSafeToRetry, retryRules } from "./retry-rules.ts";
import { waitForWindowMs } from "./retry-window.ts";
import type { WriteInDoubt } from "./write-in-doubt.ts";

/** A call that waits out a known outage spreads at most this many more attempts over its deadline. */
const OUTAGE_ATTEMPTS_MAX = 10;

/** The state of a call after one of its attempts has failed. */
export interface RetryState {
  readonly request: Pick<ApiRequest, "route" | "input" | "waitMs">;
  /** The number of the failed attempt, from 0. */
  readonly attempt: number;
  /** The length of the call's deadline. */
  readonly budgetMs: number;
  readonly endsAtMs: number;
  readonly nowMs: number;
  /** Uniform in [0, 1). */
  readonly random: number;
  /** Whether the call gives up at once in a known outage. */
  readonly failsFast: boolean;
  /** Whether this attempt or an earlier one may have been applied. */
  readonly mayHaveApplied: boolean;
  /** The write, if it needs a retry window. */
  readonly windowed: WriteInDoubt | null;
}

/** The next attempt starts after at least `pauseMs`, and less than `spareMs` later than that. */
export interface Retry {
  readonly pauseMs: number;
  readonly spareMs: number;
}

/** Returns null if the call must give up. */
export function nextRetry(state: RetryState, error: Problem): Retry | null {
  if (isUnsafe(state, error) || isPointless(state, error)) return null;
  const { request, attempt, budgetMs, endsAtMs, nowMs, random, failsFast, windowed } = state;
  // These attempts fail at once, so the usual number would be used up long before the deadline.
  const isWaitingOut = error.storeDown && !(failsFast && isRead(request.route));
  if (attempt + 1 >= ATTEMPTS_MAX && !isWaitingOut) return null;
  // Equal jitter (Brooker, "Exponential Backoff And Jitter"), so that callers do not all retry at the same moment.
  const jitter = 0.5 + random / 2;
  const delayMs = isWaitingOut ? budgetMs / OUTAGE_ATTEMPTS_MAX : backoffMs(attempt) * jitter;
  let pauseMs = Math.max(error.retryAfterMs ?? 0, delayMs);
  if (windowed) pauseMs += waitForWindowMs(windowed, { retryAtMs: nowMs + pauseMs, endsAtMs });
  // A retry needs time beyond the pause and the long-poll wait. Otherwise it would only time out, and hide the real
  // error.
  const spareMs = endsAtMs - nowMs - (pauseMs + request.waitMs + backoffMs(0));
  return spareMs > 0 ? { pauseMs, spareMs } : null;
}

function isUnsafe({ request: { route, input } }: RetryState, { outcome, code }: Problem): boolean {
  const { unsafeAfter } = retryRules(route);
  return (
    outcome === "applied" ||
    (outcome === "unknown" && !isSafeToRetry(route, input.body)) ||
    (unsafeAfter !== undefined && code === unsafeAfter)
  );
}

function isPointless(state: RetryState, { retryable, code, storeDown }: Problem): boolean {
  const { route, input } = state.request;
  // For a read without a `token`, the service waits for another caller's load, and `deadline` may only mean that this
  // load is still running.
  const isStillLoading =
    code === "deadline" && isRead(route) && input.query?.["token"] === undefined;
  if (!retryable || (retryRules(route).isCacheCall && !isStillLoading)) return true;
  // A retry can still settle the outcome.
  if (state.mayHaveApplied) return false;
  const startedInOutage = state.attempt === 0 && storeDown === true;
  const isConditionStale = input.failsOnContention === true && code === "contended";
  return (state.failsFast && startedInOutage) || isConditionStale;
}
