/**
 * @module
 * `fixed-window`, `sliding-window` and `token-bucket`, following the Lua scripts of the same names in
 * `functions/rate-limiting/redis/`. They use the Worker's clock.
 */
import {
  type CallOf,
  type ReplyOf,
  refilled,
  type Tokens,
  weighted,
} from "../../shared/protocols/rate-limiting/store-operations.ts";
import { effective, settleOnce, type Work } from "./idempotency.ts";

/** A fixed window is treated as a sliding window without a previous counter. */
export function countWindow(work: Work, call: CallOf<"fixedWindow">): ReplyOf<"slidingWindow"> {
  const { limit, windowMs, nowMs, cost, charges } = call;
  const { used, usedBefore, ttlMs } = readCounters(work, call);
  const allowed = weighted(usedBefore, nowMs % windowMs, windowMs) + used + cost <= limit;
  if (!allowed || !charges) return { allowed, used, usedBefore };
  work.rows.ofKey(call.key).set(call.counter, used + cost, ttlMs);
  return { allowed, used: used + cost, usedBefore };
}

export function settleCounter(work: Work, call: CallOf<"settleCounter">): ReplyOf<"settleCounter"> {
  return settleOnce(work, call, () => {
    const { key, counter, previous, limit, nowMs, units } = call;
    const { used, usedBefore, ttlMs } = readCounters(work, call);
    const by = effective(units, { used, usedMax: 2 * limit });
    const earlier = effective(units - by, { used: usedBefore, usedMax: usedBefore });
    const row = work.rows.ofKey(key);
    if (by !== 0) row.set(counter, used + by, ttlMs);
    if (earlier !== 0 && previous !== undefined) row.set(previous, usedBefore + earlier, ttlMs);
    const facts = { limit, nowMs, used: used + by, usedBefore: usedBefore + earlier };
    return { units: by + earlier, facts };
  });
}

function readCounters({ rows }: Work, call: CallOf<"fixedWindow" | "settleCounter">) {
  const { key, counter, previous, windowMs } = call;
  const row = rows.ofKey(key);
  const used = row.get<number>(counter) ?? 0;
  if (previous === undefined) return { used, usedBefore: 0, ttlMs: windowMs };
  return { used, usedBefore: row.get<number>(previous) ?? 0, ttlMs: 2 * windowMs + 1_000 };
}

export function takeTokens(work: Work, call: CallOf<"tokenBucket">): ReplyOf<"tokenBucket"> {
  const found = readBucket(work, call);
  const allowed = found.tokens >= call.cost;
  if (!allowed || !call.charges) return { allowed, ...found };
  return { allowed, ...storeBucket(work, call, { ...found, tokens: found.tokens - call.cost }) };
}

export function settleBucket(work: Work, call: CallOf<"settleBucket">): ReplyOf<"settleBucket"> {
  return settleOnce(work, call, () => {
    const { limit, burst, nowMs } = call;
    const found = readBucket(work, call);
    const units = effective(call.units, { used: burst - found.tokens, usedMax: burst + limit });
    const left = { ...found, tokens: found.tokens - units };
    if (units !== 0) storeBucket(work, call, left);
    return { units, facts: { limit, nowMs, ...left } };
  });
}

type BucketCall = CallOf<"tokenBucket" | "settleBucket">;

function readBucket({ rows }: Work, call: BucketCall): Tokens {
  return refilled(rows.ofKey(call.key).get<Tokens>(call.bucket), call);
}

/** The bucket expires once it has refilled completely. */
function storeBucket({ rows }: Work, call: BucketCall, left: Tokens): Tokens {
  const { key, bucket, limit, windowMs, burst, base = 0 } = call;
  const ttlMs = Math.ceil((burst - left.tokens) / limit) * windowMs;
  rows.ofKey(key).set(bucket, { ...left, tokens: left.tokens - base }, ttlMs);
  return left;
}

export function readWindows({ rows }: Work, call: CallOf<"readWindows">): ReplyOf<"readWindows"> {
  return call.checks.map(({ key, name }) => rows.ofKey(key).get<number | Tokens>(name) ?? null);
}
