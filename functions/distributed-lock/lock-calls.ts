/**
 * @module
 * Calls the Durable Object of a space, and retries calls that got no response.
 *
 * Invariants:
 * 1. A retried `acquire` has the same ID and reports how long it has waited. It therefore gets its queue position back
 *    after the object restarts, and a lost response never causes a lock to be acquired twice.
 * 2. A caller that stops waiting notifies the object, so a lock is never granted to a caller that has left.
 */

import type { LockServer } from "../../durable-objects/distributed-lock/lock-server.ts";
import type {
  ExtendLeaseResult,
  ForceResult,
  StateResult,
} from "../../durable-objects/distributed-lock/lock-space.ts";
import { isTransient } from "../../durable-objects/distributed-lock/majority-vote.ts";
import type {
  AcquireOutcome,
  AcquireRequest,
  CallCost,
  CallRef,
  Grant,
} from "../../durable-objects/distributed-lock/queue/lock-queue.ts";
import { asRecord } from "../../shared/kernel/as-record.ts";
import {
  type Attempts,
  attemptRead,
  attemptWrite,
  isNonRetryable,
  RETRY_TIME_MIN_MS,
} from "../../shared/kernel/attempts.ts";
import { exponentialDelayMs } from "../../shared/kernel/backoff.ts";
import { isObjectOverloaded, UpstreamError } from "../../shared/kernel/errors.ts";
import { INITIAL_TIMEOUT_MS } from "../../shared/kernel/store-calls/round-trip-time.ts";
import type { Random } from "../../shared/kernel/time.ts";
import type { SpaceRef } from "../../shared/protocols/distributed-lock/redis-keys.ts";
import type { ObjectCallOptions } from "../runtime/durable-object-call.ts";

export type LockServerStub = Pick<
  LockServer,
  | "acquire"
  | "leave"
  | "heartbeat"
  | "release"
  | "force"
  | "forced"
  | "inspect"
  | "held"
  | "edges"
  | "check"
>;

/**
 * Calls the Durable Object of a space, without retrying.
 *
 * @throws UpstreamError
 */
export type CallSpace = <Result>(
  call: (stub: LockServerStub) => Promise<Result>,
  options?: Pick<ObjectCallOptions, "timeoutMs" | "isImmediate">,
) => Promise<Result>;

export interface LockContext {
  readonly space: SpaceRef;
  readonly callSpace: CallSpace;
  readonly attempts: Attempts;
  readonly newId: () => string;
  /** Adds to this request's count of round trips. `trips` is how many the Durable Object made to the Redis nodes. */
  readonly countTrips: (trips: number) => void;
  /** Runs `work` after the response has been sent, with its own deadline. */
  readonly afterReply: (
    work: (context: Pick<LockContext, "callSpace">) => Promise<unknown>,
  ) => void;
}

export interface AcquireOptions
  extends Pick<AcquireRequest, "owner" | "ttlMs" | "waitMs" | "maxHoldMs" | "holders"> {
  /** The locks to acquire atomically. Duplicates and order are ignored. */
  readonly locks: readonly string[];
  readonly requestId: string | null;
}

export interface HeldLease extends Grant, Pick<CallCost, "hasWaited"> {
  /**
   * Releases the lease that was just granted. Call it if the response did not reach the caller, who can then retry the
   * request.
   */
  readonly giveBack: () => void;
}

export type AcquireCallResult = HeldLease | Exclude<AcquireOutcome, Grant>;

/**
 * Backoff between the calls of one request. The first delay is short, because a restarted object waits only briefly for
 * its earlier waiters. The delays grow, so that 10,000 waiting requests do not overload a slow object.
 */
const BACKOFF_FIRST_MS = 40;
const BACKOFF_MAX_MS = 200;
const CALLS_MAX = 50;
/** A request whose wait is over has no queue position to lose, so it slows down after this many calls. */
const QUICK_CALLS = 5;
const SLOW_RETRY_MS = 800;
/** Retries of a withdrawal. Like a release, it frees a lock that others wait for. */
const LEAVE_RETRIES = 2;
/** A read of a lock's state outwaits the object's first request to a node, so that it learns which of the two hangs. */
const STATE_TIMEOUT_MS_MIN = INITIAL_TIMEOUT_MS + RETRY_TIME_MIN_MS;
const STATE_BACKOFF = { firstMs: BACKOFF_FIRST_MS, maxMs: SLOW_RETRY_MS };

const backoffMs = (calls: number, random: Random): number =>
  random() * exponentialDelayMs(calls - 1, { firstMs: BACKOFF_FIRST_MS, maxMs: BACKOFF_MAX_MS });

