/**
 * @module
 * Reads and resets the usage of one key, and lists the keys that have nothing left.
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
import { hasLevels, isInline, type Policy } from "./policy.ts";
import { limitKeys } from "./redis/keys.ts";
import { peekWindows, windowKeys, windowPort, windowPrefix } from "./windows/windows.ts";

interface Lookup {
  readonly policy: Policy;
  readonly key: string;
}

type Usage = Lookup & { readonly verdict: CheckResult };

/** Returns what a check of cost 1 would return. Charges nothing. One round trip. */
export async function readUsage(
  context: LimiterContext,
  policy: Policy,
  key: string,
): Promise<CheckResult> {
  const [usage] = await peek(context, [{ policy, key }]);
  if (usage === undefined) throw new MalformedReply();
  return usage.verdict;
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
  policy: Policy,
  start: ScanPosition,
): Promise<ScanResult<LimitedKey, ScanPosition>> {
  const { store, attempts } = context;
  const prefixes = keyPrefixes(context, policy);
  const prefix = prefixes.reduce(commonPrefix);
  const step = async (cursor: ScanPosition | null) => {
    const { names, next } = await attemptRead(attempts, (timeoutMs) =>
      store.run("scanCounts", { prefix, ...(cursor ?? start) }, timeoutMs),
    );
    const keys = new Set(prefixes.flatMap((each) => extractKeys(each, names)));
    const lookups = [...keys].map((key) => ({ policy, key }));
    const exhausted = (await peek(context, lookups)).filter(({ verdict }) => !verdict.allowed);
    return { items: await dropKeysOnLargerPlans(context, exhausted), next };
  };
  const requestsPerStep = recordsPlanLimits(policy) ? 4 : 2;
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
  policy: Policy,
  key: string,
): Promise<void> {
  const { clock } = context.attempts;
  const { level, names = [level] } = buildLevel(context, policy, key);
  const port = { keys: limitKeys(context.space), clock };
  await writeOnce(context, (once, timeoutMs) => {
    const counts = hasLevels(policy) ? names : windowKeys(port, { policy, key });
    return context.store.run("reset", { ...once, key, counts }, timeoutMs);
  });
  recordCorrection(context, level, clock());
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
  return isInline(policy) && hasLevels(policy);
}

/** With revision 0, the store applies the limits that each level has recorded, because every recorded revision is higher. */
export function withRecordedLimits(policy: Policy): Policy {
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

function keyPrefixes(context: LimiterContext, policy: Policy): readonly string[] {
  if (!hasLevels(policy)) return [windowPrefix(limitKeys(context.space), policy)];
  const { level, names = [level] } = buildLevel(context, policy, "");
  return names;
}

function commonPrefix(a: string, b: string): string {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length += 1;
  return a.slice(0, length);
}

/** The keys in the names that start with `prefix`. */
function extractKeys(prefix: string, names: readonly string[]): string[] {
  const encoded = names
    .filter((name) => name.startsWith(prefix))
    .map((name) => name.slice(prefix.length).split(":", 1).join(""));
  return encoded.map(decodeURIComponent);
}
