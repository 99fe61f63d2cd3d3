/**
 * @module
 * The operations that the limiter needs from its store. Each step is atomic. Redis has a Lua script for each
 * (`functions/rate-limiting/redis/`), where its rules are explained, and the object `LimitCounter` has a function
 * (`durable-objects/rate-limiting/`).
 */
import type { Expired } from "../../kernel/attempts.ts";

export interface Steps {
  judgeLevels: Step<JudgeLevels, LevelsJudged | StaleLevels | OtherClock>;
  fixedWindow: Step<Counter & Charge, Passed & Pick<Counted, "used">>;
  slidingWindow: Step<Counter & Charge & { readonly previous: string }, Passed & Counted>;
  tokenBucket: Step<Bucket & Charge, Passed & Tokens>;
  settleLevel: Step<SettleLevel, SettleReply<CheckResult> | StaleLevels | OtherClock | Expired>;
  settleCounter: Step<Counter & Settle, SettleReply<Counted & Then> | Expired>;
  settleBucket: Step<Bucket & Settle, SettleReply<Tokens & Then> | Expired>;
  /** The names of levels, counters and buckets in one part of the store. */
  scanCounts: Step<
    CountsPart,
    { readonly names: readonly string[]; readonly next: ScanPosition | null }
  >;
  /** In the order of the names: the value of a counter, or a bucket as it is stored. Null for what does not exist. */
  readWindows: Step<ReadWindows, readonly (number | Tokens | null)[]>;
  reset: Step<Reset, { readonly kind: "reset" } | Expired>;
  putPolicy: Step<PutPolicy, PolicyPut | Expired>;
  deletePolicy: Step<Named & Once, { readonly kind: "deleted" } | Expired>;
  /** One policy, or all if the name is empty. */
  readPolicies: Step<Named, readonly (Named & PolicyRow)[]>;
  /** In the order of the names. With `mayBeBehind` the answer may be a moment old. */
  policyTexts: Step<PolicyNames, readonly (string | null)[]>;
}

interface Step<Call, Reply> {
  readonly call: Call;
  readonly reply: Reply;
}

export type StepName = keyof Steps;
export type CallOf<Name extends StepName> = Steps[Name]["call"];
export type ReplyOf<Name extends StepName> = Steps[Name]["reply"];

/** The stored policy as a check has guessed it. The store fills in a `revision` of 0, and its `since`. */
export interface ExpectedPolicy extends Named {
  readonly definition: string;
  /** Of a quota, else empty. */
  readonly timeZone: string;
  /** What the names of the call's counters contain, or 0. */
  readonly since: number;
}

/** A check that an object runs only if the stored policy is the expected one. */
export interface GuessedStep<Name extends StepName> {
  readonly step: Name;
  readonly call: CallOf<Name>;
  readonly expected: ExpectedPolicy;
  readonly policiesObject: string;
  /** How the names of the policy's counters start, without `since`. */
  readonly counters: string;
}

export interface VerifiedReply<Name extends StepName> {
  /** The stored policy, if there is one. */
  readonly text: string | null;
  /** Null if the guess was wrong, and nothing was done. */
  readonly reply: ReplyOf<Name> | null;
}

/** A level is kept at least until every isolate knows the newest policy (`POLICY_TTL_MS`). */
export const KEEP_MS_MIN = 6_000;

/** Integers are exact in a double up to here, with room to add a timestamp. The Lua scripts have the same number. */
export const EXACT_MAX = 9e15;

/** Reservations that one level has at a time. gcra-decision.lua has the same number. */
export const HOLDS_MAX = 1_000;

/** The result of one check. */
export interface CheckResult {
  readonly allowed: boolean;
  /** Units per window. */
  readonly limit: number;
  /** Units that may pass now. */
  readonly remaining: number;
  /** Until all units are back, if nothing more is used. With an algorithm other than `gcra`: until the window ends. */
  readonly resetMs: number;
  /** Until the same check may pass, if nothing else passes before. 0 when it has passed. */
  readonly retryAfterMs: number;
}

/** What a store needs to know of a policy that counts in levels. */
export interface Rate {
  readonly revision: number;
  readonly since?: number;
  readonly limit: number;
  readonly windowMs: number;
  readonly burst: number;
}

/** Whose count it is. All counts of one key are in one object. */
interface OfKey {
  readonly key: string;
}

/** What a key has used of a `gcra` policy or a quota: where the store has it, and by which rules it counts. */
export interface LevelRules extends OfKey {
  readonly level: string;
  readonly rate: Rate;
  /** Only of a quota: the number of a period, then the starts of this one and the following ones. */
  readonly periods: readonly number[] | null;
  /** `<limit> <windowMs> <burst>` of other policies with this name. */
  readonly others: readonly string[];
}

