/**
 * @module
 * The client side of the lock service: acquires a lease, renews it while work runs, and releases it.
 */

import { backoffMs, type Fetch, onAbort, pause, type Timeout } from "./abortable.ts";
import type { Operations } from "./api.ts";
import { badPath, call, type Service, send } from "./call.ts";
import { sleepUntilRenewal } from "./event-loop-lag.ts";
import type { HeartbeatThread } from "./heartbeat-thread.ts";
import {
  FAILURES_MAX,
  HEARTBEAT_INTERVAL_MS_MIN,
  HEARTBEAT_TIMEOUT_ROUND_TRIPS,
  HEARTBEATS_PER_LEASE,
  LEASE_MS,
  LOCK_WAIT_MS,
  REQUEST_TIMEOUT_MS,
  RESPONSE_TIMEOUT_MS_MIN,
} from "./limits.ts";
import { LockLost, LockRefused } from "./methods/lock-errors.ts";
import { isEmptyList, roundDurations } from "./methods/options.ts";
import { storedName } from "./methods/stored-name.ts";
import { checkOptions } from "./methods/unknown-options.ts";
import { newId } from "./new-id.ts";
import type { Problem } from "./problem.ts";
import { buildRequest, type Input } from "./request.ts";
import type { Route } from "./routes.ts";

/**
 * Runs `work` while holding a lock, and returns what `work` returns.
 *
 * - It requests the lock until it is granted, and backs off between requests as the service advises. Several locks are
 *   acquired all or none, whatever their order.
 * - It sends heartbeats while `work` runs, and releases the lock when `work` returns or throws.
 * - `signal` is aborted as soon as the lease may have ended. Stop the work then, because another client may hold the
 *   lock. If the work continues, its result is still returned.
 * - `fence` is the fencing token. Each later holder gets a higher one. Send it with every write, and have the resource
 *   reject lower tokens, because a holder that was paused may not notice that its lease has ended.
 * - `lock` acquires another lock as the same owner, so that deadlocks are detected.
 *
 * @param limitMs the maximum total wait. If set, `params.signal` aborts only the wait, and an unavailable service is an
 * error
 * @throws LockRefused, the reason of `params.signal`, and whatever `work` throws
 * @example
 * const service = { url, key, fetch, clock: () => performance.now(), random: Math.random };
 * const options = { space: "garden", name: "hose", owner: "ann", ttlMs: 10_000 };
 * await withLock(service, options, async ({ fence, signal }) => {
 *   await water({ fence, signal });
 * });
 */
export function withLock<Result>(
  service: LockService,
  params: ClientLockOptions,
  work: (held: HeldLock) => Result | Promise<Result>,
  limitMs?: number,
): Promise<Result> {
  const workSignal = limitMs === undefined ? params.signal : undefined;
  const running = acquireAndRun(service, params, work, { limitMs, workSignal });
  // If the work ended with its request, it would stop half-way, and the lock would stay held.
  return service.keepAlive?.(running) ?? running;
}

interface HoldOptions {
  /** The maximum total wait for the lock. */
  readonly limitMs: number | undefined;
  /** Aborts the signal of the work. */
  readonly workSignal: AbortSignal | undefined;
}

async function acquireAndRun<Result>(
  service: LockService,
  params: ClientLockOptions,
  work: (held: HeldLock) => Result | Promise<Result>,
  { limitMs, workSignal }: HoldOptions,
): Promise<Result> {
  checkOptions("lock", params, [
    "space",
    "name",
    "owner",
    "ttlMs",
    "waitMs",
    "maxHoldMs",
    "holders",
  ]);
  const { owner = newId(), ttlMs = LEASE_MS, ...options } = roundDurations(params);
  const lockWithin = (signal: AbortSignal) =>
    nestedLock(service, { space: params.space, owner, signal });
  if (isEmptyList(params.name)) {
    params.signal?.throwIfAborted();
    const signal = workSignal ?? new AbortController().signal;
    return await work({ fence: 0, proof: "", redisKey: "", signal, lock: lockWithin(signal) });
  }
  const space = await storedName(params.space);
  const names = await Promise.all([params.name].flat().map(storedName));
  const granted = await acquireLease(
    service,
    { ...options, space, name: names, owner, ttlMs },
    limitMs,
  );
  const { lease, fence, redisKeys } = granted.data;
  const path = { space, name: names[0] };
  const workEnded = new AbortController();
  /** Controls the signal that `work` receives. */
  const workController = new AbortController();
  const unlisten = forwardAbort(workSignal, workController);
  const body = { lease, ttlMs };
  const heartbeats = sendHeartbeats(
    service,
    granted,
    { path, body, signal: workEnded.signal },
    (reason) => workController.abort(new LockLost(`The lock is lost: ${reason}.`)),
  );
  try {
    const proof = `${path.space}/${path.name}/${fence}`;
    const { signal } = workController;
    const lock = lockWithin(signal);
    return await work({ fence, proof, redisKey: `${redisKeys[0]}`, signal, lock });
  } finally {
    workEnded.abort();
    unlisten();
    const leftMs = (await heartbeats) - service.clock();
    const deadlineMs = Math.max(RESPONSE_TIMEOUT_MS_MIN, leftMs);
    await call({ ...service, deadlineMs }, `POST ${LOCK}/release`, { path, body: { lease } });
  }
}

