/**
 * @module
 * Limits the checks in flight for a key that was recently rejected, so that a flood stays cheap in the moments when no cached
 * rejection applies (`blocked-cache.ts`).
 *
 * Invariants:
 *
 * 1. As many checks are in flight as the key can have regained since its latest result, and at least one. The others wait. So a
 *    check that the limit allows is delayed only after a reset or a refund.
 * 2. Nothing is rejected on a guess. A waiting check shares a rejection by the store that held when it arrived, or is sent itself.
 * 3. A waiting check polls with its own timer, for a bounded time. It never awaits another request's promise, which the runtime
 *    cancels along with that request.
 */
import { type BoundedCache, boundedCache } from "../../shared/kernel/bounded-cache.ts";
import {
  BLOCKED,
  type Blocked,
  type CheckInput,
  memoryKey,
  sharedRejection,
  wasCorrected,
} from "./blocked-cache.ts";
import type { LimiterAccess } from "./context.ts";
import type { Judged } from "./decision.ts";

/** A key counts as exhausted for this long after a rejection. */
const EXHAUSTED = { entriesMax: BLOCKED.entriesMax, ttlMs: 10_000 };

/** A check waits for the one in flight and for the next. The rest allows for jitter. */
const WAIT_TRIPS = 3;
const WAIT_MARGIN_MS = 100;

/** A wait leaves this many round trips for the check itself, and at least half of its budget. A timeout could fail open. */
const RESERVED_TRIPS = 2;

const POLLS_PER_TRIP = 8;
const POLL_MS_MIN = 2;

interface ExhaustedKey {
  /** The result of the check that was sent last, whether it was allowed or not. */
  latest: Blocked;
  rejection: Blocked;
  /** Oldest first. */
  readonly inFlight: Set<{ readonly sentAtMs: number }>;
}

/** Each cache of rejections has its own. */
const exhaustedKeys = new WeakMap<LimiterAccess["blocked"], BoundedCache<ExhaustedKey>>();

export interface PendingCheck {
  readonly levels: readonly string[];
  readonly checks: readonly CheckInput[];
  /** The time for the wait and the check together. */
  readonly budgetMs: number;
  /** Only a rejection of a check that was sent after this one arrived may be shared. */
  readonly mustBeFresh: boolean;
}

export type Turn =
  | { readonly kind: "rejected"; readonly judged: readonly Judged[] }
  /** Send the check, and then call `end` with its result, or with null if it has failed. */
  | { readonly kind: "send"; end(result: Blocked | null): void };

/** Waits until the check may be sent, or until another one's rejection answers it. */
export async function takeTurn(access: LimiterAccess, pending: PendingCheck): Promise<Turn> {
  const { clock, sleep, deadline } = access.attempts;
  const keys = exhaustedKeys.get(access.blocked) ?? boundedCache<ExhaustedKey>(EXHAUSTED);
  exhaustedKeys.set(access.blocked, keys);
  const name = memoryKey(pending.levels);
  const arrivedAtMs = clock();
  const key = keys.get(name, arrivedAtMs);
  if (key !== undefined) {
    const earlier = key.rejection;
    const tripMs = Math.max(0, key.latest.toldAtMs - key.latest.sentAtMs);
    const overdueMs = WAIT_TRIPS * tripMs + WAIT_MARGIN_MS;
    const pollMs = Math.max(POLL_MS_MIN, Math.ceil(tripMs / POLLS_PER_TRIP));
    const reservedMs = Math.max(RESERVED_TRIPS * tripMs, pending.budgetMs / 2);
    const waitMsMax = Math.min(overdueMs, pending.budgetMs - reservedMs);
    for (let waitedMs = 0; waitedMs < waitMsMax; ) {
      dropSentBefore(key, clock() - overdueMs);
      if (key.inFlight.size < checksRegained(key.latest, pending.checks, clock())) break;
      const dueAtMs = clock() + pollMs;
      await sleep(pollMs);
      // Other requests' computing must not use up the budget, or this check would fail open.
      deadline.exclude?.({ fromMs: dueAtMs, toMs: clock() });
      waitedMs = Math.max(waitedMs + pollMs, clock() - arrivedAtMs);
      const { rejection } = key;
      if (rejection === earlier || (pending.mustBeFresh && rejection.sentAtMs < arrivedAtMs))
        continue;
      if (wasCorrected(access.blocked, pending.levels, rejection.sentAtMs, clock())) continue;
      const judged = sharedRejection(rejection, pending.checks, arrivedAtMs);
      if (judged !== null) return { kind: "rejected", judged };
    }
  }
  const flight = { sentAtMs: clock() };
  key?.inFlight.add(flight);
  return {
    kind: "send",
    end(result) {
      key?.inFlight.delete(flight);
      if (result !== null) record(keys, name, result);
    },
  };
}

function record(keys: BoundedCache<ExhaustedKey>, name: string, result: Blocked): void {
  const known = keys.get(name, result.toldAtMs);
  if (known !== undefined && result.sentAtMs >= known.latest.sentAtMs) known.latest = result;
  if (result.judged.every(({ verdict }) => verdict.allowed)) return;
  const key = known ?? { latest: result, rejection: result, inFlight: new Set() };
  key.rejection = result;
  keys.set(name, key, result.toldAtMs);
}

/** A check whose request was cancelled never ends. */
function dropSentBefore({ inFlight }: ExhaustedKey, atMs: number): void {
  for (const flight of inFlight) {
    if (flight.sentAtMs >= atMs) return;
    inFlight.delete(flight);
  }
}

/** An upper bound on how many such checks can pass now, and at least 1. */
function checksRegained(latest: Blocked, checks: readonly CheckInput[], nowMs: number): number {
  const counts = latest.judged.map((judged, i) => {
    const cost = checks[i]?.cost ?? 0;
    const units = judged.verdict.remaining + unitsRegained(judged, nowMs - latest.sentAtMs);
    return cost === 0 ? Number.POSITIVE_INFINITY : Math.floor(units / cost);
  });
  return Math.max(1, Math.min(...counts));
}

function unitsRegained({ policy, verdict }: Judged, elapsedMs: number): number {
  const { algorithm, limit, windowMs } = policy;
  if (algorithm === "gcra" || algorithm === "sliding-window") {
    return Math.ceil((elapsedMs * limit) / windowMs);
  }
  const sinceResetMs = elapsedMs - verdict.resetMs;
  return sinceResetMs < 0 ? 0 : limit * (1 + Math.floor(sinceResetMs / windowMs));
}
