/**
 * @module
 * Caches the checks that this isolate has rejected, so that a flood of them costs no round trip.
 *
 * A level is one key's usage of one policy (`gcra.ts`). A rejection is cached only if the store reported exactly when
 * the check can be retried. It applies until that time, and for at most `REJECTION_TTL_MS`, so that changes from other
 * isolates soon take effect. A cached rejection also applies to a higher cost, if the retry delay for that cost can be
 * derived from it. It does not apply to a newer policy, to other limits with the same revision (another plan), or after
 * this isolate has changed the usage.
 */
import {
  type BoundedCache,
  type BoundedCacheOptions,
  boundedCache,
} from "../../shared/kernel/bounded-cache.ts";
import { shortHash } from "../../shared/kernel/encoding/short-hash.ts";
import { isolateWide } from "../../shared/kernel/isolate-wide.ts";
import { type CheckResult, longestRetryAfterMs, type PolicyResult } from "./decision.ts";
import { isGcra, type Policy } from "./policy.ts";
import type { LimitSpace } from "./redis/keys.ts";

const REJECTION_TTL_MS = 1_000;

export const REJECTION_CACHE_OPTIONS: BoundedCacheOptions = {
  entriesMax: 10_000,
  ttlMs: REJECTION_TTL_MS,
};

export interface CachedRejection {
  readonly results: readonly PolicyResult[];
  readonly costs: readonly number[];
  /** The revisions of the policies that were applied. */
  readonly revisions: readonly number[];
  /** When the check was sent to the store, by the isolate's clock. */
  readonly sentAtMs: number;
  /** When the store's reply arrived. Later callers get the reply's delays minus the time elapsed since then. */
  readonly receivedAtMs: number;
}

const LIMIT_FIELDS = ["limit", "windowMs", "burst", "timeZone", "resetDay"] as const;

/** A check, with its policy as this isolate has cached it. */
export interface CheckInput {
  readonly policy: Pick<Policy, "algorithm" | "revision" | (typeof LIMIT_FIELDS)[number]>;
  readonly cost: number;
}

/** Level names contain caller-chosen keys and can be long. A cache key above this length is replaced by its hash. */
const CACHE_KEY_LENGTH_MAX = 256;

/** Returns the cache key for checks of these levels. */
export function rejectionKey(levels: readonly string[]): string {
  const names = levels.join(" ");
  return names.length <= CACHE_KEY_LENGTH_MAX ? names : shortHash(names);
}

/**
 * Whether the result has an exact retry time, and can therefore be cached. Times that come from reservations are not
 * exact: a settlement can end a reservation at any moment, and the delay for a higher cost cannot be derived from them.
 */
function hasExactRetryTime({ policy, verdict }: PolicyResult, cost: number): boolean {
  const { allowed, resetMs, retryAfterMs } = verdict;
  if (policy.algorithm === "quota") return allowed || retryAfterMs === resetMs;
  if (!isGcra(policy)) return true;
  return Math.abs(timeUntilAvailableMs(cost, policy, resetMs) - retryAfterMs) <= 1;
}

/** Returns the cached rejection for these levels, or null if the store must be queried. */
export function getCachedRejection(
  blocked: BoundedCache<CachedRejection>,
  levels: readonly string[],
  checks: readonly CheckInput[],
  nowMs: number,
): readonly PolicyResult[] | null {
  const cached = blocked.get(rejectionKey(levels), nowMs);
  if (cached === undefined) return null;
  const hasChanged = levels.some(
    (level) => (blocked.get(changeKey(level), nowMs)?.receivedAtMs ?? -1) > cached.sentAtMs,
  );
  if (hasChanged || wasCorrected(blocked, levels, cached.sentAtMs, nowMs)) return null;
  return reuseRejection(cached, checks, nowMs);
}

/** Whether a rejection may be cached. */
export function isCacheable({ results, costs }: CachedRejection): boolean {
  return results.every((result, i) => hasExactRetryTime(result, costs[i] ?? 0));
}

/**
 * Returns the results for a check that was waiting when this rejection came in, or null if the rejection did not apply
 * at the time the check arrived.
 */
export function sharedRejection(
  rejection: CachedRejection,
  checks: readonly CheckInput[],
  arrivedAtMs: number,
): readonly PolicyResult[] | null {
  const { results, costs, sentAtMs, receivedAtMs } = rejection;
  const stillApplies = isCacheable(rejection)
    ? arrivedAtMs - sentAtMs < Math.min(validForMs(results), REJECTION_TTL_MS)
    : arrivedAtMs <= sentAtMs && checks.every(({ cost }, i) => cost === costs[i]);
  return stillApplies
    ? reuseRejection({ ...rejection, sentAtMs: receivedAtMs }, checks, receivedAtMs)
    : null;
}

/**
 * Whether the algorithm's retry delay is valid only for the same cost and the current window, so that no other delay
 * can be derived from it.
 */
function hasCostSpecificDelay({ algorithm }: Pick<Policy, "algorithm">): boolean {
  return algorithm === "sliding-window" || algorithm === "token-bucket";
}

function validForMs(results: readonly PolicyResult[]): number {
  const windowEndsMs = results.flatMap(({ policy, verdict }) =>
    hasCostSpecificDelay(policy) ? verdict.resetMs : [],
  );
  return Math.min(longestRetryAfterMs(results), ...windowEndsMs);
}

