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
import type { ExtendLeaseResult } from "../../durable-objects/distributed-lock/lock-space.ts";
import type {
  Acquired,
  AcquireRequest,
  CallRef,
  Effort,
  Grant,
} from "../../durable-objects/distributed-lock/queue/lock-queue.ts";
import {
  type Attempts,
  attemptRead,
  attemptWrite,
  RETRY_TIME_MIN_MS,
} from "../../shared/kernel/attempts.ts";
import { exponentialDelayMs } from "../../shared/kernel/backoff.ts";
import { isUpstreamSubrequestLimit, UpstreamError } from "../../shared/kernel/errors.ts";
import type { Random } from "../../shared/kernel/time.ts";
import type { SpaceRef } from "../../shared/protocols/distributed-lock/redis-keys.ts";

export type LockServerStub = Pick<
  LockServer,
  | "acquire"
  | "acquireAll"
  | "leave"
  | "heartbeat"
  | "release"
  | "force"
  | "forced"
  | "state"
  | "held"
  | "edges"
  | "check"
>;

/**
 * Calls the Durable Object of a space, without retrying.
 *
 * @throws UpstreamError
 */
export type AskSpace = <Answer>(
  call: (stub: LockServerStub) => Promise<Answer>,
  options?: { readonly timeoutMs?: number },
) => Promise<Answer>;

export interface LockAccess {
  readonly space: SpaceRef;
  readonly callSpace: AskSpace;
  readonly attempts: Attempts;
  readonly newId: () => string;
  /** Counts the round trips to the nodes that the object made for this request. */
  readonly countTrips: (trips: number) => void;
  /** Runs `work` after the response has been sent, with its own deadline. */
  readonly afterReply: (work: (access: Pick<LockAccess, "ask">) => Promise<unknown>) => void;
}

export interface AcquireOptions
  extends Pick<AcquireRequest, "owner" | "ttlMs" | "waitMs" | "maxHoldMs" | "holders"> {
  /** The locks to acquire atomically. Duplicates and order are ignored. */
  readonly locks: readonly string[];
  readonly requestId: string | null;
}

export interface Held extends Grant, Pick<Effort, "hasWaited"> {
  /** Ends the lease because the response did not reach the caller. The request can then be retried. */
  readonly giveBack: () => void;
}

export type AcquireOutcome = Held | Exclude<Acquired, Grant>;

/**
 * Backoff between the calls of one request. The first delay is short, because a restarted object waits only briefly for
 * its earlier waiters. The delays grow, so that 10,000 waiting requests do not overload a slow object.
 */
const PAUSE_MS_FIRST = 40;
const PAUSE_MS_MAX = 200;
const CALLS_MAX = 50;

const pauseMs = (calls: number, random: Random): number =>
  random() * exponentialDelayMs(calls - 1, { firstMs: PAUSE_MS_FIRST, maxMs: PAUSE_MS_MAX });

/** Returns functions that send an acquire request and withdraw it. */
function requestFor(access: LockAccess, { requestId, locks: wanted, ...params }: AcquireOptions) {
  const { space } = access;
  const locks = [...new Set(wanted)].sort();
  const [lock = ""] = locks;
  const [call, id] = [access.newId(), requestId ?? access.newId()];
  const isSeveral = locks.length > 1;
  // Scopes the request ID to this set of locks, just as a single-lock ID is scoped to its lock. Lock names contain no
  // commas.
  const request = isSeveral ? [...locks, id].join() : id;
  const asked = { ...params, lock, request, call, isRemembered: requestId !== null };
  const ref: CallRef = { lock, owner: params.owner, request, call };
  return {
    send: (waitedMs: number) =>
      access.callSpace((stub) =>
        isSeveral
          ? stub.acquireAll(space, { ...asked, locks, waitedMs })
          : stub.acquire(space, { ...asked, waitedMs }),
      ),
    leave: () => access.afterReply(({ callSpace }) => callSpace((stub) => stub.leave(space, ref))),
  };
}

/**
 * Acquires the locks, waiting for them if necessary. The deadline must include `waitMs`.
 *
 * @param signal aborted when the caller disconnects. The result is then `left`
 */