/**
 * Returns functions that send an acquire request and withdraw it. The Durable Object receives these fields:
 * - `request`: the ID of the request. It stays the same if the caller retries with the same `requestId`.
 * - `call`: the ID of this call to `acquire`. Internal retries reuse it, but a retry by the caller gets a new one.
 * - `isRemembered`: whether the caller chose the request ID, so that the object must recognize a later retry.
 */
function prepareRequest(
  context: LockContext,
  { requestId, locks: requestedLocks, ...params }: AcquireOptions,
) {
  const { space } = context;
  const locks = [...new Set(requestedLocks)].sort();
  const [lock = ""] = locks;
  const [call, id] = [context.newId(), requestId ?? context.newId()];
  const isMultiLock = locks.length > 1;
  // Scopes the request ID to this set of locks, just as a single-lock ID is scoped to its lock. Lock names contain no
  // commas.
  const request = isMultiLock ? [...locks, id].join() : id;
  const args = { ...params, lock, request, call, isRemembered: requestId !== null };
  const ref: CallRef = { lock, owner: params.owner, request, call };
  return {
    send: (waitedMs: number) =>
      context.callSpace(
        (stub) => stub.acquire(space, { ...args, ...(isMultiLock && { locks }), waitedMs }),
        { isImmediate: params.waitMs === 0 },
      ),
    leave: (retries = LEAVE_RETRIES) =>
      context.afterReply(async ({ callSpace }) => {
        for (let retry = 0; ; retry += 1) {
          try {
            return await callSpace((stub) => stub.leave(space, ref));
          } catch (error) {
            if (retry >= retries) throw error;
            await context.attempts.sleep(BACKOFF_MAX_MS);
          }
        }
      }),
  };
}

/**
 * Acquires the locks, waiting for them if necessary. The deadline must include `waitMs`.
 *
 * @param signal aborted when the caller disconnects. The result is then `left`
 */
export async function acquire(
  context: LockContext,
  params: AcquireOptions,
  signal: AbortSignal,
): Promise<AcquireCallResult> {
  if (signal.aborted) return { kind: "left" };
  const { clock, sleep, random, deadline } = context.attempts;
  const { send, leave } = prepareRequest(context, params);
  const startedMs = clock();
  const pauseMs = (calls: number) =>
    calls >= QUICK_CALLS && clock() - startedMs >= params.waitMs
      ? SLOW_RETRY_MS + backoffMs(calls, random)
      : backoffMs(calls, random);
  let mayBeGranted = false;
  for (let calls = 1; ; calls += 1) {
    const calledMs = clock();
    try {
      const result = await raceDisconnect(signal, send(Math.max(0, calledMs - startedMs)));
      if (result === null || result.kind === "left" || signal.aborted) {
        leave();
        return { kind: "left" };
      }
      mayBeGranted = false;
      context.countTrips(result.trips);
      // Busy nodes may recover before the deadline, so retry. A request with a `waitMs` is not retried, because it has
      // already waited for that long.
      const hasTime = calls < CALLS_MAX && deadline.remainingMs() > RETRY_TIME_MIN_MS;
      const canRetry = hasTime && params.waitMs === 0;
      if (result.kind === "granted") {
        return { ...subtractTravelTime(result, clock() - calledMs), giveBack: leave };
      }
      const isDown = result.kind === "too_few_nodes" && result.isDown;
      if (!isTransient(result) || !canRetry || (isDown && calls === 1)) return result;
      await sleep(Math.min(pauseMs(calls), deadline.remainingMs() - RETRY_TIME_MIN_MS));
    } catch (error) {
      const delayMs = pauseMs(calls);
      const isLast = calls === CALLS_MAX || deadline.remainingMs() <= delayMs || signal.aborted;
      if (!(error instanceof UpstreamError) || isNonRetryable(error) || isLast) {
        // The object has just failed, and a late withdrawal could race with the caller's retry.
        if (mayBeGranted || asRecord(error)["fault"] !== "circuit_open") leave(0);
        throw mayBeGranted && error instanceof UpstreamError ? error.withOutcome("unknown") : error;
      }
      mayBeGranted ||= error.outcome !== "not_applied";
      await sleep(delayMs);
    }
  }
}

/**
 * Extends a lease, given any of its locks. Retries while too few nodes respond, which is safe because a heartbeat never
 * shortens a lease.
 */
export function extendLease(
  context: LockContext,
  lock: string,
  lease: string,
  ttlMs: number | null,
): Promise<ExtendLeaseResult> {
  const { space, callSpace, attempts } = context;
  return retryUntilMajority(context, {
    async send(timeoutMs) {
      const calledMs = attempts.clock();
      const renewal = await callSpace((stub) => stub.heartbeat(space, lock, lease, ttlMs), {
        timeoutMs,
      });
      return renewal.kind === "kept"
        ? subtractTravelTime(renewal, attempts.clock() - calledMs)
        : renewal;
    },
    pauseMs: (calls) => Math.max(BACKOFF_FIRST_MS, backoffMs(calls, attempts.random)),
  });
}

