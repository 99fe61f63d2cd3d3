/**
 * @module
 * Reads and resets the usage of one key, and lists the keys that have nothing left.
 *
 * Each function takes the counters to inspect: one for a stored policy, and `possibleCounters` for an inline one.
 */
import { attemptRead } from "../../shared/kernel/attempts.ts";
import type { ScanPosition } from "../../shared/protocols/rate-limiting/store-operations.ts";
import { MalformedReply } from "../../shared/redis/reply.ts";
import {
  SCAN_REQUESTS_MAX,
  type ScanResult,
  scanPage,
} from "../http/key-value/skip-empty-pages.ts";
import { recordCorrection } from "./blocked-cache.ts";
import { type LimiterContext, startTimeBudget, writeOnce } from "./context.ts";
import type { CheckResult } from "./decision.ts";
import { buildLevel, evaluateLevels } from "./gcra.ts";
import { hasLevels, type Policy } from "./policy.ts";
import { limitKeys } from "./redis/keys.ts";
import { peekWindows, windowKeys, windowPort, windowPrefix } from "./windows/windows.ts";

/** One policy, under each name that its counters may have. */
type Counters = readonly Policy[];

interface Lookup {
  readonly policy: Policy;
  readonly key: string;
}

type Usage = Lookup & { readonly verdict: CheckResult };

/**
 * Returns what a check of cost 1 would return, from the counter with the least remaining. Charges nothing. One round
 * trip.
 */
export async function readUsage(
  context: LimiterContext,
  counters: Counters,
  key: string,
): Promise<CheckResult> {
  const usages = await peek(
    context,
    counters.map((policy) => ({ policy, key })),
  );
  return strictestVerdict(usages);
}

/**
 * Like `readUsage`, but applies the limit that the key was last checked under, which may be that of another plan. Up to
 * two round trips.
 */
export async function readRecordedUsage(
  context: LimiterContext,
  counters: Counters,
  key: string,
): Promise<CheckResult> {
  const usages = await peek(
    context,
    counters.map((policy) => ({ policy: withRecordedLimits(policy), key })),
  );
  // An unused counter of a middleware list would cap a larger plan at the given limit.
  return strictestVerdict(
    usages.filter(({ policy, verdict }) => policy.isPerCall || verdict.remaining < policy.burst),
  );
}

function strictestVerdict(usages: readonly Usage[]): CheckResult {
  const [strictest] = usages.toSorted(byLeastRemaining);
  if (strictest === undefined) throw new MalformedReply();
  return strictest.verdict;
}

export type LimitedKey = { readonly key: string } & Pick<CheckResult, "resetMs" | "retryAfterMs">;

/** Calls to Durable Objects have a separate and much higher limit, so one page can visit all objects of a tenant. */
const OBJECT_STEPS_MAX = 40;

/**
 * Lists the keys for which a check of cost 1 would be rejected. There is no index for this, so it scans the store. Each
 * scan step takes two round trips, and up to two more for customers who may be on another plan.
 */
export async function listLimited(
  context: LimiterContext,
  counters: Counters,
  start: ScanPosition,
): Promise<ScanResult<LimitedKey, ScanPosition>> {
  const { store, attempts } = context;
  const prefixedPolicies = counters.map((policy) => ({
    policy,
    prefix: keyPrefix(context, policy),
  }));
  const prefix = prefixedPolicies.map((entry) => entry.prefix).reduce(commonPrefix);
  const step = async (cursor: ScanPosition | null) => {
    const { names, next } = await attemptRead(attempts, (timeoutMs) =>
      store.run("scanCounts", { prefix, ...(cursor ?? start) }, timeoutMs),
    );
    const lookups = prefixedPolicies.flatMap(({ policy, prefix }) =>
      extractKeys(prefix, names).map((key) => ({ policy, key })),
    );
    const exhausted = (await peek(context, lookups)).filter(({ verdict }) => !verdict.allowed);
    return { items: await dropKeysOnLargerPlans(context, exhausted), next };
  };
  const requestsPerStep = counters.some(recordsPlanLimits) ? 4 : 2;
  const stepsMax =
    store.dependency === "redis"
      ? Math.floor(SCAN_REQUESTS_MAX / requestsPerStep)
      : OBJECT_STEPS_MAX;
  const { items, next } = await scanPage(attempts.deadline, step, stepsMax);
  const byKey = new Map<string, LimitedKey>();
  for (const { key, verdict } of items.toSorted(byLeastRemaining)) {
    const { resetMs, retryAfterMs } = verdict;
    if (!byKey.has(key)) byKey.set(key, { key, resetMs, retryAfterMs });
  }
  return { items: [...byKey.values()], next };
}

