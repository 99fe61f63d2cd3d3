/**
 * @module
 * `gcra` and quotas, following the same rules as gcra-state.lua, quota.lua, gcra-decision.lua, gcra.lua and
 * settle-gcra.lua in `functions/rate-limiting/redis/`. The reasoning is in those scripts.
 * `test/stores/parity.redis.test.ts` of that pattern checks that both give the same results.
 */
import {
  type CallOf,
  EXACT_INTEGER_MAX,
  HOLDS_MAX,
  LEVEL_TTL_MS_MIN,
  type LevelRules,
  type Rate,
  type ReplyOf,
} from "../../shared/protocols/rate-limiting/store-operations.ts";
import { effectiveUnits, type StepContext, settleOnce } from "./idempotency.ts";

/** How long a quota's level is retained after its period ends. */
const QUOTA_MARGIN_MS = 3_600_000;

interface StoredLevel {
  /** The usage. Each unit adds `windowMs`, and each millisecond drains `limit`. */
  level: number;
  /** The time at which `level` was computed. For a quota, the number of the period. */
  readonly at: number;
  /** When a check first noticed that the clock had stepped back to before `at`, or 0. */
  readonly backMs: number;
  readonly rate: Rate;
  /** The active reservations, earliest expiry first. */
  holds: readonly { readonly id: number; readonly units: number; readonly untilMs: number }[];
}

/** A stored level, advanced to the current time. */
interface CurrentLevel extends StoredLevel {
  /**
   * The amount that one unit adds to `level`: `windowMs` for GCRA, and 1 for a quota. A quota's level is multiplied by
   * `windowMs` when it is stored.
   */
  readonly unit: number;
  /** `rules.level` is the name to write. */
  readonly rules: LevelRules;
  /** The part of `level` that is stored under other names. */
  readonly elsewhere: number;
  readonly nowMs: number;
  /** The time until the level resumes draining. Nonzero only if the clock has stepped back. */
  readonly behindMs: number;
  /** Quotas only. The time until the period ends. */
  readonly leftMs?: number;
  readonly newer: Rate | null;
  /** Whether the level must be written even if nothing is charged. */
  readonly isOutdated: boolean;
  /** Whether the level had the hold that this call releases. */
  readonly wasHeld: boolean;
}

export function judgeLevels(
  context: StepContext,
  { checks, charges, ends = 0 }: CallOf<"judgeLevels">,
): ReplyOf<"judgeLevels"> {
  const evaluated = [];
  for (const { cost, ...rules } of checks) {
    let state = findLevel(context, rules, ends);
    // Other objects are already charging this check, so it cannot be restarted. Apply the newer rate instead.
    if (state?.wasHeld && state.newer)
      state = findLevel(context, { ...rules, rate: state.newer }, ends);
    if (state === null) return { kind: "clock", storeNowMs: context.nowMs };
    const waitMs = state.wasHeld ? 0 : computeWaitMs(state, cost, typeof charges === "object");
    evaluated.push({ found: state, cost, waitMs });
  }
  const newer = evaluated.map(({ found: state }) => state.newer);
  if (newer.some((rate) => rate !== null)) return { kind: "stale", newer };
  const allowed = evaluated.every(({ waitMs }) => waitMs === 0);
  const charge = allowed && charges;
  for (const { found: state, cost } of evaluated) {
    if (charge === true) state.level += cost * state.unit;
    else if (charge) {
      const hold = { id: charge.id, units: cost, untilMs: context.nowMs + charge.ttlMs };
      state.holds = [...state.holds, hold].sort((a, b) => a.untilMs - b.untilMs);
    }
    if (charge || (charges && state.isOutdated) || state.wasHeld) saveLevel(context, state);
  }
  const verdicts = evaluated.map(({ found: state, waitMs }) => toResult(state, waitMs));
  return { kind: "judged", allowed, verdicts };
}