export async function acquire(
  access: LockAccess,
  params: AcquireOptions,
  signal: AbortSignal,
): Promise<AcquireOutcome> {
  if (signal.aborted) return { kind: "left" };
  const { clock, sleep, random, deadline } = access.attempts;
  const { send, leave } = requestFor(access, params);
  const startedMs = clock();
  for (let calls = 1; ; calls += 1) {
    const calledMs = clock();
    try {
      const answer = await orGone(signal, send(Math.max(0, calledMs - startedMs)));
      if (answer === null || answer.kind === "left" || signal.aborted) {
        leave();
        return { kind: "left" };
      }
      access.countTrips(answer.trips);
      // Busy nodes may recover before the deadline, so retry. A request with a `waitMs` has already used up its time.
      const hasTime = calls < CALLS_MAX && deadline.remainingMs() > RETRY_TIME_MIN_MS;
      const mayAskAgain = hasTime && params.waitMs === 0;
      if (answer.kind === "granted") {
        return { ...onArrival(answer, clock() - calledMs), giveBack: leave };
      }
      const mayHelp = answer.kind === "too_few_nodes" && answer.refusal === undefined;
      if (!mayHelp || !mayAskAgain) return answer;
      await sleep(pauseMs(calls, random));
    } catch (error) {
      const ms = pauseMs(calls, random);
      const isLast =
        calls === CALLS_MAX || isUpstreamSubrequestLimit(error) || deadline.remainingMs() <= ms;
      if (!(error instanceof UpstreamError) || isLast || signal.aborted) {
        leave();
        throw error;
      }
      await sleep(ms);
    }
  }
}

/**
 * Extends a lease, given any of its locks. Retries while too few nodes respond, which is safe because a heartbeat never
 * shortens a lease.
 */
export async function keep(
  { space, callSpace, attempts, countTrips }: LockAccess,
  lock: string,
  lease: string,
  ttlMs: number | null,
): Promise<ExtendLeaseResult> {
  const { clock, deadline, random, sleep } = attempts;
  for (let calls = 1; ; calls += 1) {
    let calledMs = 0;
    const kept = await attemptRead(attempts, (timeoutMs) => {
      calledMs = clock();
      return callSpace((stub) => stub.heartbeat(space, lock, lease, ttlMs), { timeoutMs });
    });
    countTrips(kept.trips);
    if (kept.kind === "kept") return onArrival(kept, clock() - calledMs);
    const hasTime = deadline.remainingMs() > RETRY_TIME_MIN_MS;
    const mayHelp = kept.kind === "too_few_nodes" && kept.refusal === undefined;
    if (!mayHelp || !hasTime) return kept;
    await sleep(pauseMs(calls, random));
  }
}

/** Subtracts the network time from the lease's remaining time. `callMs` is the total duration of the call. */
function onArrival<Answer extends Effort & { readonly expiresInMs: number }>(
  answer: Answer,
  callMs: number,
): Answer {
  const travelMs = Math.max(0, callMs - Math.max(0, answer.tookMs));
  return { ...answer, expiresInMs: Math.max(0, answer.expiresInMs - travelMs) };
}

export type Released = "released" | "not_held" | "ambiguous";

/**
 * Releases a lease with all its locks, given any one of them. `ambiguous` means that the lease is not held, possibly
 * because an attempt whose response was lost released it.
 */
export async function release(access: LockAccess, lock: string, lease: string): Promise<Released> {
  const op = access.newId();
  const { reply, wasAmbiguous } = await attemptWrite(
    "durable-object",
    access.attempts,
    async ({ timeoutMs }) => {
      const kind = await access.callSpace((stub) => stub.release(access.space, lock, lease, op), {
        timeoutMs,
      });
      return { kind };
    },
  );
  return reply.kind === "not_held" && wasAmbiguous ? "ambiguous" : reply.kind;
}

/** Resolves with the result, or with null as soon as the caller disconnects. */
async function orGone<Answer>(
  signal: AbortSignal,
  answer: Promise<Answer>,
): Promise<Answer | null> {
  let stop = () => {};
  const gone = new Promise<null>((resolve) => {
    stop = () => resolve(null);
    signal.addEventListener("abort", stop);
    if (signal.aborted) stop();
  });
  try {
    return await Promise.race([answer, gone]);
  } finally {
    signal.removeEventListener("abort", stop);
  }
}
