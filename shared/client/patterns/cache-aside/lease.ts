/**
 * @module
 * Both sides of the lease on a cache load: callers wait for the loader, and the loader sends heartbeats.
 *
 * Both slow down as the load goes on. A load of five minutes, the longest that is cached, costs each side fewer than 40
 * requests. A Worker on the Free plan may make 50, so the library sends the polls and heartbeats of a request's
 * concurrent calls together (`shared-timers.ts`).
 *
 * | the load has run for | heartbeat every | a dead loader's lease ends within | a waiter polls every |
 * |---|---|---|---|
 * | less than 1 s | none | 3 s | 40 to 200 ms |
 * | 4 s | 1 s | 4 s | 0.8 s |
 * | 12 s | 3 s | 6 s | 2.4 s |
 * | a minute or more | 15 s | 18 s | a fifth of its wait so far |
 *
 * The first waiter to poll after the lease has ended takes over. The others keep waiting.
 *
 * A load that fails, or whose result may not be cached, leaves a null grant, which only its waiters see. After the first
 * they start over, and one of them loads. After the second they all load, so no caller waits for more than two such loads,
 * however many callers there are. A failed refresh leaves no null grant, which would replace the stale value, and another
 * refresh may take the lease before any waiter polls. Waiters count those failures by the changes of `loadId`.
 */

import { exponentialDelayMs } from "../../../kernel/backoff.ts";
import type { After } from "../../../kernel/time.ts";
import type { Service } from "../../call/call.ts";
import type { AnswerOf, CallOptions, InputOf, TypedCall } from "../../call/call-types.ts";
import { onAbort, pause } from "../../platform/abortable.ts";
import { newId } from "../../platform/new-id.ts";
import { clock } from "../../platform/platform.ts";

/**
 * The longest load whose result is cached. A grant (the permission to load and store a value) is valid for this long.
 */
export const LOAD_MS_MAX = 300_000;

/** The pauses in the first second. After that, a pause is a fifth of the time waited so far. */
const EARLY_POLL_BACKOFF = { firstMs: 40, maxMs: 200 };
/** Consecutive failed polls after which a waiter gives up on the cache, and loads. */
const POLL_FAILURES_MAX = 3;
/** How many loads a caller waits for while an expired value stays in the cache. */
const AWAITED_LOADS_MAX = 2;
/**
 * A first request that got no response is retried only if it failed within this time, so that the retry barely delays
 * the load.
 */
const QUICK_FAILURE_MS = 500;

const HEARTBEAT_MS_MIN = 1_000;
const HEARTBEAT_MS_MAX = 15_000;
/** How long a lease lasts beyond the next heartbeat: long enough for that heartbeat to time out and be retried. */
const LEASE_MARGIN_MS = 3_000;
const HEARTBEAT_TIMEOUT_MS = 1_500;

type Lookup = AnswerOf<"GET /cache-aside/loaded/{id}">;

interface LookupOptions extends CallOptions, Required<Pick<Service, "keepAlive">> {
  readonly startTimer: After;
  /** Called after each poll that leaves the caller waiting. */
  readonly onWait: (waitedMs: number) => void;
  readonly withTtl?: "true" | undefined;
  readonly staleWhileRevalidateMs?: number | undefined;
}

/**
 * Polls until the value is cached or this caller may load it. Returns the last response, which is a failure or still has a
 * `cursor` if the caller must load without a grant.
 */
