/**
 * @module
 * Decides whether a request is allowed. It loads the policies, consults the isolate's cache of rejections, then calls the
 * store. If the store is unavailable, the policies' `onError` decides.
 *
 * Invariants:
 *
 * 1. A check is sent once. If its response is lost, its cost stays charged, so one unit never admits two requests.
 * 2. Several checks are one decision: all are charged, or none.
 * 3. When all policies are `open`, the store has `OPEN_BUDGET_MS` to respond, and then the check passes. When one is
 *    `closed`, the store has until shortly before the deadline, and then the check fails.
 */
import { UpstreamError } from "../../shared/kernel/errors.ts";
import { warnOnce } from "../../shared/kernel/warn-once.ts";
import type { Hold, Rate } from "../../shared/protocols/rate-limiting/store-operations.ts";
import { memoryKey, noteChange, recall, saysExactlyWhen } from "./blocked-cache.ts";
import { type LimiterAccess, timeLeft } from "./context.ts";
import type { Judged } from "./decision.ts";
import { type GcraCheck, judgeGcra, levelOf } from "./gcra.ts";
import { doubtPolicy, knownPolicies, lastKnownPolicies } from "./policies.ts";
import { costMax, hasLevels, isGcra, type Policy } from "./policy.ts";
import { judgeWindow, windowPort } from "./windows/windows.ts";

/** How long a decision waits for the store when all policies are `open`. */
export const OPEN_BUDGET_MS = 300;

/** How long before the deadline a decision gives up when a policy is `closed`, so that the reply still arrives. */
export const REFUSAL_MS = 400;

/** Checks in one decision. */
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
  | { readonly kind: "judged"; readonly allowed: boolean; readonly judged: readonly Judged[] }
  /** The store did not answer, and all policies are `open`. */
  | { readonly kind: "let_pass"; readonly policies: readonly Policy[] };

export type Undecidable =
  | { readonly kind: "no_such_policy"; readonly which: number }
  | { readonly kind: "not_combinable"; readonly which: number }
  | { readonly kind: "not_reservable"; readonly which: number }
  | { readonly kind: "cost_too_high"; readonly which: number; readonly costMax: number };

/**
 * Decides by stored policies. One round trip while the isolate has them cached, and none while it knows that the check
 * cannot pass yet.
 *
 * @param hold reserves the costs instead of charging them
 * @throws UpstreamError when the store does not answer, and a policy is `closed` or was never read by this isolate
 */
export async function checkNamed(
  access: LimiterAccess,
  named: readonly NamedCheck[],
  hold?: Hold,
): Promise<Decision | Undecidable> {
  const names = named.map(({ policy }) => policy);
  const startedAtMs = access.attempts.clock();
  const last = lastKnownPolicies(access, names).filter((policy) => policy !== undefined);
  const isKnown = last.length === names.length;
  let policies: readonly (Policy | null)[];
  try {
    policies = await knownPolicies(access, names, budgetMs(access, isKnown ? last : []));
  } catch (error) {
    if (error instanceof UpstreamError && isKnown) return onFailure(last, error);
    throw error;
  }
  const checks: Check[] = [];
  for (const [which, { key, cost }] of named.entries()) {
    const policy = policies[which];
    if (!policy) return { kind: "no_such_policy", which };
    checks.push({ policy, key, cost });
  }
  const decision = await check(access, checks, startedAtMs, hold);
  return decision.kind === "judged" && !decision.allowed
    ? (neverPasses(named, decision.judged) ?? decision)
    : decision;
}

/** The check may have been judged by a newer policy than the cached one, with a smaller burst. */
function neverPasses(named: readonly NamedCheck[], judged: readonly Judged[]): Undecidable | null {
  for (const [which, { policy }] of judged.entries()) {
    const max = costMax(policy);
    if ((named[which]?.cost ?? 0) > max) return { kind: "cost_too_high", which, costMax: max };
  }
  return null;
}