/**
 * Records that the usage of these levels has changed, because a check was charged or a key was reset. This invalidates
 * the rejections that involve any of the levels, including those whose reply is still in flight.
 */
export function recordChange(
  blocked: BoundedCache<CachedRejection>,
  levels: readonly string[],
  nowMs: number,
): void {
  blocked.delete(rejectionKey(levels));
  for (const level of levels) blocked.set(changeKey(level), changeMarker(nowMs), nowMs);
}

/**
 * When each level was last reset or settled. Shared by the whole isolate, because the middleware and `kv.limiter` have
 * separate rejection caches.
 */
const corrections = /* @__PURE__ */ isolateWide("limiter-corrections@1", () =>
  boundedCache<number>(REJECTION_CACHE_OPTIONS),
);

/** Records a reset or a settlement, which invalidates this level's rejections in every cache. */
export function recordCorrection(
  {
    blocked,
    space,
  }: { readonly blocked: BoundedCache<CachedRejection>; readonly space: LimitSpace },
  level: string,
  nowMs: number,
): void {
  recordChange(blocked, [level], nowMs);
  blocked.set(correctionKey(level), changeMarker(nowMs), nowMs);
  if (space.isInline) corrections.set(changeKey(level), nowMs, nowMs);
}

/** Whether this isolate has reset or settled one of these levels at or after `sinceMs`. */
export function wasCorrected(
  blocked: BoundedCache<CachedRejection>,
  levels: readonly string[],
  sinceMs: number,
  nowMs: number,
): boolean {
  return levels.some((level) => {
    const localCorrectionAtMs = blocked.get(correctionKey(level), nowMs)?.receivedAtMs ?? -1;
    return Math.max(localCorrectionAtMs, corrections.get(changeKey(level), nowMs) ?? -1) >= sinceMs;
  });
}

function changeMarker(nowMs: number): CachedRejection {
  return { results: [], costs: [], revisions: [], sentAtMs: nowMs, receivedAtMs: nowMs };
}

function correctionKey(level: string): string {
  return rejectionKey(["corrected", level]);
}

/**
 * Returns the cache key of a level's change marker. It cannot collide with the key of a cached check, because no level
 * is named `changed`.
 */
function changeKey(level: string): string {
  return rejectionKey(["changed", level]);
}

/** Returns the cached results with their delays adjusted to the current time, or null if the store must be queried. */
export function reuseRejection(
  { results, costs, revisions, sentAtMs, receivedAtMs }: CachedRejection,
  checks: readonly CheckInput[],
  nowMs: number,
): readonly PolicyResult[] | null {
  const isDifferentCheck = checks.some(({ policy, cost }, i) => {
    const isCheaper = cost < (costs[i] ?? Number.POSITIVE_INFINITY);
    const newerBy = policy.revision - (revisions[i] ?? 0);
    const isOtherPlan = LIMIT_FIELDS.some(
      (number) => policy[number] !== results[i]?.policy[number],
    );
    const isOtherCost = isCheaper || (hasCostSpecificDelay(policy) && cost !== costs[i]);
    return isOtherCost || newerBy > 0 || (newerBy === 0 && isOtherPlan);
  });
  const elapsedMs = Math.floor(nowMs - receivedAtMs);
  if (isDifferentCheck || elapsedMs < 0 || nowMs - sentAtMs >= validForMs(results)) return null;
  return results.map(({ policy, verdict }, i) => {
    const adjusted = {
      ...verdict,
      resetMs: Math.max(0, verdict.resetMs - elapsedMs),
      retryAfterMs: Math.max(0, verdict.retryAfterMs - elapsedMs),
    };
    const check = checks[i];
    if (check === undefined || check.cost <= (costs[i] ?? 0)) return { policy, verdict: adjusted };
    const adjust = isGcra(check.policy) ? gcraResultAtCost : windowResultAtCost;
    return { policy, verdict: adjust(check.cost, policy, adjusted) };
  });
}

/**
 * Derives the result of a window or quota for a higher cost. A quota may have allowed the lower cost while another
 * policy of the same check rejected it.
 */
function windowResultAtCost(
  cost: number,
  _: PolicyResult["policy"],
  verdict: CheckResult,
): CheckResult {
  if (!verdict.allowed || cost <= verdict.remaining) return verdict;
  return { ...verdict, allowed: false, retryAfterMs: verdict.resetMs };
}

/** Derives the result of `gcra` for a higher cost. */
function gcraResultAtCost(
  cost: number,
  policy: PolicyResult["policy"],
  verdict: CheckResult,
): CheckResult {
  const retryAfterMs = Math.max(
    verdict.retryAfterMs,
    timeUntilAvailableMs(cost, policy, verdict.resetMs),
  );
  return { ...verdict, allowed: retryAfterMs === 0, retryAfterMs };
}

/**
 * Returns the time until `cost` units are available. The level is empty after `resetMs`, and a check is allowed once at
 * most `burst - cost` units are in use. The result can exceed the store's by a millisecond, because `resetMs` is
 * rounded up.
 */
function timeUntilAvailableMs(
  cost: number,
  policy: PolicyResult["policy"],
  resetMs: number,
): number {
  const { limit, windowMs, burst } = policy;
  return Math.max(0, resetMs - Math.floor(((burst - cost) * windowMs) / limit));
}
