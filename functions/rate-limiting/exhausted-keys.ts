/**
 * @module
 * Limits the checks in flight for a key that was recently rejected, so that a flood stays cheap even when no cached
 * rejection applies (`blocked-cache.ts`).
 *
 * Invariants:
 * 1. The number of checks in flight is limited to what the key can have regained since its latest result, and is at
 *    least one. Further checks wait. A check that the limit allows is therefore delayed only after a reset or a refund.
 * 2. No check is rejected on a guess. A waiting check either shares a rejection from the store that applied when the
 *    check arrived, or is sent to the store itself.
 * 3. A waiting check polls with its own timer, for a bounded time. It never awaits another request's promise, which the
 *    runtime cancels along with that request.
 */
import { type BoundedCache, boundedCache } from "../../shared/kernel/bounded-cache.ts";
import {
  type CachedRejection,
  type CheckInput,
  REJECTION_CACHE_OPTIONS,
  rejectionKey,
  sharedRejection,
  wasCorrected,
} from "./blocked-cache.ts";
import type { LimiterContext } from "./context.ts";
import type { PolicyResult } from "./decision.ts";

/** A key counts as exhausted for this long after a rejection. */
const EXHAUSTED_CACHE_OPTIONS = { entriesMax: REJECTION_CACHE_OPTIONS.entriesMax, ttlMs: 10_000 };

/** The longest wait, in round trips: one for the check in flight, one for the next check, and one for jitter. */
const WAIT_TRIPS = 3;
const WAIT_MARGIN_MS = 100;

/**
 * Waiting must leave this many round trips, and at least half of the budget, for the check itself. Otherwise the check
 * could time out and fail open.
 */
const RESERVED_TRIPS = 2;

const POLLS_PER_TRIP = 8;
const POLL_MS_MIN = 2;

interface ExhaustedKey {
  /** The result of the check that was sent last, whether it was allowed or not. */
  latest: CachedRejection;
  rejection: CachedRejection;
  /** The checks that have been sent and have no result yet, oldest first. */
  readonly inFlight: Set<{ readonly sentAtMs: number }>;
}

/** Each rejection cache has its own set of exhausted keys. */
const exhaustedKeys = new WeakMap<LimiterContext["blocked"], BoundedCache<ExhaustedKey>>();

export interface PendingCheck {
  readonly levels: readonly string[];
  readonly checks: readonly CheckInput[];
  /** The time for the wait and the check together. */
  readonly budgetMs: number;
  /** If true, this check may only share the rejection of a check that was sent after this one arrived. */
  readonly mustBeFresh: boolean;
}

export type Turn =
  | { readonly kind: "rejected"; readonly results: readonly PolicyResult[] }
  /** The caller must send the check, and then call `end` with the result, or with null if the check failed. */
  | { readonly kind: "send"; end(result: CachedRejection | null): void };

/** Waits until the check may be sent, or until it can share another check's rejection. */
export async function takeTurn(context: LimiterContext, pending: PendingCheck): Promise<Turn> {
  const { clock, sleep, deadline } = context.attempts;
  const keys =
    exhaustedKeys.get(context.blocked) ?? boundedCache<ExhaustedKey>(EXHAUSTED_CACHE_OPTIONS);
  exhaustedKeys.set(context.blocked, keys);
  const name = rejectionKey(pending.levels);
  const arrivedAtMs = clock();
  const key = keys.get(name, arrivedAtMs);
  if (key !== undefined) {
    const rejectionOnArrival = key.rejection;
    const roundTripMs = Math.max(0, key.latest.receivedAtMs - key.latest.sentAtMs);
    const overdueMs = WAIT_TRIPS * roundTripMs + WAIT_MARGIN_MS;
    const pollMs = Math.max(POLL_MS_MIN, Math.ceil(roundTripMs / POLLS_PER_TRIP));
    const reservedMs = Math.max(RESERVED_TRIPS * roundTripMs, pending.budgetMs / 2);
    const waitMsMax = Math.min(overdueMs, pending.budgetMs - reservedMs);
    for (let waitedMs = 0; waitedMs < waitMsMax;) {
      dropSentBefore(key, clock() - overdueMs);
      if (key.inFlight.size < checksRegained(key.latest, pending.checks, clock())) break;
      const dueAtMs = clock() + pollMs;
      await sleep(pollMs);
      // Time that the isolate spends on other requests must not use up the budget, or this check would fail open.
      deadline.exclude?.({ fromMs: dueAtMs, toMs: clock() });
      waitedMs = Math.max(waitedMs + pollMs, clock() - arrivedAtMs);
      const { rejection } = key;
      if (
        rejection === rejectionOnArrival ||
        (pending.mustBeFresh && rejection.sentAtMs < arrivedAtMs)
      )
        continue;
      if (wasCorrected(context.blocked, pending.levels, rejection.sentAtMs, clock())) continue;
      const results = sharedRejection(rejection, pending.checks, arrivedAtMs);
      if (results !== null) return { kind: "rejected", results };
    }
  }
  const sentCheck = { sentAtMs: clock() };
  key?.inFlight.add(sentCheck);
  return {
    kind: "send",
    end(result) {
      key?.inFlight.delete(sentCheck);
      if (result !== null) record(keys, name, result);
    },
  };
}

function record(keys: BoundedCache<ExhaustedKey>, name: string, result: CachedRejection): void {
  const existing = keys.get(name, result.receivedAtMs);
  if (existing !== undefined && result.sentAtMs >= existing.latest.sentAtMs)
    existing.latest = result;
  if (result.results.every(({ verdict }) => verdict.allowed)) return;
  const key = existing ?? { latest: result, rejection: result, inFlight: new Set() };
  key.rejection = result;
  keys.set(name, key, result.receivedAtMs);
}

/** Drops overdue checks. A check whose request was cancelled never calls `end`. */
function dropSentBefore({ inFlight }: ExhaustedKey, atMs: number): void {
  for (const sentCheck of inFlight) {
    if (sentCheck.sentAtMs >= atMs) return;
    inFlight.delete(sentCheck);
  }
}

/** Returns an upper bound on how many checks of this cost the key can pass now, and at least 1. */
function checksRegained(
  latest: CachedRejection,
  checks: readonly CheckInput[],
  nowMs: number,
): number {
  const counts = latest.results.map((result, i) => {
    const cost = checks[i]?.cost ?? 0;
    const units = result.verdict.remaining + unitsRegained(result, nowMs - latest.sentAtMs);
    return cost === 0 ? Number.POSITIVE_INFINITY : Math.floor(units / cost);
  });
  return Math.max(1, Math.min(...counts));
}

function unitsRegained({ policy, verdict }: PolicyResult, elapsedMs: number): number {
  const { algorithm, limit, windowMs } = policy;
  if (algorithm === "gcra" || algorithm === "sliding-window") {
    return Math.ceil((elapsedMs * limit) / windowMs);
  }
  const sinceResetMs = elapsedMs - verdict.resetMs;
  return sinceResetMs < 0 ? 0 : limit * (1 + Math.floor(sinceResetMs / windowMs));
}
