/**
 * @module
 * Settles usage: the caller checked with an estimated cost, and reports the actual cost after the work.
 *
 * Invariants:
 *
 * 1. A settlement takes effect at most once, however often and late its duplicates arrive.
 * 2. It counts when it arrives, as a check does, unless it names a window or period. A refund never exceeds the usage
 *    that still counts against the key, so a key never has more remaining than an unused key.
 * 3. A charge may exceed what remains. The key is then in debt, and its checks are rejected until that is paid off. It
 *    owes at most `limit` units, which refill in one window. Any excess is not charged.
 * 4. A reservation is settled once: the first settlement ends its hold and charges what was used, even if the hold has
 *    expired. Later ones get the first result, for as long as an idempotency key is retained.
 */
import { attemptWrite, type Expired, type WriteAttempt } from "../../shared/kernel/attempts.ts";
import { shortHash } from "../../shared/kernel/encoding/short-hash.ts";
import { createOperation, type Operation } from "../../shared/kernel/idempotency.ts";
import {
  type Settle,
  type SettleReply,
  weightedPreviousCount,
} from "../../shared/protocols/rate-limiting/store-operations.ts";
import { recordCorrection } from "./blocked-cache.ts";
import type { LimiterContext } from "./context.ts";
import type { CheckResult } from "./decision.ts";
import {
  buildLevel,
  CORRECTIONS_MAX,
  type Level,
  toHoldId,
  toLevelRules,
  tooManyCorrections,
  withStoreClock,
} from "./gcra.ts";
import { invalidatePolicy } from "./policies.ts";
import { hasLevels, type Policy } from "./policy.ts";
import { limitKeys } from "./redis/keys.ts";
import { fixedWindowResult, slidingWindowResult, tokenBucketResult } from "./windows/decision.ts";
import { bucketBase, windowKeys } from "./windows/windows.ts";

export interface Settlement {
  readonly policy: Policy;
  readonly key: string;
  /** Positive to charge more, negative to refund. */
  readonly units: number;
  /** Only for `gcra` and quotas. The reservation replaces the idempotency key, and `units` is then the total usage. */
  readonly reservation?: string | undefined;
  /**
   * The last millisecond of the window or quota period to correct, by the Worker's clock. If it reaches the store after
   * that period, a quota's settlement changes nothing. Default: the current window or period.
   */
  readonly atMs?: number | undefined;
}

/** The outcome of a settlement. Its `facts` field holds the result that a check of cost 1 would now get. */
export type SettleOutcome = SettleReply<CheckResult>;

/**
 * Charges additional units after a check, or refunds units. One round trip.
 *
 * @param idempotencyKey null if the caller has none, in which case the caller's own retries count again
 */
export async function settleUsage(
  context: LimiterContext,
  settlement: Settlement,
  idempotencyKey: string | null,
): Promise<SettleOutcome> {
  const { policy, key, units, reservation } = settlement;
  // The scope includes `since`, so that a policy that was deleted and created again replays no results of the old one.
  const scope = `${policy.counter ?? policy.name}/${reservation ? "reserved" : "settle"}/${policy.algorithm}/${policy.since ?? 0}`;
  const name = reservation ?? idempotencyKey;
  const caller = name === null ? null : { idempotencyKey: name, scope };
  const fingerprint = () => shortHash(reservation ? key : `${units} ${key}`);
  const operation = createOperation(context.newId(), caller, fingerprint);
  const settle = hasLevels(policy) ? settleLevel : settleWindow;
  const { reply } = await attemptWrite(context.store.dependency, context.attempts, (attempt) =>
    settle(context, buildCall(context, settlement, operation, attempt)),
  );
  const { level } = buildLevel(context, policy, key);
  recordCorrection(context, level, context.attempts.clock());
  return reply;
}

interface SettleAttempt {
  readonly policy: Policy;
  readonly settle: Settle;
  /** The id of the hold to release, or 0 for none. */
  readonly ends: number;
  readonly atMs: Settlement["atMs"];
  readonly timeoutMs: number;
}