export function settleLevel(
  context: StepContext,
  call: CallOf<"settleLevel">,
): ReplyOf<"settleLevel"> {
  const state = findLevel(context, call, call.ends);
  if (state === null) return { kind: "clock", storeNowMs: context.nowMs };
  if (state.newer) return { kind: "stale", newer: [state.newer] };
  return settleOnce(context, call, () => {
    const { limit, burst } = state.rate;
    const { level, elsewhere, unit } = state;
    const usage = { used: level - elsewhere, usedMax: (burst + limit) * unit - elsewhere };
    const delta = effectiveUnits(call.units * state.unit, usage);
    state.level += delta;
    if (delta !== 0 || state.wasHeld) saveLevel(context, state);
    const { allowed, ...rest } = toResult(state, computeWaitMs(state, 1, false));
    return { units: Math.floor(delta / state.unit + 0.5), facts: { allowed, limit, ...rest } };
  });
}

/** Reads the level under its name and its aliases, like `find_level`. */
function findLevel(context: StepContext, rules: LevelRules, ends: number): CurrentLevel | null {
  const usageOf = (state: CurrentLevel) => state.level + heldUnits(state) * state.unit;
  const [first = rules.level, ...aliases] = [rules.level, ...rules.aliases].filter(
    (level) => !isOfNamesake(context, rules, level),
  );
  let found = readLevel(context, { ...rules, level: first }, ends);
  if (found === null) return null;
  let total = usageOf(found);
  for (const level of aliases) {
    const state = readLevel(context, { ...rules, level }, ends);
    if (state === null) return null;
    total += usageOf(state);
    if (state.wasHeld || (usageOf(state) > usageOf(found) && !found.wasHeld)) found = state;
  }
  const elsewhere = total - usageOf(found);
  return { ...found, level: found.level + elsewhere, elsewhere };
}

/** Like `is_of_namesake`. */
function isOfNamesake({ rows }: StepContext, rules: LevelRules, level: string): boolean {
  const stored = rules.aliases.length > 0 && rows.ofKey(rules.key).get<StoredLevel>(level);
  if (!stored) return false;
  const { revision, limit, windowMs } = rules.rate;
  const hasOtherWindow = stored.rate.windowMs !== windowMs;
  if (rules.periods) return hasOtherWindow;
  return level !== rules.level && revision > 0 && (hasOtherWindow || stored.rate.limit !== limit);
}

/** Returns null if the call's periods do not include the current one. */
function readLevel(
  { rows, nowMs }: StepContext,
  rules: LevelRules,
  ends: number,
): CurrentLevel | null {
  const { revision, since = 0, limit, windowMs, burst } = rules.rate;
  const stored = rows.ofKey(rules.key).get<StoredLevel>(rules.level);
  const isInline = rules.aliases.length > 0;
  const acceptsNewer = !isInline || revision === 0;
  const previous = stored && stored.rate.revision >= since ? stored : undefined;
  const advanced = rules.periods
    ? advanceQuotaLevel(previous, rules.periods, nowMs)
    : advanceGcraLevel(previous, rules, nowMs);
  if (advanced === null) return null;
  const activeHolds = previous?.holds.filter(({ untilMs }) => untilMs > nowMs) ?? [];
  const holds = activeHolds.filter(({ id }) => id !== ends);
  return {
    ...advanced,
    unit: rules.periods ? 1 : windowMs,
    rules,
    elsewhere: 0,
    nowMs,
    rate: { revision, limit, windowMs, burst },
    holds,
    wasHeld: holds.length < activeHolds.length,
    newer: acceptsNewer && previous && previous.rate.revision > revision ? previous.rate : null,
    isOutdated:
      previous !== undefined &&
      (advanced.isOutdated || previous.rate.limit !== limit || previous.rate.revision < revision),
  };
}

type AdvancedLevel = Pick<
  CurrentLevel,
  "level" | "at" | "backMs" | "behindMs" | "leftMs" | "isOutdated"
>;

