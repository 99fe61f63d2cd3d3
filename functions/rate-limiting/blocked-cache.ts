/**
 * @module
 * Caches the checks that this isolate has rejected, so that a flood of them costs no round trip.
 *
 * It rejects from memory only if the store has said exactly when the check may pass, only until then, and at most for
 * `BLOCKED_MS_MAX`, so that changes from other isolates soon take effect. A cached rejection also holds for a higher
 * cost, if that cost's retry delay follows from it. It does not hold for a newer policy, for other limits of the same revision
 * (another plan), or after this isolate has changed the usage.
 */
import {
  type BoundedCache,
  type BoundedCacheOptions,
  boundedCache,
} from "../../shared/kernel/bounded-cache.ts";
import { shortHash } from "../../shared/kernel/encoding/short-hash.ts";
import { isolateWide } from "../../shared/kernel/isolate-wide.ts";
import type { CheckResult, Judged } from "./decision.ts";
import { retryAfterMsOf } from "./decision.ts";
import { isGcra, type Policy } from "./policy.ts";
import type { LimitSpace } from "./redis/keys.ts";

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
function saysExactlyWhen({ policy, verdict }: Judged, cost: number): boolean {
  const { allowed, resetMs, retryAfterMs } = verdict;
  if (policy.algorithm === "quota") return allowed || retryAfterMs === resetMs;
  if (!isGcra(policy)) return true;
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
  const hasChanged = levels.some(
    (level) => (blocked.get(changeKey(level), nowMs)?.toldAtMs ?? -1) > remembered.sentAtMs,
  );
  if (hasChanged || wasCorrected(blocked, levels, remembered.sentAtMs, nowMs)) return null;
  return stillBlocked(remembered, asked, nowMs);
}

/** Whether a rejection may be cached. */
export function isExact({ judged, costs }: Blocked): boolean {
  return judged.every((one, i) => saysExactlyWhen(one, costs[i] ?? 0));
}

/** The verdicts for a check that has waited for this rejection, or null if it did not hold when that check arrived. */
export function sharedRejection(
  rejection: Blocked,
  asked: readonly CheckInput[],
  arrivedAtMs: number,
): readonly Judged[] | null {
  const { judged, costs, sentAtMs, toldAtMs } = rejection;
  const holds = isExact(rejection)
    ? arrivedAtMs - sentAtMs < Math.min(holdsForMs(judged), BLOCKED_MS_MAX)
    : arrivedAtMs <= sentAtMs && asked.every(({ cost }, i) => cost === costs[i]);
  return holds ? stillBlocked({ ...rejection, sentAtMs: toldAtMs }, asked, toldAtMs) : null;
}

/** A rejection by these says nothing about the retry delay of a higher cost, or about the next window. */
function isOpaque({ algorithm }: Pick<Policy, "algorithm">): boolean {
  return algorithm === "sliding-window" || algorithm === "token-bucket";
}

function holdsForMs(judged: readonly Judged[]): number {
  const ends = judged.flatMap(({ policy, verdict }) => (isOpaque(policy) ? verdict.resetMs : []));
  return Math.min(retryAfterMsOf(judged), ...ends);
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
  for (const level of levels) blocked.set(changeKey(level), markAt(nowMs), nowMs);
}

/** When levels were last reset or settled. The middleware and `kv.limiter` each have their own cache of rejections. */
const corrections = /* @__PURE__ */ isolateWide("limiter-corrections@1", () =>
  boundedCache<number>(BLOCKED),
);

/** Notes a reset or a settlement, which invalidates the rejections by this level in every cache that can have one. */
export function noteCorrection(
  { blocked, space }: { readonly blocked: BoundedCache<Blocked>; readonly space: LimitSpace },
  level: string,
  nowMs: number,
): void {
  noteChange(blocked, [level], nowMs);
  blocked.set(correctionKey(level), markAt(nowMs), nowMs);
  if (space.isInline) corrections.set(changeKey(level), nowMs, nowMs);
}

/** Whether this isolate has reset or settled one of these levels at or after `sinceMs`. */
export function wasCorrected(
  blocked: BoundedCache<Blocked>,
  levels: readonly string[],
  sinceMs: number,
  nowMs: number,
): boolean {
  return levels.some((level) => {
    const here = blocked.get(correctionKey(level), nowMs)?.toldAtMs ?? -1;
    return Math.max(here, corrections.get(changeKey(level), nowMs) ?? -1) >= sinceMs;
  });
}

function markAt(nowMs: number): Blocked {
  return { judged: [], costs: [], revisions: [], sentAtMs: nowMs, toldAtMs: nowMs };
}

function correctionKey(level: string): string {
  return memoryKey(["corrected", level]);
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
    const isOtherCost = isCheaper || (isOpaque(policy) && cost !== costs[i]);
    return isOtherCost || newerBy > 0 || (newerBy === 0 && isOtherPlan);
  });
  const goneMs = Math.floor(nowMs - toldAtMs);
  if (isOther || goneMs < 0 || nowMs - sentAtMs >= holdsForMs(judged)) return null;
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
