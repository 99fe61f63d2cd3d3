/**
 * @module
 * Policies that are defined in code and never stored: those of the middleware and of `kv.limiter`. A fixed list is validated
 * when the middleware is created, so a mistake fails at startup instead of failing requests.
 */
import { assert } from "../../../shared/kernel/assert.ts";
import { PLAIN_NAME } from "../../../shared/kernel/name-rule.ts";
import { warnOnce } from "../../../shared/kernel/warnings.ts";
import {
  hasConstantLimit,
  withCountableLimit,
} from "../../../shared/protocols/rate-limiting/limits.ts";
import { rejectMisspelledFields } from "../../../shared/protocols/rate-limiting/misspelled-fields.ts";
import { CHECKS_MAX } from "../check.ts";
import {
  type DefinitionInput,
  invalid,
  isPositiveInteger,
  parseDefinition,
  type SettingIssue,
} from "../parse-definition.ts";
import {
  type Algorithm,
  hasLevels,
  type OnError,
  type Policy,
  type QuotaDefinition,
} from "../policy.ts";
import { declareInList, withCounter } from "./counter-names.ts";

/** A policy that is defined in code. It shares no counters with a stored policy of the same name. */
export interface InlinePolicy extends CommonSettings {
  readonly algorithm: Algorithm;
  /** Units per window, an integer. 0 rejects every request and `Infinity` allows every one, without calling the store. */
  readonly limit: number;
  /** The length of the window. A fraction is rounded up. */
  readonly windowMs: number;
  /** Units that can be consumed at once. Only for `gcra` and `token-bucket`. Default: `limit`. */
  readonly burst?: number | undefined;
}

/**
 * A limit that resets every day, week or month.
 *
 * @example
 * const plan: InlineQuota = {
 *   name: "plan",
 *   algorithm: "quota",
 *   limit: 10_000,
 *   period: "month",
 *   timeZone: "Europe/Berlin",
 *   onError: "open",
 * };
 */
export interface InlineQuota
  extends Pick<QuotaDefinition, "algorithm" | "limit" | "period">,
    CommonSettings {
  /** An IANA time zone, such as `Europe/Berlin`. Periods start at its midnight. Default: `UTC`. */
  readonly timeZone?: string | undefined;
  /**
   * With `month`: the day on which periods start, from 1 to 31. A shorter month uses its last day. It can differ for each
   * customer, and usage survives a change. Default: 1.
   */
  readonly resetDay?: number | undefined;
}

interface CommonSettings {
  /**
   * Appears in the headers. 1 to 128 characters of `A-Z a-z 0-9 . _ ~ : @ -`. Policies with the same name share one count,
   * in a list, in a function and in `kv.limiter`. Within one Worker, a `gcra` in a list shares it only with those that
   * have its `limit` and `windowMs`, although a reset can clear both. With another algorithm, two lists that give one name
   * different numbers throw at startup.
   */
  readonly name: string;
  /** Whether requests fail (`closed`) or are allowed (`open`) while the store is unavailable. Default: `closed`. */
  readonly onError?: OnError | undefined;
  /** Has no effect, because the policy in your code always applies. Only `kv.rateLimit` needs a revision. */
  readonly revision?: number | undefined;
}

export type InlinePolicies = readonly (InlinePolicy | InlineQuota)[];

/** Validates a middleware's list. `hasOwnStore` is true if it does not count in the Worker's store. */
export function inlinePolicies(input: InlinePolicies, hasOwnStore: boolean): readonly Policy[] {
  return parsePolicies(input).map((policy) => declareInList(policy, hasOwnStore));
}

export interface PolicyInput extends DefinitionInput {
  readonly name?: unknown;
  readonly revision?: unknown;
}

/**
 * Validates an inline policy. Unlike a stored one, it may be too large to be counted exactly, because a `limit` such as
 * `Number.MAX_SAFE_INTEGER` is a common way to write an unlimited plan.
 *
 * @returns the policy, or the settings that are invalid or would have no effect
 */
export function parseInlinePolicy(input: PolicyInput): Policy | SettingIssue[] {
  const { name, revision = 1 } = input;
  if (!isName(name)) return [invalid("name", NAME_FORMAT, name)];
  if (!isPositiveInteger(revision)) return [invalid("revision", "a positive integer", revision)];
  const { definition, issues } = parseDefinition(input);
  // A `burst` that equals `limit` describes every algorithm correctly.
  const faults = issues.filter(
    ({ kind, setting }) =>
      kind === "invalid" ||
      (kind === "ignored" && !(setting === "burst" && input.burst === input.limit)),
  );
  if (definition === null || faults.length > 0) return faults;
  for (const issue of issues.filter(({ kind }) => kind === "inexact")) {
    warnOnce(
      `rateLimit: ${describeIssue(name, issue)}. The policy applies, but may be off by rounding.`,
    );
  }
  return withCounter({ ...definition, name, revision });
}

const NAME_FORMAT = "1 to 128 characters of A-Z a-z 0-9 . _ ~ : @ -";

/** Validates the policies, and drops those whose limit is `Infinity`. The isolate retains no state for them. */
export function parsePolicies(input: InlinePolicies): readonly Policy[] {
  assert(
    Array.isArray(input) && input.length <= CHECKS_MAX,
    "`policies` must be a list of at most 8 entries",
  );
  const names = new Set(input.map(({ name }) => name).filter(isName));
  assert(names.size === input.length, `each policy needs its own \`name\`, of ${NAME_FORMAT}`);
  const policies = input.flatMap((policyInput) => {
    rejectMisspelledFields(policyInput);
    // The other settings are still validated, so that a mistake shows up on every plan.
    const policy = parseInlinePolicy(withCountableLimit(policyInput));
    const issues = Array.isArray(policy) ? policy : [];
    assert(
      !Array.isArray(policy),
      issues.map((issue) => describeIssue(policyInput.name, issue)).join("; "),
    );
    if (!hasConstantLimit(policyInput)) return policy;
    return policyInput.limit === 0 ? { ...policy, limit: 0, burst: 0 } : [];
  });
  assert(
    policies.length <= 1 || policies.every(hasLevels),
    "several `policies` must all have the algorithm gcra or quota",
  );
  return policies;
}

/** A JavaScript caller can pass a number, which the pattern alone would accept. */
function isName(name: unknown): name is string {
  return typeof name === "string" && PLAIN_NAME.test(name);
}

function describeIssue(name: string, { setting, message }: SettingIssue): string {
  return `\`${setting}\` of the policy "${name}" ${message}`;
}
