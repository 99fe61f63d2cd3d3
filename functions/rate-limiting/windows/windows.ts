/**
 * @module
 * The algorithms `fixed-window`, `sliding-window` and `token-bucket`. They count like `@upstash/ratelimit` 2.2 and use
 * the same keys, except that a rejected check consumes nothing.
 *
 * They use the Worker's clock. Isolates whose clocks differ therefore count in different windows, and up to twice the
 * limit may be allowed at a window boundary. A check is never retried, because the retry would count again.
 */
import type { Clock } from "../../../shared/kernel/time.ts";
import {
  refillBucket,
  weightedPreviousCount,
} from "../../../shared/protocols/rate-limiting/store-operations.ts";
import type { LimiterContext, LimitStore, Timeout } from "../context.ts";
import type { CheckResult } from "../decision.ts";
import { isInline, type Policy } from "../policy.ts";
import { type LimitKeys, limitKeys } from "../redis/keys.ts";
import { fixedWindowResult, slidingWindowResult, tokenBucketResult } from "./decision.ts";

export interface WindowCheck {
  readonly policy: Policy;
  readonly key: string;
  readonly cost: number;
}

/** The dependencies of a window or bucket check. */
export interface WindowPort {
  readonly store: LimitStore;
  /** The timeout of the next round trip. */
  readonly timeout: () => Timeout;
  readonly keys: LimitKeys;
  readonly clock: Clock;
}

export function windowPort(
  { store, space, attempts }: LimiterContext,
  timeout: () => Timeout,
): WindowPort {
  return { store, timeout, keys: limitKeys(space), clock: attempts.clock };
}

/**
 * Returns what checks of cost 1 would return, without charging them. All policies must have the same algorithm. One
 * round trip.
 */
export async function peekWindows(
  { store, keys, clock, timeout }: WindowPort,
  checks: readonly Omit<WindowCheck, "cost">[],
): Promise<CheckResult[]> {
  const nowMs = Math.floor(clock());
  const reads = checks.flatMap((check) => {
    const names = windowKeys({ keys, clock: () => nowMs }, check).slice(0, 2);
    return names.map((name) => ({ key: check.key, name }));
  });
  const areBuckets = checks[0]?.policy.algorithm === "token-bucket";
  const stored = await store.run("readWindows", { checks: reads, areBuckets }, timeout());
  return checks.map(({ policy }, i) => {
    if (areBuckets) {
      const value = stored[i];
      const rules = { ...policy, base: bucketBase(policy), nowMs };
      const bucket = refillBucket(
        typeof value === "object" && value !== null ? value : undefined,
        rules,
      );
      return tokenBucketResult(policy, { ...bucket, cost: 1, nowMs, allowed: bucket.tokens > 0 });
    }
    const { algorithm, limit, windowMs } = policy;
    const [usedBefore, used] = [Number(stored[2 * i]), Number(stored[2 * i + 1])];
    if (algorithm === "fixed-window")
      return fixedWindowResult(policy, { used, nowMs, allowed: used < limit });
    const allowed = weightedPreviousCount(usedBefore, nowMs % windowMs, windowMs) + used < limit;
    return slidingWindowResult(policy, { used, usedBefore, cost: 1, nowMs, allowed });
  });
}

/**
 * Returns the keys of a caller's counters for the previous, current and next window, because Workers' clocks differ. A
 * token bucket has a single key.
 */
export function windowKeys(
  { keys, clock }: Pick<WindowPort, "keys" | "clock">,
  { policy, key }: Omit<WindowCheck, "cost">,
): readonly string[] {
  if (policy.algorithm === "token-bucket") return [bucketKey(keys, policy, key)];
  const window = Math.floor(clock() / policy.windowMs);
  return [window - 1, window, window + 1].map((windowNumber) =>
    counterKey(keys, policy, key, windowNumber),
  );
}

/**
 * Evaluates a check, and charges it if it is allowed. One round trip. A call that gets no reply may still have charged.
 */
export async function evaluateWindow(
  { store, keys, clock, timeout }: WindowPort,
  { policy, key, cost }: WindowCheck,
): Promise<CheckResult> {
  const { algorithm, limit, windowMs, burst } = policy;
  const nowMs = Math.floor(clock());
  const call = { key, limit, windowMs, nowMs, cost };
  const counter = (windowsAgo: number) =>
    counterKey(keys, policy, key, Math.floor(nowMs / windowMs) - windowsAgo);
  switch (algorithm) {
    case "fixed-window": {
      const counts = await store.run("fixedWindow", { ...call, counter: counter(0) }, timeout());
      return fixedWindowResult(policy, { ...counts, nowMs });
    }
    case "sliding-window": {
      const counters = { counter: counter(0), previous: counter(1) };
      const counts = await store.run("slidingWindow", { ...call, ...counters }, timeout());
      return slidingWindowResult(policy, { ...counts, cost, nowMs });
    }
    case "token-bucket": {
      const stored = { bucket: bucketKey(keys, policy, key), burst, base: bucketBase(policy) };
      const counts = await store.run("tokenBucket", { ...call, ...stored }, timeout());
      return tokenBucketResult(policy, { ...counts, cost, nowMs });
    }
    case "gcra":
    case "quota":
      throw new RangeError(`${algorithm} counts in levels`);
  }
}

function counterKey(keys: LimitKeys, policy: Policy, key: string, window: number): string {
  return `${counterPrefix(keys, policy)}:${keys.counterId(key)}:${window}`;
}

/**
 * A stored policy's bucket has the burst in its key, because a bucket that was created with a larger burst may hold more tokens than
 * the policy now allows.
 */
function bucketKey(keys: LimitKeys, policy: Policy, key: string): string {
  const id = keys.counterId(isInline(policy) ? key : `${policy.burst} ${key}`);
  return `${counterPrefix(keys, policy)}:${id}`;
}

/**
 * Returns the offset that is subtracted from a bucket's tokens when they are stored. If the burst can change from call
 * to call, the tokens are stored relative to it.
 */
export function bucketBase(policy: Policy): number {
  return isInline(policy) ? policy.burst : 0;
}

/**
 * Returns the key prefix of a policy's counters or buckets. The encoded caller key follows, up to a colon or the end.
 */
export function windowPrefix(keys: LimitKeys, policy: Policy): string {
  return policy.algorithm === "token-bucket"
    ? bucketKey(keys, policy, "")
    : `${counterPrefix(keys, policy)}:`;
}

function counterPrefix(keys: LimitKeys, { name, counter = name, since }: Policy): string {
  return keys.counters(counter, since);
}
