/**
 * @module
 * The algorithms `fixed-window`, `sliding-window` and `token-bucket`. They count like `@upstash/ratelimit` 2.2, in the same
 * keys, except that a check that does not pass uses nothing.
 *
 * They go by the Worker's clock. So isolates whose clocks differ count in different windows, and up to twice the limit may
 * pass where two windows meet. A check is never sent twice, because a repeat would count again.
 */
import type { Clock } from "../../../shared/kernel/time.ts";
import type { LimiterAccess, LimitStore } from "../context.ts";
import type { Verdict } from "../decision.ts";
import type { Policy } from "../policy.ts";
import { type LimitKeys, limitKeys } from "../redis/keys.ts";
import { bucketVerdict, fixedVerdict, slidingVerdict } from "./decision.ts";

export interface WindowCheck {
  readonly policy: Policy;
  readonly key: string;
  readonly cost: number;
}

/** What a check of these algorithms needs. */
export interface WindowPort {
  readonly store: LimitStore;
  /** Milliseconds that are left for the call. */
  readonly leftMs: () => number;
  readonly keys: LimitKeys;
  readonly clock: Clock;
}

export function windowPort(
  { store, space, attempts }: LimiterAccess,
  leftMs: () => number,
): WindowPort {
  return { store, leftMs, keys: limitKeys(space), clock: attempts.clock };
}

/** Judges a check, and charges it if it passes. One round trip. A call without an answer may have charged. */
export function judgeWindow(port: WindowPort, check: WindowCheck): Promise<Verdict> {
  return judge(port, check, true);
}

/** What `judgeWindow` would answer to a cost of 1. Charges nothing. One round trip. */
export function lookAtWindow(port: WindowPort, check: Omit<WindowCheck, "cost">): Promise<Verdict> {
  return judge(port, { ...check, cost: 1 }, false);
}

/**
 * The keys of a caller's counters: of this window and its neighbours, because clocks of Workers differ. A token bucket has
 * one key.
 */
export function windowKeys(
  { keys, clock }: Pick<WindowPort, "keys" | "clock">,
  { policy, key }: Omit<WindowCheck, "cost">,
): readonly string[] {
  if (policy.algorithm === "token-bucket") return [bucketKey(keys, policy, key)];
  const window = Math.floor(clock() / policy.windowMs);
  return [window - 1, window, window + 1].map((which) => counterKey(keys, policy, key, which));
}

async function judge(
  { store, keys, clock, leftMs }: WindowPort,
  { policy, key, cost }: WindowCheck,
  charges: boolean,
): Promise<Verdict> {
  const { algorithm, limit, windowMs, burst } = policy;
  const nowMs = Math.floor(clock());
  const call = { key, limit, windowMs, nowMs, cost, charges };
  const counter = (ago: number) =>
    counterKey(keys, policy, key, Math.floor(nowMs / windowMs) - ago);
  switch (algorithm) {
    case "fixed-window": {
      const counted = await store.run("fixedWindow", { ...call, counter: counter(0) }, leftMs());
      return fixedVerdict(policy, { ...counted, nowMs });
    }
    case "sliding-window": {
      const counters = { counter: counter(0), previous: counter(1) };
      const counted = await store.run("slidingWindow", { ...call, ...counters }, leftMs());
      return slidingVerdict(policy, { ...counted, cost, nowMs });
    }
    case "token-bucket": {
      const bucket = bucketKey(keys, policy, key);
      const counted = await store.run("tokenBucket", { ...call, bucket, burst }, leftMs());
      return bucketVerdict(policy, { ...counted, cost, nowMs });
    }
    case "gcra":
    case "quota":
      throw new RangeError(`${algorithm} counts in levels`);
  }
}

function counterKey(keys: LimitKeys, policy: Policy, key: string, window: number): string {
  return `${countersOf(keys, policy)}:${keys.counterId(key)}:${window}`;
}

/** The key of a bucket names its burst: a bucket that was made with a larger one may have more than may pass now. */
function bucketKey(keys: LimitKeys, policy: Policy, key: string): string {
  const id = keys.counterId(`${policy.burst} ${key}`);
  return `${countersOf(keys, policy)}:${id}`;
}

function countersOf(keys: LimitKeys, { name, counter = name, since }: Policy): string {
  return keys.counters(counter, since);
}
