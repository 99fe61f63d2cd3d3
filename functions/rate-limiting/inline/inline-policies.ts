/**
 * @module
 * Policies that an app hands to `rateLimit`. What is wrong with one of a fixed list is said when the limiter is made, and not to its
 * callers.
 */
import { assert } from "../../../shared/kernel/assert.ts";
import { PLAIN_NAME } from "../../../shared/kernel/name-rule.ts";
import { isTimeZone } from "../../../shared/kernel/time-zone.ts";
import { warnOnce } from "../../../shared/kernel/warn-once.ts";
import { CHECKS_MAX } from "../check.ts";
import {
  ALGORITHMS,
  type Algorithm,
  hasBurst,
  hasLevels,
  isGcra,
  ON_ERROR,
  type OnError,
  type Policy,
  type PolicyDefinition,
  type QuotaDefinition,
  quotaOf,
} from "../policy.ts";
import { PERIODS } from "../quota/periods.ts";
import { counterOf } from "./counter-names.ts";

/** A policy that the app brings itself. It shares nothing with a stored policy of the same name. */
export interface InlinePolicy extends Named {
  readonly algorithm: Algorithm;
  /** Units per window, 1 to 1,000,000. */
  readonly limit: number;
  /** 1 to 31 days. */
  readonly windowMs: number;
  /** Units that may pass at once. Only with `gcra` and `token-bucket`. Default: the limit. */
  readonly burst?: number | undefined;
}

/**
 * A limit that starts anew with each day, week or month.
 *
 * @example
 * { name: "plan", algorithm: "quota", limit: 10_000, period: "month", timeZone: "Europe/Berlin", onError: "open" }
 */
export interface InlineQuota
  extends Pick<QuotaDefinition, "algorithm" | "limit" | "period">,
    Named {
  /** A name of the IANA database, such as `Europe/Berlin`. A new period begins at its midnight. Default `UTC`. */
  readonly timeZone?: string | undefined;
}

interface Named {
  /**
   * Appears in the headers. 1 to 128 characters of `A-Z a-z 0-9 . _ ~ : @ -`. Limiters with the same name and numbers count
   * together. With other numbers they count apart, and the log says so. Policies that a function chooses count together
   * whatever their limits are, and apart from those of a list.
   */
  readonly name: string;
  /** Whether requests fail (`closed`) or pass (`open`) while the store does not answer. Default `closed`. */
  readonly onError?: OnError | undefined;
  /**
   * Raise it with every deployment that changes the policy: while the old and the new version both run, the higher
   * revision counts for both. So it also stays in force after a rollback, and the log says so. Default 1. It has no effect in a policy that a function chooses.
   */
  readonly revision?: number | undefined;
}

export type InlinePolicies = readonly (InlinePolicy | InlineQuota)[];

/** @param store where they count, see `counterOf` */
export function inlinePolicies(given: InlinePolicies, store: string): readonly Policy[] {
  return checked(given).map((policy) => ({ ...policy, ...counterOf(policy.name, policy, store) }));
}

/**
 * Policies that were chosen for one request. The isolate keeps nothing of them.
 *
 * Their counters are named without limit and burst, so that a count outlasts a change of plan. Only `gcra` can convert a count to
 * another window. All have one revision, or a plan with a higher one would go on judging after the customer has left it.
 */
export function policiesOfRequest(given: InlinePolicies): readonly Policy[] {
  return checked(given).map((policy) => {
    const { name, algorithm, windowMs } = policy;
    // A bucket stores what is left of its burst, which says nothing under another one.
    assert(
      algorithm !== "token-bucket",
      `the policy ${name} comes from a function, so it cannot be a token-bucket. Take gcra`,
    );
    const counter = `${name} ${algorithm}/${isGcra(policy) ? "" : windowMs}`;
    return { ...policy, revision: 1, counter };
  });
}

function checked(given: InlinePolicies): readonly Policy[] {
  assert(
    Array.isArray(given) && given.length >= 1 && given.length <= CHECKS_MAX,
    "`policies` must have 1 to 8 entries",
  );
  const names = new Set(given.map(({ name }) => name).filter(isName));
  assert(
    names.size === given.length,
    "each policy needs its own `name`, of 1 to 128 characters of A-Z a-z 0-9 . _ ~ : @ -",
  );
  const definitions = given.map(definitionOf);
  assert(
    definitions.length === 1 || definitions.every(hasLevels),
    "several `policies` must all have the algorithm gcra or quota",
  );
  return definitions.map((definition, i) => {
    const { name = "", revision = 1 } = given[i] ?? {};
    return { ...definition, name, revision };
  });
}

/** In JavaScript a name can be a number, which would pass as its text. */
function isName(name: unknown): boolean {
  return typeof name === "string" && PLAIN_NAME.test(name);
}

function definitionOf(policy: InlinePolicy | InlineQuota): PolicyDefinition {
  const { algorithm, limit, onError = "closed", revision = 1 } = policy;
  checkOneOf(policy, "algorithm", [...ALGORITHMS, "quota"]);
  checkNumbers(policy, { limit, revision });
  if (onError !== "closed") checkOneOf(policy, "onError", ON_ERROR);
  if (!hasBurst(algorithm) && "burst" in policy && policy.burst !== limit) {
    warnOfIgnored(policy, ["burst"]);
  }
  if (policy.algorithm === "quota") {
    warnOfIgnored(policy, ["windowMs"]);
    const { period, timeZone = "UTC" } = policy;
    checkOneOf(policy, "period", PERIODS);
    assert(
      isTimeZone(timeZone),
      "`timeZone` must be a time zone of the IANA database, such as Europe/Berlin, or UTC",
    );
    return quotaOf({ algorithm: "quota", limit, onError, period, timeZone });
  }
  warnOfIgnored(policy, ["period", "timeZone"]);
  const { windowMs, burst = limit } = policy;
  checkNumbers(policy, { windowMs, burst });
  return { algorithm, limit, windowMs, burst: hasBurst(algorithm) ? burst : limit, onError };
}

/** A stored policy with such a setting is rejected. The middleware has always accepted it, so it only warns. */
function warnOfIgnored(policy: InlinePolicy | InlineQuota, settings: readonly string[]): void {
  for (const setting of settings) {
    if (Reflect.get(policy, setting) === undefined) continue;
    warnOnce(
      `rateLimit: \`${setting}\` of the policy "${policy.name}" has no effect with the algorithm ${policy.algorithm}. Remove it, or choose another algorithm.`,
    );
  }
}

/** A value of `env` is a text, also when it looks like a number. */
function checkNumbers({ name }: Named, numbers: Readonly<Record<string, unknown>>): void {
  for (const [setting, value] of Object.entries(numbers)) {
    assert(
      Number.isSafeInteger(value) && Number(value) >= 1,
      `\`${setting}\` of the policy ${name} must be a whole number above 0, and is ${textOf(value)}`,
    );
  }
}

function checkOneOf<Given extends Named>(
  policy: Given,
  setting: keyof Given & string,
  values: readonly string[],
): void {
  const value = policy[setting];
  assert(
    values.some((one) => one === value),
    `\`${setting}\` of the policy ${policy.name} must be ${values.join(", ")}, and is ${textOf(value)}`,
  );
}

function textOf(value: unknown): string {
  return value === undefined ? "missing" : (JSON.stringify(value) ?? typeof value);
}
