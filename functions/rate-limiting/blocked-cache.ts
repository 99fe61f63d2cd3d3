/**
 * @module
 * Caches the checks that this isolate has rejected, so that a flood of them costs no round trip.
 *
 * It rejects from memory only if the algorithm says exactly when the check may pass, only until then, and at most for
 * `BLOCKED_MS_MAX`, so that changes from other isolates soon take effect. A cached rejection also holds for a higher
 * cost, which gets its own retry delay. It does not hold for a newer policy, for other limits of the same revision
 * (another plan), or after this isolate has changed the usage.
 */
import {
  type BoundedCache,
  type BoundedCacheOptions,
  boundedCache,
} from "../../shared/kernel/bounded-cache.ts";
import { isolateWide } from "../../shared/kernel/isolate-wide.ts";
import { shortHash } from "../../shared/kernel/short-hash.ts";
import type { CheckResult, Judged } from "./decision.ts";
import { retryAfterMsOf } from "./decision.ts";
import { isGcra, type Policy } from "./policy.ts";

const BLOCKED_MS_MAX = 1_000;

export const BLOCKED: BoundedCacheOptions = { entriesMax: 10_000, ttlMs: BLOCKED_MS_MAX };

export interface Blocked {
  readonly judged: readonly Judged[];
  readonly costs: readonly number[];
  /** The revisions of the policies that judged. */
  readonly revisions: readonly number[];
  /** When the store was asked, by the clock of the isolate. */
  readonly sentAtMs: number;
  /** When its answer came. Later callers get the times of that answer, less what has passed since. */
  readonly toldAtMs: number;
}

const NUMBERS = ["limit", "windowMs", "burst"] as const;

/** A check by the cached policy. */
export interface CheckInput {
  readonly policy: Pick<Policy, "algorithm" | "revision" | (typeof NUMBERS)[number]>;
  readonly cost: number;
}

/** Callers choose the names of levels, so eight of them can be long: then their hash is the name. */
const MEMORY_KEY_LENGTH_MAX = 256;

/** The name under which checks of these levels are remembered. */
export function memoryKey(levels: readonly string[]): string {
  const names = levels.join(" ");
  return names.length <= MEMORY_KEY_LENGTH_MAX ? names : shortHash(names);
}

/**
 * Whether this verdict may be remembered. Not if its times come from reservations: a settlement ends those at any moment, and
 * their times say nothing about a higher cost.
 */
export function saysExactlyWhen({ policy, verdict }: Judged, cost: number): boolean {
  const { allowed, resetMs, retryAfterMs } = verdict;
  if (policy.algorithm === "quota") return allowed || retryAfterMs === resetMs;
  if (!isGcra(policy)) return policy.algorithm === "fixed-window";
  return Math.abs(drainMsOf(cost, policy, resetMs) - retryAfterMs) <= 1;
}

/** What the isolate knows of checks of these levels, or null when the store must be asked. */
export function recall(
  blocked: BoundedCache<Blocked>,
  levels: readonly string[],
  asked: readonly CheckInput[],
  nowMs: number,
): readonly Judged[] | null {
  const remembered = blocked.get(memoryKey(levels), nowMs);
  if (remembered === undefined) return null;
  const isOutdated = levels.some((level) => {
    const change = blocked.get(changeKey(level), nowMs);
    if (change !== undefined && change.toldAtMs > remembered.sentAtMs) return true;
    return (corrections.get(changeKey(level), nowMs) ?? -1) >= remembered.sentAtMs;
  });
  return isOutdated ? null : stillBlocked(remembered, asked, nowMs);
}

/**
 * Notes that these levels have changed: a check was charged, or a key was reset. Refusals by any of them are then outdated,
 * also those whose answer is still on its way.
 */
export function noteChange(
  blocked: BoundedCache<Blocked>,
  levels: readonly string[],
  nowMs: number,
): void {
  blocked.delete(memoryKey(levels));
  for (const level of levels) {
    const change = { judged: [], costs: [], revisions: [], sentAtMs: nowMs, toldAtMs: nowMs };
    blocked.set(changeKey(level), change, nowMs);
  }
}

/** When levels were last reset or settled. The middleware and `kv.limiter` each have their own cache of rejections. */
const corrections = /* @__PURE__ */ isolateWide("limiter-corrections@1", () =>
  boundedCache<number>(BLOCKED),
);

/** Invalidates the rejections by this level in every cache of the isolate. */
export function noteCorrection(level: string, nowMs: number): void {
  corrections.set(changeKey(level), nowMs, nowMs);
}

/** Checks are never remembered under this name, because no level is called `changed`. */
function changeKey(level: string): string {
  return memoryKey(["changed", level]);
}

/** The remembered verdicts with their times as of now, or null when the store must be asked. */
export function stillBlocked(
  { judged, costs, revisions, sentAtMs, toldAtMs }: Blocked,
  asked: readonly CheckInput[],
  nowMs: number,
): readonly Judged[] | null {
  const isOther = asked.some(({ policy, cost }, i) => {
    const isCheaper = cost < (costs[i] ?? Number.POSITIVE_INFINITY);
    const newerBy = policy.revision - (revisions[i] ?? 0);
    const isOtherPlan = NUMBERS.some((number) => policy[number] !== judged[i]?.policy[number]);
    return isCheaper || newerBy > 0 || (newerBy === 0 && isOtherPlan);
  });
  const goneMs = Math.floor(nowMs - toldAtMs);
  if (isOther || goneMs < 0 || nowMs - sentAtMs >= retryAfterMsOf(judged)) return null;
  return judged.map(({ policy, verdict }, i) => {
    const later = {
      ...verdict,
      resetMs: Math.max(0, verdict.resetMs - goneMs),
      retryAfterMs: Math.max(0, verdict.retryAfterMs - goneMs),
    };
    const check = asked[i];
    if (check === undefined || check.cost <= (costs[i] ?? 0)) return { policy, verdict: later };
    const judge = isGcra(check.policy) ? atCost : inWindow;
    return { policy, verdict: judge(check.cost, policy, later) };
  });
}

/** The verdict of a window or a quota on a higher cost. A quota may have let the lower one pass, beside a policy that did not. */
function inWindow(cost: number, _: Judged["policy"], verdict: CheckResult): CheckResult {
  if (!verdict.allowed || cost <= verdict.remaining) return verdict;
  return { ...verdict, allowed: false, retryAfterMs: verdict.resetMs };
}

/** The verdict of `gcra` on a higher cost. */
function atCost(cost: number, policy: Judged["policy"], verdict: CheckResult): CheckResult {
  const retryAfterMs = Math.max(verdict.retryAfterMs, drainMsOf(cost, policy, verdict.resetMs));
  return { ...verdict, allowed: retryAfterMs === 0, retryAfterMs };
}

/**
 * All units are back after `resetMs`, and a check may pass as soon as all but `burst - cost` are: at most a millisecond later
 * than the store would say, because `resetMs` is rounded up.
 */
function drainMsOf(cost: number, policy: Judged["policy"], resetMs: number): number {
  const { limit, windowMs, burst } = policy;
  return Math.max(0, resetMs - Math.floor(((burst - cost) * windowMs) / limit));
}
