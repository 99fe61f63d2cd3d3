/**
 * @module
 * Turns the counts of `fixed-window`, `sliding-window` and `token-bucket` into a decision for the caller.
 */

import { weightedPreviousCount } from "../../../shared/protocols/rate-limiting/store-operations.ts";
import type { CheckResult } from "../decision.ts";
import type { Policy } from "../policy.ts";

type Rules = Pick<Policy, "limit" | "windowMs">;

interface CheckInput {
  readonly allowed: boolean;
  /** The current time by the Worker's clock. */
  readonly nowMs: number;
}

/** @param used the units used in the current window */
export function fixedWindowResult(
  { limit, windowMs }: Rules,
  { allowed, nowMs, used }: CheckInput & { readonly used: number },
): CheckResult {
  const resetMs = windowMs - (nowMs % windowMs);
  const remaining = Math.max(0, limit - used);
  return { allowed, limit, remaining, resetMs, retryAfterMs: allowed ? 0 : resetMs };
}

export interface SlidingWindowState extends CheckInput {
  readonly cost: number;
  /** Units used in the current window. `usedBefore` is the count of the previous window. */
  readonly used: number;
  readonly usedBefore: number;
}

export function slidingWindowResult(
  rules: Rules,
  { allowed, nowMs, cost, used, usedBefore }: SlidingWindowState,
): CheckResult {
  const { limit, windowMs } = rules;
  const sinceStartMs = nowMs % windowMs;
  const weightedPrevious = weightedPreviousCount(usedBefore, sinceStartMs, windowMs);
  const wait = { cost, used, usedBefore, sinceStartMs };
  return {
    allowed,
    limit,
    remaining: Math.max(0, limit - weightedPrevious - used),
    resetMs: windowMs - sinceStartMs,
    retryAfterMs: allowed ? 0 : slidingWaitMs(rules, wait),
  };
}

export interface TokenBucketState extends CheckInput {
  readonly cost: number;
  /** Negative when the key is in debt. */
  readonly tokens: number;
  readonly refilledAtMs: number;
}

export function tokenBucketResult(
  { limit, windowMs }: Rules,
  { allowed, nowMs, cost, tokens, refilledAtMs }: TokenBucketState,
): CheckResult {
  const afterMs = (refills: number) => refilledAtMs + refills * windowMs - nowMs;
  const retryAfterMs = allowed ? 0 : afterMs(Math.ceil((cost - tokens) / limit));
  return { allowed, limit, remaining: Math.max(0, tokens), resetMs: afterMs(1), retryAfterMs };
}

export interface RejectedCheck {
  readonly cost: number;
  /** Units used in the current window. `usedBefore` is the count of the previous window. */
  readonly used: number;
  readonly usedBefore: number;
  /** The time since the current window started. */
  readonly sinceStartMs: number;
}

/**
 * Returns the time until a rejected check can be allowed, in this window or the next, if nothing else is charged first.
 */
export function slidingWaitMs(
  { limit, windowMs }: Pick<Policy, "limit" | "windowMs">,
  { cost, used, usedBefore, sinceStartMs }: RejectedCheck,
): number {
  const offsetInWindowMs = timeUntilDecayedMs(usedBefore, limit - cost - used, windowMs);
  if (offsetInWindowMs < windowMs) return Math.max(1, offsetInWindowMs - sinceStartMs);
  return windowMs - sinceStartMs + timeUntilDecayedMs(used, limit - cost, windowMs);
}

/**
 * Returns how far into a window the weighted count of the previous window drops to `allowedCount` or less. Returns `windowMs`
 * if that does not happen within the window.
 */
function timeUntilDecayedMs(usedBefore: number, allowedCount: number, windowMs: number): number {
  if (allowedCount < 0) return windowMs;
  const earliestMs = Math.floor(windowMs * (1 - (allowedCount + 1) / usedBefore));
  let afterMs = usedBefore <= allowedCount ? 0 : Math.max(0, earliestMs);
  // Corrects for rounding, in at most two iterations.
  while (afterMs < windowMs && weightedPreviousCount(usedBefore, afterMs, windowMs) > allowedCount)
    afterMs += 1;
  return afterMs;
}
