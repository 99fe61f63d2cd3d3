/**
 * @module
 * The operations that the limiter needs from its store. Each step is atomic. Redis implements each as a Lua script
 * (`functions/rate-limiting/redis/`), which also documents its rules, and the `LimitCounter` object implements each as
 * a function (`durable-objects/rate-limiting/`).
 */
import type { Expired } from "../../kernel/attempts.ts";

export interface Steps {
  judgeLevels: Step<EvaluateLevels, LevelsEvaluated | StaleLevels | ClockMismatch>;
  fixedWindow: Step<Counter & Charge, AllowedFlag & Pick<WindowCounts, "used">>;
  slidingWindow: Step<Counter & Charge & { readonly previous: string }, AllowedFlag & WindowCounts>;
  tokenBucket: Step<Bucket & Charge, AllowedFlag & Tokens>;
  settleLevel: Step<SettleLevel, SettleReply<CheckResult> | StaleLevels | ClockMismatch | Expired>;
  settleCounter: Step<Counter & Settle, SettleReply<WindowCounts & SettledAt> | Expired>;
  settleBucket: Step<Bucket & Settle, SettleReply<Tokens & SettledAt> | Expired>;
  /** Lists the names of levels, counters and buckets in one part of the store. */
  scanCounts: Step<
    CountsPart,
    { readonly names: readonly string[]; readonly next: ScanPosition | null }
  >;
  /**
   * Returns each counter's value or stored bucket, in the order of the names, with null for those that do not exist.
   */
  readWindows: Step<ReadWindows, readonly (number | Tokens | null)[]>;
  reset: Step<Reset, { readonly kind: "reset" } | Expired>;
  /** An older object knows `putPolicy`, and would take a declaration without a revision for an operator's change. */
  writePolicy: Step<PutPolicy, PolicyPut | Expired>;
  deletePolicy: Step<PolicyName & IdempotentWrite, { readonly kind: "deleted" } | Expired>;
  /** Reads one policy, or all policies if the name is empty. */
  readPolicies: Step<PolicyName, readonly (PolicyName & PolicyRow)[]>;
  /** Returns the policies' texts in the order of the names. With `mayBeBehind`, they may be slightly stale. */
  policyTexts: Step<PolicyNames, readonly (string | null)[]>;
}

interface Step<Call, Reply> {
  readonly call: Call;
  readonly reply: Reply;
}

export type StepName = keyof Steps;
export type CallOf<Name extends StepName> = Steps[Name]["call"];
export type ReplyOf<Name extends StepName> = Steps[Name]["reply"];

/**
 * A check's guess of the stored policy. If the guessed `revision` is 0, the store fills in the revision and `since`.
 */
export interface ExpectedPolicy extends PolicyName {
  readonly definition: string;
  /** The time zone of a quota. Empty for other policies. */
  readonly timeZone: string;
  /** The `since` in the names of the call's counters, or 0. */
  readonly since: number;
}

/** A check that a Durable Object runs only if the stored policy matches the expected one. */
export interface GuessedStep<Name extends StepName> {
  readonly step: Name;
  readonly call: CallOf<Name>;
  readonly expected: ExpectedPolicy;
  readonly policiesObject: string;
  /** The prefix of the policy's counter names, without `since`. */
  readonly counters: string;
}

export interface VerifiedReply<Name extends StepName> {
  /** The stored policy, if there is one. */
  readonly text: string | null;
  /** Null if the guess was wrong, and nothing was done. */
  readonly reply: ReplyOf<Name> | null;
}

/**
 * Minimum TTL of a level (a key's stored usage). It exceeds the time until every isolate has the newest policy
 * (`POLICY_TTL_MS`).
 */
export const LEVEL_TTL_MS_MIN = 6_000;

/**
 * A double represents integers up to this value exactly, with room to add a timestamp. The Lua scripts use the same
 * constant.
 */
export const EXACT_INTEGER_MAX = 9e15;

/** Maximum number of concurrent reservations on one level. gcra-decision.lua uses the same constant. */
export const HOLDS_MAX = 1_000;

/** The result of one check. */
export interface CheckResult {
  readonly allowed: boolean;
  /** Units per window. */
  readonly limit: number;
  /** Units that are available now. */
  readonly remaining: number;
  /**
   * Milliseconds until all units are available again, if no more are used. For algorithms other than `gcra`,
   * milliseconds until the window ends.
   */
  readonly resetMs: number;
  /**
   * Milliseconds until the same check would be allowed, if no other check uses units first. 0 if the check was allowed.
   */
  readonly retryAfterMs: number;
}

/** The parameters that a store needs for a policy that counts in levels (`gcra` or a quota). */
export interface Rate {
  readonly revision: number;
  readonly since?: number;
  readonly limit: number;
  readonly windowMs: number;
  readonly burst: number;
}

/** The key that a count belongs to. All counts of one key are in the same Durable Object. */
interface Keyed {
  readonly key: string;
}

/** Identifies a level, which is a key's usage of a `gcra` policy or a quota, and the rules by which it is counted. */
export interface LevelRules extends Keyed {
  readonly level: string;
  readonly rate: Rate;
  /**
   * For a quota, the number of a period, followed by the start times of that period and the next ones. Otherwise null.
   */
  readonly periods: readonly number[] | null;
  /** How much longer than usual a quota's level is retained. */
  readonly extraTtlMs?: number;
  /** Only for inline policies: other names under which the level may be stored. See `find_level` in gcra-state.lua. */
  readonly aliases: readonly string[];
}

/** A reservation. Its units count as used and do not drain until it is settled or expires. */
export interface Hold {
  readonly id: number;
  readonly ttlMs: number;
}