/** Units that are reserved: they count as used and do not drain, until they are settled or their time is over. */
export interface Hold {
  readonly id: number;
  readonly ttlMs: number;
}

export interface JudgeLevels {
  readonly checks: readonly (LevelRules & { readonly cost: number })[];
  /** What happens when all pass: true charges them, a hold reserves their costs, and false does nothing. */
  readonly charges: boolean | Hold;
  /** Only between objects: the id of a hold that ends. A level that still has it lets its check pass. */
  readonly ends?: number;
}

export interface LevelsJudged {
  readonly kind: "judged";
  /** Whether all passed. */
  readonly allowed: boolean;
  readonly verdicts: readonly Omit<CheckResult, "limit">[];
}

/** Nothing was done. `newer` has for each level the newer policy that it names, or null. */
interface StaleLevels {
  readonly kind: "stale";
  readonly newer: readonly (Rate | null)[];
}

/** Nothing was done: by the clock of the store it is none of the periods that the call has named. */
interface OtherClock {
  readonly kind: "clock";
  readonly storeNowMs: number;
}

interface Window extends OfKey {
  readonly limit: number;
  readonly windowMs: number;
  /** By the clock of the Worker. */
  readonly nowMs: number;
}

interface Counter extends Window {
  readonly counter: string;
  /** Only with `sliding-window`: the counter of the window before. */
  readonly previous?: string;
}

interface Bucket extends Window {
  readonly bucket: string;
  readonly burst: number;
  /** The bucket stores its tokens minus this. With the burst as base, what is used stays used when the burst changes. */
  readonly base?: number;
}

interface ReadWindows {
  /** All in one Durable Object. */
  readonly checks: readonly (OfKey & { readonly name: string })[];
  readonly areBuckets: boolean;
}

interface Charge {
  readonly cost: number;
  /** An object of an earlier version charges only with this. */
  readonly charges: true;
}

type Passed = Pick<CheckResult, "allowed">;
type Counted = Readonly<Record<"used" | "usedBefore", number>>;
export type Tokens = Readonly<Record<"tokens" | "refilledAtMs", number>>;
/** As they were when the settlement was first answered. */
type Then = Pick<Window, "limit" | "nowMs">;

/** A write that takes effect once: the store keeps its answer under `operation`, and refuses it after `expiresAtMs`. */
export interface Once {
  readonly operation: string;
  readonly expiresAtMs: number;
  readonly answerUntilMs: number;
}

export interface Settle extends Once, OfKey {
  /** Below 0 to give back. */
  readonly units: number;
  readonly fingerprint: string;
  readonly nonce: string;
}

interface SettleLevel extends Settle, LevelRules {
  /** The id of a hold that ends, or 0. */
  readonly ends: number;
}

export type SettleReply<State> =
  | {
      readonly kind: "settled";
      /** The part that took effect. */
      readonly units: number;
      readonly facts: State;
      /** An earlier request with this idempotency key got this answer. */
      readonly isReplay: boolean;
    }
  /** The idempotency key was used with another body. */
  | { readonly kind: "idempotency_mismatch" };

/** How many keys of the store one `scanCounts` looks at. */
export const KEYS_LOOKED_AT = 1_000;

/** Where a list of keys goes on. */
export interface ScanPosition {
  /** Digits: the cursor of Redis, or the number of an object. The first is 0. */
  readonly part: string;
  /** Only in an object: the last key that was looked at, or empty. */
  readonly after: string;
}

interface CountsPart extends ScanPosition {
  /** How the names start. */
  readonly prefix: string;
}

interface Reset extends Once, OfKey {
  /** Levels, counters and buckets. */
  readonly counts: readonly string[];
}

interface Named {
  readonly name: string;
}

interface PolicyNames {
  readonly names: readonly string[];
  readonly mayBeBehind: boolean;
}

interface PutPolicy extends Named, Once {
  readonly definition: string;
  /** What may not change. */
  readonly continuity: string;
  /** Of a quota, else empty. */
  readonly timeZone: string;
  /** 0 when the caller gave none. */
  readonly definitionRevision: number;
  readonly policiesMax: number;
}

/** A policy as the store has it. */
export interface PolicyRow {
  readonly text: string;
  /** 0 when there is none. */
  readonly definitionRevision: number;
}

type PolicyPut =
  | (PolicyRow & {
      readonly kind: "created" | "changed" | "unchanged" | "differs" | "same_revision";
    })
  | { readonly kind: "too_many" };

/** How many units the previous window of `sliding-window` counts, `sinceStartMs` after this one began. */
export function weighted(usedBefore: number, sinceStartMs: number, windowMs: number): number {
  return Math.floor((1 - sinceStartMs / windowMs) * usedBefore);
}

/** A stored bucket with the refills up to now. One that does not exist is full. */
export function refilled(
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
