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
 * 3. A level records the newest policy that has evaluated it. A call with an older policy evaluates nothing and gets
 *    the newer one back. Usage carries over when a policy changes. So during a change, no interval admits more than the
 *    larger burst plus what the faster rate of the two allows in that time.
 * 4. A level that only knows policies from before `since` belongs to a deleted policy of the same name. It counts as empty.
 */

import { shortHash } from "../../shared/kernel/encoding/short-hash.ts";
import { UpstreamError } from "../../shared/kernel/errors.ts";
import type {
  Hold,
  LevelRules,
  Rate,
} from "../../shared/protocols/rate-limiting/store-operations.ts";
import type { LimiterAccess, LimitStore, Timeout } from "./context.ts";
import type { CheckResult } from "./decision.ts";
import { type Policy, periodOf } from "./policy.ts";
import { knownPeriods } from "./quota/periods.ts";
import { limitKeys } from "./redis/keys.ts";

/** What a key has used of a policy: where the store has it, and by which rules it counts. */
export interface Level {
  readonly key: string;
  readonly level: string;
  readonly rate: Rate;
  /** Only of a quota: its periods around now, or around the time by the clock of the store. */
  readonly periods?: (storeNowMs?: number) => readonly number[];
  /** Numbers by which other policies of the same name count (`counter-names.ts`). */
  readonly others?: ReadonlySet<string> | undefined;
}

/** With an algorithm that has no levels, `level` only names the key in memory. */
export function levelOf({ space, attempts }: LimiterAccess, policy: Policy, key: string): Level {
  const { name, counter = name, others, timeZone } = policy;
  const keys = limitKeys(space);
  if (timeZone === undefined) return { key, level: keys.level(counter, key), rate: policy, others };
  const periods = (storeNowMs?: number) => {
    const nowMs = storeNowMs ?? attempts.clock();
    const { first, startsMs } = knownPeriods(periodOf(policy), timeZone, nowMs);
    return [first, ...startsMs];
  };
  return { key, level: keys.quota(counter, key), rate: policy, periods };
}

export interface GcraCheck extends Level {
  /** Units, 1 to the rate's burst. */
  readonly cost: number;
}

export interface GcraVerdicts {
  readonly kind: "judged";
  /** Whether all passed. */
  readonly allowed: boolean;
  readonly verdicts: readonly CheckResult[];
  /** By what each check was judged: the rate of the call, or a newer one. */
  readonly rates: readonly Rate[];
  /** Whether a level knew a newer policy than the call. */
  readonly wasStale: boolean;
}

/** How often one call may be corrected. */
export const CORRECTIONS_MAX = 3;

export interface GcraOptions {
  /** The timeout of the next round trip. */
  readonly timeout?: () => Timeout;
  /** False to look only: then nothing changes. A hold reserves the costs. */
  readonly charges: boolean | Hold;
}

/**
 * Judges checks together. One round trip; one more when a level knows a newer policy, or when the clocks of Worker and store
 * are more than a period of a quota apart. A call without an answer may have charged.
 *
 * @throws UpstreamError also when the policies change with every attempt
 */
export async function judgeGcra(
  store: LimitStore,
  given: readonly GcraCheck[],
  { charges, timeout }: GcraOptions,
): Promise<GcraVerdicts> {
  let checks = given;
  let wasStale = false;
  for (let corrections = 0; corrections <= CORRECTIONS_MAX; corrections += 1) {
    const rates = checks.map(({ rate }) => rate);
    const asked = checks.map((check) => ({ ...rulesOf(check), cost: check.cost }));
    const reply = await store.run("judgeLevels", { checks: asked, charges }, timeout?.());
    if (reply.kind === "judged") {
      const verdicts = reply.verdicts.map(({ allowed, ...rest }, i) => {
        return { allowed, limit: rates[i]?.limit ?? 0, ...rest };
      });
      return { ...reply, verdicts, rates, wasStale };
    }
    if (reply.kind === "clock") {
      checks = checks.map((check) => byClock(check, reply.storeNowMs));
    } else {
      wasStale = true;
      checks = checks.map((check, i) => ({ ...check, rate: reply.newer[i] ?? check.rate }));
    }
  }
  throw neverAgreed(store);
}

/** Each answer of the store has corrected the call. */
export function neverAgreed({ dependency }: LimitStore): UpstreamError {
  return new UpstreamError({ dependency, fault: "refused", outcome: "not_applied" });
}

/** What the store is told of a policy. */
export function rulesOf({ key, level, rate, periods, others = NONE }: Level): LevelRules {
  const { revision, since = 0, limit, windowMs, burst } = rate;
  const numbers = { revision, since, limit, windowMs, burst };
  return { key, level, rate: numbers, periods: periods?.() ?? null, others: [...others] };
}

const NONE: ReadonlySet<string> = new Set();

/** The same level, with its periods around the time by the clock of the store. */
export function byClock<Given extends Level>(level: Given, storeNowMs: number): Given {
  const { periods } = level;
  return periods === undefined ? level : { ...level, periods: () => periods(storeNowMs) };
}

/** A level names its holds by numbers above 0. */
export function holdIdOf(reservation: string): number {
  return 1 + Number.parseInt(shortHash(reservation).slice(0, 13), 16);
}
