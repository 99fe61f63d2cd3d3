/**
 * @module
 * `fixed-window`, `sliding-window` and `token-bucket`, following the Lua scripts of the same names in
 * `functions/rate-limiting/redis/`. They use the Worker's clock.
 */
import {
  type CallOf,
  type ReplyOf,
  refillBucket,
  type Tokens,
  weightedPreviousCount,
} from "../../shared/protocols/rate-limiting/store-operations.ts";
import { effectiveUnits, type StepContext, settleOnce } from "./idempotency.ts";

/** A fixed window is treated as a sliding window without a previous counter. */
export function countWindow(
  context: StepContext,
  call: CallOf<"fixedWindow">,
): ReplyOf<"slidingWindow"> {
  const { limit, windowMs, nowMs, cost } = call;
  const { used, usedBefore, ttlMs } = readCounters(context, call);
  const allowed =
    weightedPreviousCount(usedBefore, nowMs % windowMs, windowMs) + used + cost <= limit;
  if (!allowed) return { allowed, used, usedBefore };
  context.rows.ofKey(call.key).set(call.counter, used + cost, ttlMs);
  return { allowed, used: used + cost, usedBefore };
}

export function settleCounter(
  context: StepContext,
  call: CallOf<"settleCounter">,
): ReplyOf<"settleCounter"> {
  return settleOnce(context, call, () => {
    const { key, counter, previous, limit, nowMs, units } = call;
    const { used, usedBefore, ttlMs } = readCounters(context, call);
    const currentDelta = effectiveUnits(units, { used, usedMax: 2 * limit });
    const previousDelta = effectiveUnits(units - currentDelta, {
      used: usedBefore,
      usedMax: usedBefore,
    });
    const row = context.rows.ofKey(key);
    if (currentDelta !== 0) row.set(counter, used + currentDelta, ttlMs);
    if (previousDelta !== 0 && previous !== undefined)
      row.set(previous, usedBefore + previousDelta, ttlMs);
    const facts = {
      limit,
      nowMs,
      used: used + currentDelta,
      usedBefore: usedBefore + previousDelta,
    };
    return { units: currentDelta + previousDelta, facts };
  });
}

function readCounters({ rows }: StepContext, call: CallOf<"fixedWindow" | "settleCounter">) {
  const { key, counter, previous, windowMs } = call;
  const row = rows.ofKey(key);
  const used = row.get<number>(counter) ?? 0;
  if (previous === undefined) return { used, usedBefore: 0, ttlMs: windowMs };
  return { used, usedBefore: row.get<number>(previous) ?? 0, ttlMs: 2 * windowMs + 1_000 };
}

export function takeTokens(
  context: StepContext,
  call: CallOf<"tokenBucket">,
): ReplyOf<"tokenBucket"> {
  const currentBucket = readBucket(context, call);
  const allowed = currentBucket.tokens >= call.cost;
  if (!allowed) return { allowed, ...currentBucket };
  return {
    allowed,
    ...storeBucket(context, call, { ...currentBucket, tokens: currentBucket.tokens - call.cost }),
  };
}

export function settleBucket(
  context: StepContext,
  call: CallOf<"settleBucket">,
): ReplyOf<"settleBucket"> {
  return settleOnce(context, call, () => {
    const { limit, burst, nowMs } = call;
    const currentBucket = readBucket(context, call);
    const units = effectiveUnits(call.units, {
      used: burst - currentBucket.tokens,
      usedMax: burst + limit,
    });
    const updatedBucket = { ...currentBucket, tokens: currentBucket.tokens - units };
    if (units !== 0) storeBucket(context, call, updatedBucket);
    return { units, facts: { limit, nowMs, ...updatedBucket } };
  });
}

type BucketCall = CallOf<"tokenBucket" | "settleBucket">;

function readBucket({ rows }: StepContext, call: BucketCall): Tokens {
  return refillBucket(rows.ofKey(call.key).get<Tokens>(call.bucket), call);
}

/** The bucket expires once it has refilled completely. */
function storeBucket({ rows }: StepContext, call: BucketCall, updatedBucket: Tokens): Tokens {
  const { key, bucket, limit, windowMs, burst, base = 0 } = call;
  const ttlMs = Math.ceil((burst - updatedBucket.tokens) / limit) * windowMs;
  rows.ofKey(key).set(bucket, { ...updatedBucket, tokens: updatedBucket.tokens - base }, ttlMs);
  return updatedBucket;
}

export function readWindows(
  { rows }: StepContext,
  call: CallOf<"readWindows">,
): ReplyOf<"readWindows"> {
  return call.checks.map(({ key, name }) => rows.ofKey(key).get<number | Tokens>(name) ?? null);
}
