/**
 * @module
 * The client side of the lock service: acquires a lease, renews it while work runs, and releases it.
 */

import { backoffMs, onAbort, pause } from "./abortable.ts";
import { call } from "./call.ts";
import {
  FAILURES_MAX,
  LEASE_MS,
  LOCK_WAIT_MS,
  REQUEST_TIMEOUT_MS,
  RESPONSE_TIMEOUT_MS_MIN,
} from "./limits.ts";
import { sendHeartbeats } from "./lock-heartbeats.ts";
import {
  type LeaseResult,
  LOCK,
  type LockRequest,
  type LockService,
  sendOnce,
} from "./lock-request.ts";
import { LockLost, LockRefused } from "./methods/lock-errors.ts";
import { isEmptyList, roundDurations } from "./methods/options.ts";
import { storedName } from "./methods/stored-name.ts";
import { checkOptions } from "./methods/unknown-options.ts";
import { newId } from "./new-id.ts";

export type { LockService };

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

export interface WithLockOptions {
  readonly space: string;
  /** A lock, or up to 8 that are held together. */
  readonly name: string | readonly string[];
  /** A unique name for this task. An owner that waits for its own lock gets `deadlock`. */
  readonly owner: string;
  /** How long the lock stays held if this process dies, from 100 ms to 5 minutes. */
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
  /** How long the lock stays held if this process dies, from 100 ms to 5 minutes. Default: 10 s. */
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
  /** Only locks of one space can be held together. Moving a lock to another can lower its fencing token. Default: `main`. */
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