/** Reads a lock's state. Retries while too few nodes respond, unless their outage was already known. */
export function readState(context: LockContext, lock: string): Promise<StateResult> {
  const { space, callSpace } = context;
  return retryUntilMajority<StateResult>(context, {
    send: (timeoutMs) =>
      callSpace((stub) => stub.inspect(space, lock), {
        timeoutMs: Math.max(timeoutMs, STATE_TIMEOUT_MS_MIN),
      }),
    pauseMs(calls, result) {
      const isDown = result.kind === "too_few_nodes" && result.isDown;
      return isDown && calls === 1 ? null : exponentialDelayMs(calls - 1, STATE_BACKOFF);
    },
  });
}

interface NodeCall<Result> {
  readonly send: (timeoutMs: number) => Promise<Result>;
  /** Returns the pause after this many calls, or null to give up. */
  readonly pauseMs: (calls: number, result: Result) => number | null;
}

/** Repeats an idempotent call to the object until enough nodes respond to it, or the deadline is near. */
async function retryUntilMajority<Result extends { readonly kind: string; readonly trips: number }>(
  { attempts, countTrips }: LockContext,
  { send, pauseMs }: NodeCall<Result>,
): Promise<Result> {
  let result = await attemptRead(attempts, send);
  for (let calls = 1; ; calls += 1) {
    countTrips(result.trips);
    const spareMs = attempts.deadline.remainingMs() - RETRY_TIME_MIN_MS;
    const delayMs = isTransient(result) && spareMs > 0 ? pauseMs(calls, result) : null;
    if (delayMs === null) return result;
    await attempts.sleep(Math.min(delayMs, spareMs));
    try {
      result = await attemptRead(attempts, send);
    } catch (error) {
      // The object is probably still waiting for the nodes, so report those.
      if (error instanceof UpstreamError && error.fault === "timeout") return result;
      throw error;
    }
  }
}

/**
 * Ends a lock's current leases. The call is sent once, because a retry could end the next holder's lease. The object
 * retries its probe of the nodes instead, and leaves time for its response.
 */
export async function forceRelease(
  { space, callSpace, attempts, countTrips }: LockContext,
  { lock, byKey }: { readonly lock: string; readonly byKey: string },
): Promise<ForceResult> {
  const leftMs = attempts.deadline.remainingMs();
  const probeTimeoutMs = Math.max(leftMs - RETRY_TIME_MIN_MS, leftMs / 2);
  const forced = await callSpace((stub) => stub.force(space, lock, byKey, probeTimeoutMs));
  countTrips(forced.trips);
  return forced;
}

/** Subtracts the network time from the lease's remaining time. `callMs` is the total duration of the call. */
function subtractTravelTime<Result extends CallCost & { readonly expiresInMs: number }>(
  result: Result,
  callMs: number,
): Result {
  const travelMs = Math.max(0, callMs - Math.max(0, result.tookMs));
  return { ...result, expiresInMs: Math.max(0, result.expiresInMs - travelMs) };
}

export type ReleaseOutcome = "released" | "lost" | "not_held" | "ambiguous";

/**
 * Releases a lease with all its locks, given any one of them. `ambiguous` means that the lease is not held, possibly
 * because an attempt whose response was lost released it.
 */
export async function release(
  context: LockContext,
  lock: string,
  lease: string,
): Promise<ReleaseOutcome> {
  const operationId = context.newId();
  const { reply, mayHaveApplied } = await attemptWrite(
    "durable-object",
    context.attempts,
    async ({ timeoutMs }) => {
      try {
        const send = (stub: LockServerStub) =>
          stub.release(context.space, lock, lease, operationId);
        return { kind: await context.callSpace(send, { timeoutMs }) };
      } catch (error) {
        if (!(error instanceof UpstreamError && isObjectOverloaded(error))) throw error;
        // Unlike other calls, a release is retried after a reset or an overload, because it ends other callers' waits.
        const { dependency, outcome } = error;
        throw new UpstreamError({ dependency, fault: "unreachable", outcome });
      }
    },
  );
  return reply.kind === "not_held" && mayHaveApplied ? "ambiguous" : reply.kind;
}

/** Resolves with the result, or with null as soon as the caller disconnects. */
async function raceDisconnect<Result>(
  signal: AbortSignal,
  result: Promise<Result>,
): Promise<Result | null> {
  let stop = () => {};
  const disconnected = new Promise<null>((resolve) => {
    stop = () => resolve(null);
    signal.addEventListener("abort", stop);
    if (signal.aborted) stop();
  });
  try {
    return await Promise.race([result, disconnected]);
  } finally {
    signal.removeEventListener("abort", stop);
  }
}