/** Creates `held.lock`. Aborting the outer work's signal ends the nested wait, and aborts the nested work's signal. */
function nestedLock(
  service: LockService,
  outer: { readonly space: string; readonly owner: string; readonly signal: AbortSignal },
): HeldLock["lock"] {
  return async (
    name,
    work,
    { space = outer.space, waitMs = Infinity, signal, ...options } = {},
  ) => {
    const waiting = new AbortController();
    const listeners = [outer.signal, signal].map((source) => forwardAbort(source, waiting));
    const params = { ...options, space, name, owner: outer.owner, signal: waiting.signal };
    try {
      return await acquireAndRun(service, params, work, {
        limitMs: waitMs,
        workSignal: outer.signal,
      });
    } finally {
      for (const unlisten of listeners) unlisten();
    }
  };
}

/** Returns a function that stops the forwarding. `AbortSignal.any` is too new for some supported browsers. */
function forwardAbort(from: AbortSignal | undefined, to: AbortController): () => void {
  return onAbort(from, () => to.abort(from?.reason));
}

export interface LockService extends Pick<Service, "perform" | "trace" | "keepAlive"> {
  /** Address of the service, without `/distributed-lock`. */
  readonly url: string;
  readonly key: string | undefined;
  readonly fetch: Fetch;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
  /** Uniform in [0, 1). */
  readonly random: () => number;
  /** Sends the heartbeats while `work` blocks this thread. */
  readonly heartbeatThread?: HeartbeatThread | undefined;
}

export interface WithLockOptions {
  readonly space: string;
  /** A lock, or up to 8 that are held together. */
  readonly name: string | readonly string[];
  /** A unique name for this task. An owner that waits for its own lock gets `deadlock`. */
  readonly owner: string;
  /** How long the lock stays held if this process dies. */
  readonly ttlMs: number;
  /** How long each request waits in the queue before the next one is sent. Default: 30 s. */
  readonly waitMs?: number | undefined;
  /** How long the lock can be held in total, even if `work` hangs. Default: 1 h. At most 24 h. */
  readonly maxHoldMs?: number | undefined;
  /**
   * How many owners may hold the lock at once, up to 100. If holders pass different numbers, the lowest applies.
   * Default: 1.
   */
  readonly holders?: number | undefined;
  /** Abort it to stop waiting for the lock, and to abort the signal of the work. */
  readonly signal?: AbortSignal | undefined;
}

/** @deprecated Use `WithLockOptions`. */
export type LockWish = WithLockOptions;

export interface ClientLockOptions extends Omit<WithLockOptions, "owner" | "ttlMs"> {
  /** A unique name for this task. Default: a random one. */
  readonly owner?: string | undefined;
  /** How long the lock stays held if this process dies. Default: 10 s. */
  readonly ttlMs?: number | undefined;
}

/** @deprecated Use `ClientLockOptions`. */
export type ClientLockWish = ClientLockOptions;

export interface LockOptions
  extends Pick<ClientLockOptions, "owner" | "ttlMs" | "maxHoldMs" | "holders"> {
  /** How long to wait for the lock before throwing `held`. With 0, it throws at once if the lock is taken. Default: until it is free. */
  readonly waitMs?: number | undefined;
  /** Abort it to stop waiting. Work that has started continues: it has its own signal. */
  readonly signal?: AbortSignal | undefined;
  /** Only locks of one space can be held together. Default: `main`. */
  readonly space?: string | undefined;
}

