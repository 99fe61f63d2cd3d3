/**
 * @module
 * Decides whether a request is allowed. It loads the policies, consults the isolate's cache of rejections, then calls
 * the store. If the store is unavailable, the policies' `onError` decides. A rejected Redis token always fails the
 * check.
 *
 * Invariants:
 * 1. A check is never retried. If its response is lost, its cost stays charged, so one unit never admits two requests.
 * 2. Several checks are one decision: all are charged, or none.
 * 3. When all policies are `open`, each call to the store times out after `FAIL_OPEN_TIMEOUT_MS`, or later for a distant
 *    store (`store-link.ts`), and the check is then allowed. When a policy is `closed`, the call times out shortly
 *    before the deadline, and the check then fails. A configured `timeoutMs` replaces both timeouts.
 */

import { UpstreamError } from "../../shared/kernel/errors.ts";
import { TIMEOUT_MAX_MS } from "../../shared/kernel/store-calls/round-trip-time.ts";
import type { Timeouts } from "../../shared/kernel/store-calls/store-link.ts";
import type { Hold } from "../../shared/protocols/rate-limiting/store-operations.ts";
import { isTokenRejected } from "../../shared/redis/classify-error.ts";
import { warnOfFailure } from "../runtime/log.ts";
import { fromStoredTenant } from "../runtime/main-redis.ts";
import { keepAliveFor } from "../runtime/wait-until.ts";
import {
  type CachedRejection,
  getCachedRejection,
  isCacheable,
  recordChange,
  rejectionKey,
} from "./blocked-cache.ts";
import { type LimiterContext, startTimeBudget, WrongGuess } from "./context.ts";
import type { PolicyResult } from "./decision.ts";
import { takeTurn } from "./exhausted-keys.ts";
import { buildLevel, evaluateLevels, type GcraCheck } from "./gcra.ts";
import { type CarriedPolicy, guessPolicy } from "./guess-policy.ts";
import { cachedPolicy, invalidatePolicy, lastKnownPolicies, loadPolicies } from "./policies.ts";
import { costMax, hasLevels, type Policy } from "./policy.ts";
import { evaluateWindow, windowPort } from "./windows/windows.ts";

/** The timeout for a nearby store when all policies are `open`. */
export const FAIL_OPEN_TIMEOUT_MS = 300;

/**
 * When a policy is `closed`, a check gives up this long before the deadline, so that its response still arrives in
 * time.
 */
export const RESPONSE_MARGIN_MS = 400;

/**
 * The highest `timeoutMs` that can be configured. Together with `RESPONSE_MARGIN_MS`, it stays within the maximum
 * request deadline.
 */
export const CHECK_TIMEOUT_MS_MAX = 9_000;

/** The maximum number of checks in one decision. */
export const CHECKS_MAX = 8;

export interface NamedCheck {
  readonly policy: string;
  readonly key: string;
  readonly cost: number;
}

export interface Check {
  readonly policy: Policy;
  readonly key: string;
  readonly cost: number;
}

export type Decision =
  | {
      readonly kind: "judged";
      readonly allowed: boolean;
      readonly results: readonly PolicyResult[];
    }
  /** The store was unavailable, and all policies are `open`. */
  | { readonly kind: "let_pass"; readonly policies: readonly Policy[] };

export type InvalidCheck =
  | { readonly kind: "no_such_policy"; readonly checkIndex: number }
  | { readonly kind: "not_combinable"; readonly checkIndex: number }
  | { readonly kind: "not_reservable"; readonly checkIndex: number }
  | { readonly kind: "cost_too_high"; readonly checkIndex: number; readonly costMax: number };

export interface CheckOptions {
  /** Reserves the costs instead of charging them. */
  readonly hold?: Hold | undefined;
  /** The time that was left until the deadline when the decision began. Default: the time left now. */
  readonly leftAtStartMs?: number;
  /** Called if the store made the decision, rather than a cached rejection or `onError`. */
  readonly onStoreReply?: () => void;
}

/**
 * Checks against stored policies. Takes one round trip if the isolate has the policies cached or can guess the only
 * one, and none if a cached rejection applies.
 *
 * @returns the decision. The result is also `no_such_policy` if a `carriedPolicy` definition differs from the stored policy
 * and has yet to be stored
 * @throws UpstreamError if the store is unavailable, and a policy is `closed` or unknown to this isolate
 */