/** Decides by the policies given. `startedAtMs` is when the time that the decision may take began. */
export async function check(
  access: LimiterAccess,
  checks: readonly Check[],
  startedAtMs = access.attempts.clock(),
  hold?: Hold,
): Promise<Decision | Undecidable> {
  for (const [which, { policy, cost }] of checks.entries()) {
    if (checks.length > 1 && !hasLevels(policy)) return { kind: "not_combinable", which };
    if (hold && !hasLevels(policy)) return { kind: "not_reservable", which };
    const max = costMax(policy);
    if (cost > max) return { kind: "cost_too_high", which, costMax: max };
  }
  const sinceMs = access.attempts.clock();
  const asked = checks.map(({ policy, key, cost }) => ({ ...levelOf(access, policy, key), cost }));
  const levels = asked.map(({ level }) => level);
  const blocked = recall(access.blocked, levels, checks, sinceMs);
  if (blocked) return { kind: "judged", allowed: false, judged: blocked };
  try {
    const policies = checks.map(({ policy }) => policy);
    const spentMs = isOpen(policies) ? sinceMs - startedAtMs : 0;
    const leftMs = timeLeft(access.attempts.clock, budgetMs(access, policies) - spentMs);
    const judged = await judge(access, { checks, asked, hold }, leftMs);
    const allowed = judged.every(({ verdict }) => verdict.allowed);
    const toldAtMs = access.attempts.clock();
    if (allowed) {
      // Others must now wait longer. A window ends when it ends.
      if (policies.some(isGcra)) noteChange(access.blocked, levels, toldAtMs);
    } else if (judged.every((one, i) => saysExactlyWhen(one, checks[i]?.cost ?? 0))) {
      const costs = checks.map(({ cost }) => cost);
      const revisions = judged.map(({ policy }) => policy.revision);
      const refusal = { judged, costs, revisions, sentAtMs: sinceMs, toldAtMs };
      access.blocked.set(memoryKey(levels), refusal, sinceMs);
    }
    return { kind: "judged", allowed, judged };
  } catch (error) {
    if (!(error instanceof UpstreamError)) throw error;
    return onFailure(
      checks.map(({ policy }) => policy),
      error,
    );
  }
}

/** `policy` is the one that judged, which may be newer than the one of the check. */
interface JudgedBy extends Judged {
  readonly policy: Policy;
}

interface Judging {
  readonly checks: readonly Check[];
  /** The same checks, as the store is asked. */
  readonly asked: readonly GcraCheck[];
  readonly hold: Hold | undefined;
}

async function judge(
  access: LimiterAccess,
  { checks, asked, hold }: Judging,
  leftMs: () => number,
): Promise<readonly JudgedBy[]> {
  const [first] = checks;
  if (first !== undefined && !hasLevels(first.policy)) {
    const verdict = await judgeWindow(windowPort(access, leftMs), first);
    return [{ policy: first.policy, verdict }];
  }
  const reply = await judgeGcra(access.store, asked, { leftMs, charges: hold ?? true });
  if (reply.wasStale) {
    for (const [i, { policy }] of checks.entries()) {
      if (access.space.isInline) warnIfOverruled(policy, reply.rates[i]);
      else doubtPolicy(access, policy.name);
    }
  }
  return checks.flatMap(({ policy }, i) => {
    const verdict = reply.verdicts[i];
    return verdict === undefined ? [] : [{ policy: { ...policy, ...reply.rates[i] }, verdict }];
  });
}

/** A stored policy is read again when a newer one shows up. One in the code stays overruled, as after a rollback. */
function warnIfOverruled({ name, revision }: Policy, applied: Rate | undefined): void {
  if (applied === undefined || applied.revision <= revision) return;
  warnOnce(
    `rateLimit: the policy "${name}" has revision ${revision} here, but callers counted by revision ${applied.revision} keep its limit of ${applied.limit}. This is expected during a deployment. After a rollback, deploy the policy with revision ${applied.revision + 1}.`,
  );
}

/** Whether a check passes when the store does not answer. */
function isOpen(policies: readonly Policy[]): boolean {
  return policies.length > 0 && policies.every(({ onError }) => onError === "open");
}

function budgetMs({ attempts }: LimiterAccess, policies: readonly Policy[]): number {
  if (isOpen(policies)) return OPEN_BUDGET_MS;
  const leftMs = attempts.deadline.remainingMs();
  return Math.max(leftMs - REFUSAL_MS, Math.floor(leftMs / 2));
}

function onFailure(policies: readonly Policy[], error: UpstreamError): Decision {
  if (!isOpen(policies)) throw error;
  return { kind: "let_pass", policies };
}