export interface HeldLock {
  /** Fencing token, the same for several locks: send it with every write. 0 for an empty list of locks. */
  readonly fence: number;
  /** The header `Kv-Fence` for the first lock: `<space>/<lock>/<fence>`. */
  readonly proof: string;
  /** The key of the first lock for other Redlock clients. */
  readonly redisKey: string;
  /** Aborted with a `LockLost` as soon as the lease may have ended. */
  readonly signal: AbortSignal;
  /**
   * Takes another lock as the same owner, by default in the same space. Where waiting would deadlock within a space, it throws
   * `deadlock`; so does a lock that this owner already holds. If the outer lock is lost, the wait ends and the inner `signal` is aborted.
   *
   * - Detection errs towards `deadlock`. Parallel calls count as one task, although one branch might have finished, and a request
   *   for a full lock with several holders counts as waiting for all of them.
   * - With `waitMs: 0` it throws `held`, never `deadlock`.
   * - A cycle across spaces, through another Redlock client or through anything but a lock is not detected.
   *
   * An inner wait that ends because the outer lock is lost throws `LockLost`.
   */
  lock<Result>(
    name: string | readonly string[],
    work: (held: HeldLock) => Result | Promise<Result>,
    options?: Omit<LockOptions, "owner">,
  ): Promise<Result>;
}

/** A lease on several locks is addressed by the name of its first lock. */
const LOCK = "/distributed-lock/{space}/locks/{name}";

async function acquireLease(
  service: LockService,
  params: WithLockOptions,
  limitMs?: number,
): Promise<LeaseResult> {
  const { space, name, owner, ttlMs, maxHoldMs, holders, signal } = params;
  const endsAtMs = service.clock() + (limitMs ?? Infinity);
  const leftMs = () => endsAtMs - service.clock();
  const locks = [name].flat();
  // Reused across retries, so that a retry gets the same lease after a lost response, and keeps its place in the queue
  // after a wait.
  let requestId = newId();
  let mayBeGranted = false;
  for (let failures = 0; ; ) {
    signal?.throwIfAborted();
    const waitMs = params.waitMs ?? Math.ceil(Math.max(0, Math.min(LOCK_WAIT_MS, leftMs())));
    const body = { locks, owner, ttlMs, waitMs, maxHoldMs, holders, requestId };
    const acquire: LockRequest = [
      "POST /distributed-lock/{space}/acquire",
      { path: { space }, body },
    ];
    const result = await sendOnce(service, acquire, { timeoutMs: REQUEST_TIMEOUT_MS, signal });
    // A grant may arrive after its lease has already ended.
    if (result.endsAtMs > service.clock()) return result;
    const { code = "no_answer", detail, retryable = true, retryAfterMs = 0 } = result.error ?? {};
    failures = code === "held" ? 0 : failures + 1;
    const { outcome, status = 0 } = result.error ?? {};
    // A server error says nothing about an earlier request whose outcome is unknown.
    mayBeGranted = outcome === "unknown" || (mayBeGranted && status >= 500);
    const failsFast = result.error?.storeDown && failures === 1 && !mayBeGranted;
    // A lost response may have granted the lock, so a failed request is retried even after the wait has run out.
    const retryBudgetMs = leftMs() + (failures > 0 && !failsFast ? REQUEST_TIMEOUT_MS : 0);
    const isOutOfTime = retryBudgetMs <= (failures && retryAfterMs);
    const shouldGiveUp = isOutOfTime || (limitMs !== undefined && failures >= FAILURES_MAX);
    const isFinished = code === "request_finished";
    if (shouldGiveUp || !(retryable || isFinished)) {
      const problem = { ...result.error, ...(mayBeGranted && { outcome: "unknown" as const }) };
      throw new LockRefused(code, detail, problem);
    }
    if (isFinished) requestId = newId();
    const pauseMs = failures && service.random() * backoffMs(failures);
    await pause(Math.min(retryBudgetMs, Math.max(retryAfterMs, pauseMs)), signal);
  }
}

interface Heartbeat extends Input {
  readonly body: { readonly lease: string; readonly ttlMs: number };
  /** Aborted when the lease no longer needs renewing. */
  readonly signal: AbortSignal;
}

/**
 * Sends heartbeats until their signal is aborted, or calls `onLost` once the lease may have ended. Returns the time at
 * which the lease ends. It never rejects, because it is not awaited until the work has finished.
 */