function buildCall(
  { space }: LimiterContext,
  { policy, key, units, reservation, atMs }: Settlement,
  { id, resultTtlMs, fingerprint, nonce }: Operation,
  attempt: WriteAttempt,
): SettleAttempt {
  // A clock may return fractional milliseconds, which Redis rejects.
  const expiresAtMs = Math.floor(attempt.expiresAtMs);
  const operation = limitKeys(space).operation(id);
  const once = {
    operation,
    expiresAtMs,
    answerUntilMs: expiresAtMs + resultTtlMs,
    fingerprint,
    nonce,
  };
  const ends = reservation ? toHoldId(reservation) : 0;
  return { policy, settle: { ...once, key, units }, ends, atMs, timeoutMs: attempt.timeoutMs };
}

/** Like a check (`gcra.ts`), this takes up to `CORRECTIONS_MAX` extra round trips, and one more if it misses its period. */
async function settleLevel(
  context: LimiterContext,
  { policy, settle, ends, atMs, timeoutMs }: SettleAttempt,
): Promise<SettleOutcome | Expired> {
  let level = buildLevel(context, policy, settle.key);
  const endMs = periodEndMs(level, atMs);
  const expiresAtMs = Math.min(settle.expiresAtMs, endMs - 1);
  for (let corrections = 0; corrections <= CORRECTIONS_MAX; corrections += 1) {
    const call = { ...settle, ...toLevelRules(level), ends, expiresAtMs };
    const reply = await context.store.run("settleLevel", call, timeoutMs);
    if (reply.kind === "expired" && reply.storeNowMs >= endMs) {
      // Nothing is left to correct, but the caller still needs the key's current state.
      const empty = { ...settle, units: 0 };
      return await settleLevel(context, {
        policy,
        settle: empty,
        ends,
        atMs: undefined,
        timeoutMs,
      });
    }
    if (reply.kind === "clock") level = withStoreClock(level, reply.storeNowMs);
    else if (reply.kind !== "stale") return reply;
    else {
      invalidatePolicy(context, policy.name);
      level = { ...level, rate: reply.newer[0] ?? level.rate };
    }
  }
  throw tooManyCorrections(context.store);
}

/** Returns the quota's period boundary that is nearest to `atMs`, which removes the error of the Worker's clock. */
function periodEndMs({ periods }: Level, atMs: number | undefined): number {
  if (periods === undefined || atMs === undefined) return Infinity;
  const [, ...startsMs] = periods(atMs);
  return startsMs.reduce((nearest, startMs) =>
    Math.abs(startMs - atMs) < Math.abs(nearest - atMs) ? startMs : nearest,
  );
}

async function settleWindow(
  context: LimiterContext,
  { policy, settle, atMs, timeoutMs }: SettleAttempt,
): Promise<SettleOutcome | Expired> {
  const { store, space, attempts } = context;
  const { algorithm, limit, windowMs, burst } = policy;
  const nowMs = Math.floor(atMs ?? attempts.clock());
  const port = { keys: limitKeys(space), clock: () => nowMs };
  const [first = "", counter = ""] = windowKeys(port, { policy, key: settle.key });
  const call = { ...settle, limit, windowMs, nowMs };
  if (algorithm === "token-bucket") {
    const stored = { bucket: first, burst, base: bucketBase(policy) };
    const reply = await store.run("settleBucket", { ...call, ...stored }, timeoutMs);
    return withResult(reply, (bucket) =>
      tokenBucketResult(
        { ...bucket, windowMs },
        { ...bucket, cost: 1, allowed: bucket.tokens > 0 },
      ),
    );
  }
  if (algorithm === "fixed-window") {
    const reply = await store.run("settleCounter", { ...call, counter }, timeoutMs);
    return withResult(reply, (counts) =>
      fixedWindowResult(
        { ...counts, windowMs },
        { ...counts, allowed: counts.used < counts.limit },
      ),
    );
  }
  // Fails to compile if a new algorithm has no case above. `gcra` and `quota` never reach this function.
  algorithm satisfies "sliding-window" | "gcra" | "quota";
  const reply = await store.run("settleCounter", { ...call, counter, previous: first }, timeoutMs);
  return withResult(reply, (counts) => {
    const { used, usedBefore } = counts;
    const weightedPrevious = weightedPreviousCount(usedBefore, counts.nowMs % windowMs, windowMs);
    const allowed = weightedPrevious + used < counts.limit;
    return slidingWindowResult({ ...counts, windowMs }, { ...counts, cost: 1, allowed });
  });
}

function withResult<State>(
  reply: SettleReply<State> | Expired,
  toResult: (facts: State) => CheckResult,
): SettleOutcome | Expired {
  return reply.kind === "settled" ? { ...reply, facts: toResult(reply.facts) } : reply;
}
