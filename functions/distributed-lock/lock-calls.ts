/**
 * @module
 * Calls the Durable Object of a space, and retries calls that got no response.
 *
 * Invariants:
 *
 * 1. A retried `acquire` has the same id and reports how long it has waited. So it gets its queue position back after a
 *    restart of the object, and a lost response never takes a lock twice.
 * 2. A caller that stops waiting notifies the object. So a lock is never granted to a caller that has left.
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

/** Makes one call to the object of a space. @throws UpstreamError */
export type AskSpace = <Answer>(
  call: (stub: LockServerStub) => Promise<Answer>,
  options?: { readonly timeoutMs?: number },
) => Promise<Answer>;

export interface LockAccess {
  readonly space: SpaceRef;
  readonly ask: AskSpace;
  readonly attempts: Attempts;
  readonly newId: () => string;
  /** Counts the round trips to the nodes that the object made for this request. */
  readonly countTrips: (trips: number) => void;
  /** Runs work after the reply, with its own deadline. */
  readonly afterReply: (work: (access: Pick<LockAccess, "ask">) => Promise<unknown>) => void;
}

export interface AcquireOptions
  extends Pick<AcquireRequest, "owner" | "ttlMs" | "waitMs" | "maxHoldMs" | "holders"> {
  /** All of them or none. Names may be repeated, and their order does not matter. */
  readonly locks: readonly string[];
  readonly requestId: string | null;
}

export interface Held extends Grant, Pick<Effort, "hasWaited"> {
  /** Ends the lease, because its answer has not reached the caller. The request can be repeated. */
  readonly giveBack: () => void;
}

export type AcquireOutcome = Held | Exclude<Acquired, Grant>;

/**
 * Pauses between two calls of one request. The first is short, because an object that was restarted keeps places for
 * a moment only. They grow, so that ten thousand waiting requests do not overload an object that is slow.
 */
const PAUSE_MS_FIRST = 40;
const PAUSE_MS_MAX = 200;
const CALLS_MAX = 50;

const pauseMs = (calls: number, random: Random): number =>
  random() * exponentialDelayMs(calls - 1, { firstMs: PAUSE_MS_FIRST, maxMs: PAUSE_MS_MAX });

/** One request, and how to withdraw it. */
function requestFor(access: LockAccess, { requestId, locks: wanted, ...params }: AcquireOptions) {
  const { space } = access;
  const locks = [...new Set(wanted)].sort();
  const [lock = ""] = locks;
  const [call, id] = [access.newId(), requestId ?? access.newId()];
  const isSeveral = locks.length > 1;
  // The id counts for these locks only, as that of a single lock does. No name of a lock contains a comma.
  const request = isSeveral ? [...locks, id].join() : id;
  const asked = { ...params, lock, request, call, isRemembered: requestId !== null };
  const ref: CallRef = { lock, owner: params.owner, request, call };
  return {
    send: (waitedMs: number) =>
      access.ask((stub) =>
        isSeveral
          ? stub.acquireAll(space, { ...asked, locks, waitedMs })
          : stub.acquire(space, { ...asked, waitedMs }),
      ),
    leave: () => access.afterReply(({ ask }) => ask((stub) => stub.leave(space, ref))),
  };
}

/**
 * Acquires the locks, or waits for them. Requires a deadline that includes `waitMs`.
 *
 * @param signal aborted when the caller has disconnected; the answer is then `left`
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
      // Busy nodes may answer before the deadline. A request that has waited has used its time.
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
 * Extends a lease. `lock`: any of its locks. Repeats the call while too few nodes answer, which is safe: a heartbeat never
 * shortens a lease.
 */
export async function keep(
  { space, ask, attempts, countTrips }: LockAccess,
  lock: string,
  lease: string,
  ttlMs: number | null,
): Promise<ExtendLeaseResult> {
  const { clock, deadline, random, sleep } = attempts;
  for (let calls = 1; ; calls += 1) {
    let calledMs = 0;
    const kept = await attemptRead(attempts, (timeoutMs) => {
      calledMs = clock();
      return ask((stub) => stub.heartbeat(space, lock, lease, ttlMs), { timeoutMs });
    });
    countTrips(kept.trips);
    if (kept.kind === "kept") return onArrival(kept, clock() - calledMs);
    const hasTime = deadline.remainingMs() > RETRY_TIME_MIN_MS;
    const mayHelp = kept.kind === "too_few_nodes" && kept.refusal === undefined;
    if (!mayHelp || !hasTime) return kept;
    await sleep(pauseMs(calls, random));
  }
}

/** Subtracts the time that the answer travelled, after a call that took `callMs` in all. */
function onArrival<Answer extends Effort & { readonly expiresInMs: number }>(
  answer: Answer,
  callMs: number,
): Answer {
  const travelMs = Math.max(0, callMs - Math.max(0, answer.tookMs));
  return { ...answer, expiresInMs: Math.max(0, answer.expiresInMs - travelMs) };
}

export type Released = "released" | "not_held" | "ambiguous";

/**
 * Releases a lease with all its locks. `lock`: any of them. `ambiguous`: it is not held, perhaps because an attempt without
 * an answer has released it.
 */
export async function release(access: LockAccess, lock: string, lease: string): Promise<Released> {
  const op = access.newId();
  const { reply, wasAmbiguous } = await attemptWrite(
    "durable-object",
    access.attempts,
    async ({ timeoutMs }) => {
      const kind = await access.ask((stub) => stub.release(access.space, lock, lease, op), {
        timeoutMs,
      });
      return { kind };
    },
  );
  return reply.kind === "not_held" && wasAmbiguous ? "ambiguous" : reply.kind;
}

/** Resolves to null as soon as the caller has disconnected. */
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