function advanceGcraLevel(
  previous: StoredLevel | undefined,
  { rate }: LevelRules,
  nowMs: number,
): AdvancedLevel {
  if (previous === undefined)
    return { level: 0, at: nowMs, backMs: 0, behindMs: 0, isOutdated: false };
  let { level, at, backMs } = previous;
  if (at <= nowMs) backMs = 0;
  else if (backMs === 0 || backMs > nowMs) backMs = nowMs;
  const fromMs = backMs > 0 ? Math.min(at, backMs + rate.windowMs) : at;
  if (nowMs >= fromMs) {
    [level, at, backMs] = [Math.max(0, level - previous.rate.limit * (nowMs - fromMs)), nowMs, 0];
  }
  const hasWindowChanged = previous.rate.windowMs !== rate.windowMs;
  if (hasWindowChanged) {
    const levelMax = Math.max(EXACT_INTEGER_MAX, (rate.burst + rate.limit) * rate.windowMs);
    level = Math.min(levelMax, Math.ceil((level / previous.rate.windowMs) * rate.windowMs));
  }
  const isOutdated = hasWindowChanged || previous.backMs !== backMs;
  return { level, at, backMs, behindMs: Math.max(0, fromMs - nowMs), isOutdated };
}

function advanceQuotaLevel(
  previous: StoredLevel | undefined,
  [first = 0, ...startsMs]: readonly number[],
  nowMs: number,
): AdvancedLevel | null {
  const i = startsMs.findLastIndex((startMs) => startMs <= nowMs);
  const [endMs, nextEndMs] = startsMs.slice(i + 1);
  if (i < 0 || endMs === undefined || nextEndMs === undefined) return null;
  const level = previous ? Math.floor(previous.level / previous.rate.windowMs + 0.5) : 0;
  const at = previous?.at ?? 0;
  const current = first + i;
  const quotaDefaults = { backMs: 0, behindMs: 0, isOutdated: false };
  if (at === current + 1) return { ...quotaDefaults, level, at, leftMs: nextEndMs - nowMs };
  return { ...quotaDefaults, level: at < current ? 0 : level, at: current, leftMs: endMs - nowMs };
}

/**
 * Returns the time until a check of this `cost` can be allowed. The candidates are the current time and the expiry of
 * each hold. Each candidate is delayed until the level has drained enough, and the earliest result wins.
 */
function computeWaitMs(state: CurrentLevel, cost: number, isHold: boolean): number {
  const { level, unit, holds, nowMs, leftMs, behindMs } = state;
  const { limit, burst } = state.rate;
  let heldUnitCount = heldUnits(state);
  let bestMs = Number.POSITIVE_INFINITY;
  for (const [i, { units, untilMs }] of [{ units: 0, untilMs: nowMs }, ...holds].entries()) {
    heldUnitCount -= units;
    if (
      (heldUnitCount > 0 && heldUnitCount + cost > burst) ||
      (isHold && holds.length - i >= HOLDS_MAX)
    )
      continue;
    const excess = level + (heldUnitCount + cost - burst) * unit;
    const drainMs = excess > 0 ? (leftMs ?? Math.ceil(excess / limit) + behindMs) : 0;
    bestMs = Math.min(bestMs, Math.max(untilMs - nowMs, drainMs));
  }
  return bestMs;
}

function heldUnits({ holds }: CurrentLevel): number {
  return holds.reduce((sum, { units }) => sum + units, 0);
}

function computeResetMs({ level, rate, holds, nowMs, leftMs, behindMs }: CurrentLevel): number {
  const drainMs = level > 0 ? Math.ceil(level / rate.limit) + behindMs : 0;
  return leftMs ?? Math.max(drainMs, (holds.at(-1)?.untilMs ?? nowMs) - nowMs);
}

function toResult(state: CurrentLevel, retryAfterMs: number) {
  const used = Math.ceil(state.level / state.unit) + heldUnits(state);
  const remaining = Math.max(0, state.rate.burst - used);
  return { allowed: retryAfterMs === 0, remaining, resetMs: computeResetMs(state), retryAfterMs };
}

function saveLevel({ rows }: StepContext, state: CurrentLevel): void {
  const { at, backMs, rate, holds, rules, leftMs } = state;
  const level = (state.level - state.elsewhere) * (rate.windowMs / state.unit);
  const marginMs = leftMs === undefined ? 0 : QUOTA_MARGIN_MS + (rules.extraTtlMs ?? 0);
  const ttlMs = Math.max(computeResetMs(state), LEVEL_TTL_MS_MIN) + marginMs;
  rows
    .ofKey(rules.key)
    .set(rules.level, { level, at, backMs, rate, holds } satisfies StoredLevel, ttlMs);
}