export interface EvaluateLevels {
  readonly checks: readonly (LevelRules & { readonly cost: number })[];
  /** What happens if all checks pass: true charges their costs, a hold reserves them, and false does nothing. */
  readonly charges: boolean | Hold;
  /** The ID of a hold to end. A check passes if its level still has that hold. Used only between Durable Objects. */
  readonly ends?: number;
}

export interface LevelsEvaluated {
  readonly kind: "judged";
  /** Whether all checks passed. */
  readonly allowed: boolean;
  readonly verdicts: readonly Omit<CheckResult, "limit">[];
}

/** Nothing was changed. For each level, `newer` has the newer policy that the level refers to, or null. */
interface StaleLevels {
  readonly kind: "stale";
  readonly newer: readonly (Rate | null)[];
}

/** Nothing was changed, because the store's current time is in none of the periods that the call listed. */
interface ClockMismatch {
  readonly kind: "clock";
  readonly storeNowMs: number;
}

interface Window extends Keyed {
  readonly limit: number;
  readonly windowMs: number;
  /** The current time by the Worker's clock. */
  readonly nowMs: number;
}

interface Counter extends Window {
  readonly counter: string;
  /** The previous window's counter. Only for `sliding-window`. */
  readonly previous?: string;
}

interface Bucket extends Window {
  readonly bucket: string;
  readonly burst: number;
  /**
   * The bucket stores its tokens minus this value. With the burst as the base, used tokens stay used when the burst
   * changes.
   */
  readonly base?: number;
}

interface ReadWindows {
  /** The counts to read, which must all be in the same Durable Object. */
  readonly checks: readonly (Keyed & { readonly name: string })[];
  readonly areBuckets: boolean;
}

interface Charge {
  readonly cost: number;
}

type AllowedFlag = Pick<CheckResult, "allowed">;
type WindowCounts = Readonly<Record<"used" | "usedBefore", number>>;
export type Tokens = Readonly<Record<"tokens" | "refilledAtMs", number>>;
/** The limit and the time when the settlement was first applied. */
type SettledAt = Pick<Window, "limit" | "nowMs">;

/**
 * A write that takes effect once. The store saves its result under `operation`, and rejects the write after
 * `expiresAtMs`.
 */
export interface IdempotentWrite {
  readonly operation: string;
  readonly expiresAtMs: number;
  readonly answerUntilMs: number;
}

export interface Settle extends IdempotentWrite, Keyed {
  /** A negative number refunds units. */
  readonly units: number;
  readonly fingerprint: string;
  readonly nonce: string;
}

interface SettleLevel extends Settle, LevelRules {
  /** The ID of a hold to end, or 0. */
  readonly ends: number;
}

export type SettleReply<State> =
  | {
      readonly kind: "settled";
      /** The units that were actually applied. */
      readonly units: number;
      readonly facts: State;
      /** This is the stored result of an earlier request with the same idempotency key. */
      readonly isReplay: boolean;
    }
  /** The idempotency key was already used with a different body. */
  | { readonly kind: "idempotency_mismatch" };

/** Number of store keys that one `scanCounts` call scans. */
export const KEYS_PER_SCAN = 1_000;

/** The position at which a listing of keys resumes. */
export interface ScanPosition {
  /** The Redis cursor or the number of a Durable Object, as digits. Starts at 0. */
  readonly part: string;
  /** The last key that was scanned, or empty. Used only by Durable Objects. */
  readonly after: string;
}

interface CountsPart extends ScanPosition {
  /** The prefix of the names. */
  readonly prefix: string;
}

interface Reset extends IdempotentWrite, Keyed {
  /** The names of the levels, counters and buckets to reset. */
  readonly counts: readonly string[];
}

interface PolicyName {
  readonly name: string;
}

interface PolicyNames {
  readonly names: readonly string[];
  readonly mayBeBehind: boolean;
}

interface PutPolicy extends PolicyName, IdempotentWrite {
  readonly definition: string;
  /** The part of the definition that must not change. */
  readonly continuity: string;
  /** The time zone of a quota. Empty for other policies. */
  readonly timeZone: string;
  /** The revision of a declaration, or 0 if it names none. Null for an operator's change. */
  readonly definitionRevision: number | null;
  readonly policiesMax: number;
}

/** A policy as it is stored. */
export interface PolicyRow {
  readonly text: string;
  /** 0 if the definition has no revision. */
  readonly definitionRevision: number;
  /** From `readPolicies`: the definition that was declared last, if the store has recorded it. */
  readonly declared?: string | undefined;
}

type PolicyPut =
  | (PolicyRow & {
      readonly kind: "created" | "changed" | "unchanged" | "differs";
      /** See `shared/redis/replacements.lua`. 0 if the call replaced no declaration. */
      readonly replacements: number;
    })
  | { readonly kind: "too_many" };

/**
 * Returns how many units of the previous window still count in `sliding-window`, `sinceStartMs` into the current
 * window.
 */
export function weightedPreviousCount(
  usedBefore: number,
  sinceStartMs: number,
  windowMs: number,
): number {
  return Math.floor((1 - sinceStartMs / windowMs) * usedBefore);
}

/** Returns a stored bucket with all refills up to now applied. A bucket that does not exist is full. */
export function refillBucket(
  stored: Tokens | undefined,
  { limit, windowMs, burst, base = 0, nowMs }: Omit<Bucket, "key" | "bucket">,
): Tokens {
  if (stored === undefined) return { tokens: burst, refilledAtMs: nowMs };
  const refills = Math.max(0, Math.floor((nowMs - stored.refilledAtMs) / windowMs));
  return {
    tokens: Math.min(burst, stored.tokens + base + refills * limit),
    refilledAtMs: stored.refilledAtMs + refills * windowMs,
  };
}