export async function checkByName(
  context: LimiterContext,
  namedChecks: readonly NamedCheck[],
  hold?: Hold,
  carriedPolicy?: CarriedPolicy,
): Promise<Decision | InvalidCheck> {
  const options = { hold, leftAtStartMs: context.attempts.deadline.remainingMs() };
  const decision =
    (await checkByGuess(context, namedChecks, carriedPolicy, options)) ??
    (await checkByStored(context, namedChecks, options));
  return decision.kind === "judged" && !decision.allowed
    ? (findExcessiveCost(namedChecks, decision.results) ?? decision)
    : decision;
}

/** Checks against a guessed policy. Returns null if there is no need to guess, or if the guess was wrong. */
async function checkByGuess(
  context: LimiterContext,
  [firstCheck, ...others]: readonly NamedCheck[],
  carriedPolicy: CarriedPolicy | undefined,
  options: CheckOptions,
): Promise<Decision | InvalidCheck | null> {
  if (firstCheck === undefined || others.length > 0) return null;
  const guess = guessPolicy(context, firstCheck.policy, carriedPolicy);
  if (guess === null) return null;
  try {
    const checks = [{ ...firstCheck, policy: guess.policy }];
    const decision = await check({ ...context, store: guess.store }, checks, options);
    // Any other result falls through, because the stored policy may allow what the guess does not.
    if (decision.kind === "judged" || decision.kind === "let_pass") return decision;
  } catch (error) {
    if (!(error instanceof WrongGuess)) throw error;
  }
  return carriedPolicy?.isStored === false ? { kind: "no_such_policy", checkIndex: 0 } : null;
}

async function checkByStored(
  context: LimiterContext,
  namedChecks: readonly NamedCheck[],
  options: CheckOptions,
): Promise<Decision | InvalidCheck> {
  const names = namedChecks.map(({ policy }) => policy);
  const lastKnown = lastKnownPolicies(context, names).filter((policy) => policy !== undefined);
  const fallbackPolicies = lastKnown.length === names.length ? lastKnown : [];
  let policies: readonly (Policy | null)[];
  try {
    policies = await loadPolicies(
      context,
      names,
      createTimeouts(context, fallbackPolicies, options),
    );
  } catch (error) {
    return await onFailure(context, fallbackPolicies, error);
  }
  const checks: Check[] = [];
  for (const [checkIndex, { key, cost }] of namedChecks.entries()) {
    const policy = policies[checkIndex];
    if (!policy) return { kind: "no_such_policy", checkIndex };
    checks.push({ policy, key, cost });
  }
  return await check(context, checks, options);
}

/**
 * Finds a cost that can never be allowed. The store may have applied a newer policy than the cached one, with a smaller
 * burst.
 */
function findExcessiveCost(
  namedChecks: readonly NamedCheck[],
  results: readonly PolicyResult[],
): InvalidCheck | null {
  for (const [checkIndex, { policy }] of results.entries()) {
    const max = costMax(policy);
    if ((namedChecks[checkIndex]?.cost ?? 0) > max)
      return { kind: "cost_too_high", checkIndex, costMax: max };
  }
  return null;
}

/** Checks against the given policies. */
export async function check(
  context: LimiterContext,
  checks: readonly Check[],
  options: CheckOptions = {},
): Promise<Decision | InvalidCheck> {
  const { hold } = options;
  for (const [checkIndex, { policy, cost }] of checks.entries()) {
    if (checks.length > 1 && !hasLevels(policy)) return { kind: "not_combinable", checkIndex };
    if (hold && !hasLevels(policy)) return { kind: "not_reservable", checkIndex };
    const max = costMax(policy);
    if (cost > max) return { kind: "cost_too_high", checkIndex, costMax: max };
  }
  const { clock } = context.attempts;
  const policies = checks.map(({ policy }) => policy);
  const storeChecks = checks.map(({ policy, key, cost }) => ({
    ...buildLevel(context, policy, key),
    cost,
  }));
  const levels = storeChecks.map(({ level }) => level);
  // A cached rejection may come from a policy that has changed since.
  const mustBeFresh = policies.some(isGuess);
  const blocked = mustBeFresh ? null : getCachedRejection(context.blocked, levels, checks, clock());
  if (blocked) return { kind: "judged", allowed: false, results: blocked };

  const timeout = createTimeouts(context, policies, options);
  const budgetMs = timeout().timeoutMaxMs;
  const turn = await takeTurn(context, { levels, checks, budgetMs, mustBeFresh });
  if (turn.kind === "rejected") return { kind: "judged", allowed: false, results: turn.results };
  const sentAtMs = clock();
  let results: readonly AppliedPolicyResult[];
  try {
    results = await evaluate(context, { checks, storeChecks, hold }, timeout);
  } catch (error) {
    turn.end(null);
    return await onFailure(context, policies, error);
  }
  const outcome: CachedRejection = {
    results,
    costs: checks.map(({ cost }) => cost),
    revisions: results.map(({ policy }) => resolveRevision(context, policy)),
    sentAtMs,
    receivedAtMs: clock(),
  };
  turn.end(outcome);
  options.onStoreReply?.();
  const allowed = results.every(({ verdict }) => verdict.allowed);
  if (allowed) {
    // This charge makes cached retry delays too short, so invalidate them. That is unnecessary if every window ends at
    // a fixed time.
    if (!policies.every(hasFixedEnd)) recordChange(context.blocked, levels, outcome.receivedAtMs);
  } else if (isCacheable(outcome)) context.blocked.set(rejectionKey(levels), outcome, sentAtMs);
  return { kind: "judged", allowed, results };
}