export async function awaitValueOrGrant(
  request: TypedCall,
  id: string,
  options: LookupOptions,
): Promise<Lookup> {
  const { deadlineMs, signal, withTtl, staleWhileRevalidateMs, startTimer } = options;
  const startedAtMs = clock();
  const token = newId();
  let cursor: number | undefined;
  let failures = 0;
  let restartedAtMs: number | undefined;
  const loadIds = new Set<string>();
  for (let poll = 0; ; poll += 1) {
    const query = { token, cursor, withTtl, staleWhileRevalidateMs };
    const result = await lookUp(request, id, query, options);
    const waitedMs = clock() - startedAtMs;
    if (result.error) {
      failures += 1;
      // The lost response may have contained the grant, which all other callers are now waiting on.
      const mayHaveGrant =
        result.error.code === "no_answer" && poll === 0 && waitedMs < QUICK_FAILURE_MS;
      const isWaiting = cursor !== undefined && failures < POLL_FAILURES_MAX;
      if (!result.error.retryable || !(mayHaveGrant || isWaiting)) return result;
    } else {
      failures = 0;
      const hasLoadFailed = cursor !== undefined && result.data.grant === null;
      cursor = result.data.cursor;
      if (hasLoadFailed && restartedAtMs === undefined) {
        restartedAtMs = clock();
        continue;
      }
      if (result.data.loadId) loadIds.add(result.data.loadId);
      if (cursor === undefined || loadIds.size > AWAITED_LOADS_MAX) return result;
    }
    options.onWait(waitedMs);
    const leftMs = (deadlineMs ?? LOAD_MS_MAX) - waitedMs;
    if (leftMs <= 0) return result;
    const backoffDelayMs = exponentialDelayMs(poll, EARLY_POLL_BACKOFF);
    const proportionalDelayMs = (clock() - (restartedAtMs ?? startedAtMs)) / 5;
    const pauseMs = Math.min(leftMs, Math.max(backoffDelayMs, proportionalDelayMs));
    await pause(pauseMs, signal, startTimer);
  }
}

/** Polls once. An abort ends the wait but not the request, whose grant must be given back so that others can load. */
function lookUp(
  request: TypedCall,
  id: string,
  query: NonNullable<InputOf<"GET /cache-aside/loaded/{id}">["query"]>,
  { deadlineMs, signal, keepAlive }: LookupOptions,
): Promise<Lookup> {
  signal?.throwIfAborted();
  const path = { id };
  const lookup = request("GET /cache-aside/loaded/{id}", { path, query, deadlineMs });
  const giveBack = async () => {
    const grant = (await lookup).data?.grant;
    if (grant) await releaseLease(request, id, grant);
  };
  return new Promise((resolve, reject) => {
    const unlisten = onAbort(signal, () => {
      keepAlive(giveBack()).catch(() => undefined);
      reject(signal?.reason);
    });
    lookup.finally(unlisten).then(resolve, reject);
  });
}

/** Lets the next caller load at once, and leaves the cached value as it is. If this fails, the lease expires. */
export async function releaseLease(request: TypedCall, id: string, grant: string): Promise<void> {
  const query = { grant, ttlMs: 0 };
  await request("PUT /cache-aside/loaded/{id}", { path: { id }, query, body: {} });
}

export interface HeldLease {
  readonly id: string;
  readonly grant: string;
  readonly startTimer: After;
}

/** Renews the lease until the returned function is called. A load of less than a second costs no request. */
export function holdLease(request: TypedCall, { id, grant, startTimer }: HeldLease): () => void {
  const startedAtMs = clock();
  let isStopped = false;
  const heartbeat = async (isRetry: boolean): Promise<void> => {
    const loadMs = clock() - startedAtMs;
    const intervalMs = Math.ceil(
      Math.min(Math.max(loadMs / 4, HEARTBEAT_MS_MIN), HEARTBEAT_MS_MAX),
    );
    const { data, error } = await request("POST /cache-aside/loaded/{id}/heartbeat", {
      path: { id },
      query: { grant, leaseMs: intervalMs + LEASE_MARGIN_MS },
      deadlineMs: HEARTBEAT_TIMEOUT_MS,
    });
    const mayContinue = error ? error.retryable : data.renewed;
    if (isStopped || !mayContinue || loadMs >= LOAD_MS_MAX) return;
    if (error && !isRetry) return await heartbeat(true);
    timer = schedule(startedAtMs + loadMs + intervalMs - clock());
  };
  // Heartbeat errors are ignored. If the lease is lost, another caller loads too, but this load can still succeed.
  const schedule = (delayMs: number) =>
    startTimer(Math.max(0, delayMs), () => heartbeat(false).catch(() => {}));
  let timer = schedule(HEARTBEAT_MS_MIN);
  return () => {
    isStopped = true;
    timer.cancel();
  };
}