async function sendHeartbeats(
  service: LockService,
  granted: LeaseResult,
  input: Heartbeat,
  onLost: (reason: string) => void,
): Promise<number> {
  const { clock, heartbeatThread } = service;
  const { lease, ttlMs } = input.body;
  const workEnded = input.signal;
  const heartbeat: LockRequest = [`POST ${LOCK}/heartbeat`, input];
  let { data, endsAtMs } = granted;
  const leftMs = () => endsAtMs - clock();
  // The grant's duration may include time in the queue, so estimate the round trip from how much of the lease was
  // already gone on arrival.
  let roundTripMs = Math.min(granted.tookMs, Math.max(0, ttlMs - leftMs()));
  let wasSlow = false;
  try {
    while (!workEnded.aborted) {
      // The response has to arrive before the lease ends, so a distant caller renews earlier.
      const spareMs = leftMs() - roundTripMs;
      const intervalMs = Math.min(
        leftMs(),
        Math.max(HEARTBEAT_INTERVAL_MS_MIN, spareMs / HEARTBEATS_PER_LEASE),
      );
      const hasHeartbeatThread = heartbeatThread?.(lease, ttlMs, ...heartbeat) ?? false;
      // After a slow failure, the time is better spent waiting for the next response than pausing.
      const pauseMs = wasSlow ? 0 : intervalMs;
      const allowedMs: number = wasSlow
        ? Math.max(2 * intervalMs, RESPONSE_TIMEOUT_MS_MIN)
        : intervalMs;
      const lateMs = await sleepUntilRenewal(pauseMs, { clock, signal: workEnded }, ttlMs);
      if (workEnded.aborted) break;
      // The heartbeat thread may have renewed the lease while this thread was blocked, so only the service can confirm
      // when it ends.
      const isUncertain = hasHeartbeatThread && lateMs > intervalMs;
      // The timeout stays within the lease, and is short enough that a hung heartbeat leaves time for the next one.
      const expectedMs = Math.max(allowedMs, HEARTBEAT_TIMEOUT_ROUND_TRIPS * roundTripMs);
      const timeoutMs = isUncertain ? RESPONSE_TIMEOUT_MS_MIN : Math.min(leftMs(), expectedMs);
      // Reserve no time for transit: a late renewal is worth more than a timely error.
      const renew = (timeout: Timeout) => sendOnce(service, heartbeat, timeout, 0);
      const timeout = { timeoutMs, signal: workEnded };
      const result: LeaseResult = await (wasSlow
        ? sendHedged(renew, timeout, intervalMs)
        : renew(timeout));
      wasSlow = result.error !== undefined && result.tookMs > timeoutMs / 2;
      if (!result.error) {
        data = result.data;
        roundTripMs = result.tookMs;
      }
      endsAtMs = Math.max(endsAtMs, result.endsAtMs);
      if (result.error?.status === 409 || leftMs() <= 0) {
        // Detect whether `maxHoldMs` was reached. The last lease ends slightly before that limit to allow for clock
        // drift, hence the tolerance.
        const holdTimeAfterLeaseMs = data.holdDeadlineInMs - data.expiresInMs;
        const reachedMaxHold = leftMs() <= 0 && holdTimeAfterLeaseMs < ttlMs / 50 + 5;
        onLost(reachedMaxHold ? "it was held for maxHoldMs" : "its lease expired or was ended");
        break;
      }
    }
  } catch {
    // Usually this is the abort from work that finished during a heartbeat.
    if (!workEnded.aborted) onLost("its heartbeat failed");
  } finally {
    heartbeatThread?.(lease, 0, ...heartbeat);
  }
  return endsAtMs;
}

/** Sends a second copy after `delayMs`, because the first may be either slow or lost. Returns the earlier result. */
async function sendHedged(
  sendCopy: (timeout: Timeout) => Promise<LeaseResult>,
  { timeoutMs, signal }: Timeout,
  delayMs: number,
): Promise<LeaseResult> {
  const first = sendCopy({ timeoutMs, signal });
  const result = await Promise.race([first, pause(delayMs, signal)]);
  return result ?? Promise.race([first, sendCopy({ timeoutMs: timeoutMs - delayMs, signal })]);
}

type LockRequest = readonly [route: Route, input: Input];

interface LeaseResult {
  readonly data: Operations["POST /distributed-lock/{space}/acquire"]["data"];
  readonly error?: Partial<Problem> | undefined;
  /**
   * The earliest possible end of the lease, by the caller's clock. The lease started at least `waitedMs` after the
   * request was sent, however late the response arrived.
   */
  readonly endsAtMs: number;
  /** The time from sending the request to its response, including any wait in the queue. */
  readonly tookMs: number;
}

/**
 * Sends one attempt of a request. It never hangs, whatever `fetch` does. `timeoutMs` is in addition to the request's
 * wait time.
 */
async function sendOnce(
  service: LockService,
  [route, input]: LockRequest,
  { timeoutMs, signal }: Timeout,
  transitMs?: number,
): Promise<LeaseResult> {
  const sentAtMs = service.clock();
  const request = buildRequest(service, route, input);
  const work = async () =>
    request
      ? send(service, request, { timeoutMs: request.waitMs + timeoutMs, signal }, transitMs)
      : badPath(route, input);
  const { data, error } = await (service.trace?.(route, work) ?? work());
  const lease = (data ?? {}) as LeaseResult["data"];
  const { waitedMs = 0, expiresInMs = 0 } = lease;
  const endsAtMs = sentAtMs + waitedMs + expiresInMs;
  return { data: lease, error, endsAtMs, tookMs: service.clock() - sentAtMs };
}