function hasFixedEnd({ algorithm }: Policy): boolean {
  return algorithm === "fixed-window" || algorithm === "quota";
}

function isGuess({ revision }: Policy): boolean {
  return revision === 0;
}

/**
 * Returns the policy's revision. For a guess that the store has confirmed, the real revision is read from the policy
 * cache.
 */
function resolveRevision(context: LimiterContext, policy: Policy): number {
  return isGuess(policy) ? (cachedPolicy(context, policy.name)?.revision ?? 0) : policy.revision;
}

/** `policy` is the policy that was applied, which may be newer than the check's. */
interface AppliedPolicyResult extends PolicyResult {
  readonly policy: Policy;
}

interface Evaluation {
  readonly checks: readonly Check[];
  /** The same checks, in the form that is sent to the store. */
  readonly storeChecks: readonly GcraCheck[];
  readonly hold: Hold | undefined;
}

async function evaluate(
  context: LimiterContext,
  { checks, storeChecks, hold }: Evaluation,
  timeout: () => Timeouts,
): Promise<readonly AppliedPolicyResult[]> {
  const [first] = checks;
  if (first !== undefined && !hasLevels(first.policy)) {
    const verdict = await evaluateWindow(windowPort(context, timeout), first);
    return [{ policy: first.policy, verdict }];
  }
  const reply = await evaluateLevels(context.store, storeChecks, {
    timeout,
    charges: hold ?? true,
  });
  if (reply.wasStale) for (const { policy } of checks) invalidatePolicy(context, policy.name);
  return checks.flatMap(({ policy }, i) => {
    const verdict = reply.verdicts[i];
    return verdict === undefined ? [] : [{ policy: { ...policy, ...reply.rates[i] }, verdict }];
  });
}

/** The tenant that log lines name. */
export function tenantOf({ space }: LimiterContext): string | undefined {
  return space.isInline ? fromStoredTenant(space.tenant) : space.tenant;
}

/** Whether a check is allowed while the store is unavailable. */
function allFailOpen(policies: readonly Policy[]): boolean {
  return policies.length > 0 && policies.every(({ onError }) => onError === "open");
}

/** Returns a function that computes the timeouts for the next store call of a decision. */
function createTimeouts(
  { attempts: { deadline }, timeoutMs }: LimiterContext,
  policies: readonly Policy[],
  { leftAtStartMs = deadline.remainingMs() }: CheckOptions,
): () => Timeouts {
  const untilDeadlineMs = deadline.remainingMs();
  const budgetMs = Math.min(
    Math.max(untilDeadlineMs - RESPONSE_MARGIN_MS, Math.floor(untilDeadlineMs / 2)),
    (timeoutMs ?? Number.POSITIVE_INFINITY) - (leftAtStartMs - untilDeadlineMs),
  );
  const leftMs = startTimeBudget(deadline, budgetMs);
  const failsOpen = allFailOpen(policies);
  const baseTimeoutMs = timeoutMs === undefined && failsOpen ? FAIL_OPEN_TIMEOUT_MS : budgetMs;
  return () => ({ timeoutMs: baseTimeoutMs, timeoutMaxMs: leftMs(), failsOpen });
}

async function onFailure(
  context: LimiterContext,
  policies: readonly Policy[],
  error: unknown,
): Promise<Decision> {
  if (!(error instanceof UpstreamError) || !allFailOpen(policies)) throw error;
  // A wrong token does not fix itself, so failing open would disable the limiter permanently.
  if (isTokenRejected(error)) throw error;
  warnOfFailure(
    "rate-limiting: a check failed, so the request is allowed without a limit",
    error,
    tenantOf(context),
  );
  // If the store has only become slower, its late response raises the adaptive timeout. Keep the request alive, or the
  // runtime would cancel that response.
  if (error.fault === "timeout") await keepAliveFor(TIMEOUT_MAX_MS);
  return { kind: "let_pass", policies };
}
