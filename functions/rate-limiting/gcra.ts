/**
 * @module
 * The algorithm `gcra`: the generic cell rate algorithm (ITU-T I.371). Each key has a level that rises with what it
 * uses and drains steadily. A quota's level resets when a new period begins. One atomic step evaluates both, using the
 * store's clock.
 *
 * Invariants:
 *
 * 1. Checks that are evaluated together are all charged, or none. A check that is rejected consumes nothing.
 * 2. The clock of the caller is never read, so callers whose clocks differ share one limit.
 * 3. A level records the newest policy that has evaluated it. A call with an older stored policy evaluates nothing and gets
 *    the newer one back. Usage carries over when a policy changes. During a change, no interval admits more than the
 *    larger burst plus what the faster rate of the two allows in that time.
 * 4. A level whose recorded revision is older than `since` belongs to a deleted policy of the same name. It counts as
 *    empty.
 */

import { shortHash } from "../../shared/kernel/encoding/short-hash.ts";
import { UpstreamError } from "../../shared/kernel/errors.ts";
import { PERIOD_MS } from "../../shared/protocols/rate-limiting/limits.ts";
import type {
  Hold,
  LevelRules,
  Rate,
} from "../../shared/protocols/rate-limiting/store-operations.ts";
import type { LimiterContext, LimitStore, Timeout } from "./context.ts";
import type { CheckResult } from "./decision.ts";
import { isInline, type Policy, periodOf } from "./policy.ts";
import { cachedPeriods } from "./quota/periods.ts";
import { limitKeys } from "./redis/keys.ts";

/** A key's usage of a policy: where it is stored, and the rate at which it is counted. */
export interface Level {
  readonly key: string;
  readonly level: string;
  readonly rate: Rate;
  /** Quotas only. Returns the periods around the current time, or around `storeNowMs` if given. */
  readonly periods?: (storeNowMs?: number) => readonly number[];
  /** Quotas only. See `LevelRules`. */
  readonly extraTtlMs?: number;
  /** The names under which the level may be stored, if that is not just `level`. A new level gets the first. */
  readonly names?: readonly string[] | undefined;
}

/**
 * Builds the level of a key. For the window and bucket algorithms, which store no levels, `level` serves only as a key
 * in the isolate's caches.
 */
export function buildLevel(
  { space, attempts }: LimiterContext,
  policy: Policy,
  key: string,
): Level {
  const { name, counter = name, levelNames, timeZone, resetDay } = policy;
  const keys = limitKeys(space);
  const toKey = (text: string) => (timeZone === undefined ? keys.level : keys.quota)(text, key);
  const level = { key, level: toKey(counter), names: levelNames?.map(toKey), rate: policy };
  if (timeZone === undefined) return level;
  const periods = (storeNowMs?: number) => {
    const nowMs = storeNowMs ?? attempts.clock();
    const { first, startsMs } = cachedPeriods(
      { period: periodOf(policy), timeZone, resetDay },
      nowMs,
    );
    return [first, ...startsMs];
  };
  // Under a later day, the same period ends up to a month later. If its level were gone by then, it would start again.
  const extraTtlMs = isInline(policy) && periodOf(policy) === "month" ? PERIOD_MS.month : 0;
  return { ...level, periods, extraTtlMs };
}

export interface GcraCheck extends Level {
  /** The units to consume, from 1 to the rate's burst. */
  readonly cost: number;
}

export interface LevelResults {
  readonly kind: "judged";
  /** Whether all checks were allowed. */
  readonly allowed: boolean;
  readonly verdicts: readonly CheckResult[];
  /** The rate that was applied to each check: the one that was sent, or a newer one. */
  readonly rates: readonly Rate[];
  /** Whether a level had recorded a newer policy than the one that was sent. */
  readonly wasStale: boolean;
}

/** How many times a call is resent after the store has corrected its policy or its periods. */
export const CORRECTIONS_MAX = 3;

export interface GcraOptions {
  /** The timeout of the next round trip. */
  readonly timeout?: () => Timeout;
  /** True charges the costs, a hold reserves them, and false only reads. */
  readonly charges: boolean | Hold;
}

/**
 * Evaluates checks as one decision. Takes one round trip, plus another if a level has recorded a newer policy, or if
 * the clocks of the Worker and the store differ by more than a quota's period. A call that gets no reply may still have
 * charged.
 *
 * @throws UpstreamError if the store fails, or if the policies change on every attempt
 */
export async function evaluateLevels(
  store: LimitStore,
  initialChecks: readonly GcraCheck[],
  { charges, timeout }: GcraOptions,
): Promise<LevelResults> {
  let checks = initialChecks;
  let wasStale = false;
  for (let corrections = 0; corrections <= CORRECTIONS_MAX; corrections += 1) {
    const rates = checks.map(({ rate }) => rate);
    const storeChecks = checks.map((check) => ({ ...toLevelRules(check), cost: check.cost }));
    const reply = await store.run("judgeLevels", { checks: storeChecks, charges }, timeout?.());
    if (reply.kind === "judged") {
      const verdicts = reply.verdicts.map(({ allowed, ...rest }, i) => {
        return { allowed, limit: rates[i]?.limit ?? 0, ...rest };
      });
      return { ...reply, verdicts, rates, wasStale };
    }
    if (reply.kind === "clock") {
      checks = checks.map((check) => withStoreClock(check, reply.storeNowMs));
    } else {
      wasStale = true;
      checks = checks.map((check, i) => ({ ...check, rate: reply.newer[i] ?? check.rate }));
    }
  }
  throw tooManyCorrections(store);
}

/** Builds the error for a call whose policy or periods were outdated on every attempt. */
export function tooManyCorrections({ dependency }: LimitStore): UpstreamError {
  return new UpstreamError({ dependency, fault: "refused", outcome: "not_applied" });
}

/** Converts a level to the form that is sent to the store. */
export function toLevelRules({
  key,
  level,
  names,
  rate,
  periods,
  extraTtlMs = 0,
}: Level): LevelRules {
  const { revision, since = 0, limit, windowMs, burst } = rate;
  const numbers = { revision, since, limit, windowMs, burst };
  const [first = level, ...aliases] = names ?? [];
  return { key, level: first, aliases, rate: numbers, periods: periods?.() ?? null, extraTtlMs };
}

/** Returns a copy of the level whose periods follow the store's clock. */
export function withStoreClock<LevelType extends Level>(
  level: LevelType,
  storeNowMs: number,
): LevelType {
  const { periods } = level;
  return periods === undefined ? level : { ...level, periods: () => periods(storeNowMs) };
}

/** Derives the id of a hold from a reservation. Levels identify their holds by positive integers. */
export function toHoldId(reservation: string): number {
  return 1 + Number.parseInt(shortHash(reservation).slice(0, 13), 16);
}