/**
 * Clears the usage of a key. One round trip. Other isolates may keep rejecting it from their caches for up to
 * `REJECTION_TTL_MS`.
 */
export async function resetUsage(
  context: LimiterContext,
  counters: Counters,
  key: string,
): Promise<void> {
  const { clock } = context.attempts;
  const levels = counters.map((policy) => buildLevel(context, policy, key).level);
  const port = { keys: limitKeys(context.space), clock };
  await writeOnce(context, (once, timeoutMs) => {
    const windows = counters.flatMap((policy) =>
      hasLevels(policy) ? [] : windowKeys(port, { policy, key }),
    );
    const counts = windows.length > 0 ? windows : levels;
    return context.store.run("reset", { ...once, key, counts }, timeoutMs);
  });
  for (const level of levels) recordCorrection(context, level, clock());
}

/** Evaluates checks of cost 1 without charging them. All policies must have the same algorithm. */
async function peek(context: LimiterContext, lookups: readonly Lookup[]): Promise<Usage[]> {
  const [first] = lookups;
  if (first === undefined) return [];
  const verdicts = await attemptRead(context.attempts, async (timeoutMs) => {
    const leftMs = startTimeBudget(context.attempts.deadline, timeoutMs);
    if (!hasLevels(first.policy)) return await peekWindows(windowPort(context, leftMs), lookups);
    const checks = lookups.map(({ policy, key }) => ({
      ...buildLevel(context, policy, key),
      cost: 1,
    }));
    return (await evaluateLevels(context.store, checks, { timeout: leftMs, charges: false }))
      .verdicts;
  });
  return lookups.map((lookup, i) => {
    const verdict = verdicts[i];
    if (verdict === undefined) throw new MalformedReply();
    return { ...lookup, verdict };
  });
}

/** Whether the counters record the numbers of the plan that each key was last charged under. */
function recordsPlanLimits(policy: Policy): boolean {
  return policy.isPerCall === true && hasLevels(policy);
}

/** With revision 0, the store applies the limits that each level has recorded, because every recorded revision is higher. */
function withRecordedLimits(policy: Policy): Policy {
  return recordsPlanLimits(policy) ? { ...policy, revision: 0 } : policy;
}

/** Drops the keys that exceed the given limit, but whose own plan has a higher limit that they have not reached. */
async function dropKeysOnLargerPlans(
  context: LimiterContext,
  usages: readonly Usage[],
): Promise<Usage[]> {
  const lookups = usages
    .filter(({ policy }) => recordsPlanLimits(policy))
    .map(({ policy, key }) => ({ policy: withRecordedLimits(policy), key }));
  const allowedUsages = (await peek(context, lookups)).filter(({ verdict }) => verdict.allowed);
  const keys = new Set(allowedUsages.map(({ key }) => key));
  return usages.filter(({ policy, key }) => !(recordsPlanLimits(policy) && keys.has(key)));
}

function byLeastRemaining({ verdict: a }: Usage, { verdict: b }: Usage): number {
  return b.retryAfterMs - a.retryAfterMs || a.remaining - b.remaining || b.resetMs - a.resetMs;
}

function keyPrefix(context: LimiterContext, policy: Policy): string {
  if (hasLevels(policy)) return buildLevel(context, policy, "").level;
  return windowPrefix(limitKeys(context.space), policy);
}

function commonPrefix(a: string, b: string): string {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length += 1;
  return a.slice(0, length);
}

/** The distinct keys in the names that start with `prefix`. */
function extractKeys(prefix: string, names: readonly string[]): string[] {
  const encoded = names
    .filter((name) => name.startsWith(prefix))
    .map((name) => name.slice(prefix.length).split(":", 1).join(""));
  return [...new Set(encoded)].map(decodeURIComponent);
}
