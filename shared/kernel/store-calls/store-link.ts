/**
 * @module
 * An isolate's link to one store. Every request passes through the link, which sets the timeout, measures the round
 * trip, and updates the circuit breaker.
 *
 * Invariants:
 * 1. A request gets at least the store's estimated response time (`round-trip-time.ts`), however short its `timeoutMs`.
 *    Only `timeoutMaxMs` ends it sooner, and such a timeout does not count against the store.
 * 2. The timeout restarts when an earlier request gets its response. The runtime silently queues a seventh connection,
 *    so the current request may only just have been sent.
 * 3. A response that arrives after its timeout still updates the estimate and closes the breaker. That is how an
 *    isolate detects that a store has become slower.
 * 4. Every request ends, because Cloudflare allows six open connections and never times one out. A request is aborted
 *    at its timeout. To support invariant 3, one timed-out request at a time stays open until `TIMEOUT_MAX_MS` after it
 *    was sent, and a trial of the breaker at least until the next one. Their Worker request is kept alive that long.
 * 5. Time that the isolate spent computing counts toward neither timeouts nor the estimate (`store-timer.ts`). If the
 *    clock hides that time, a call that would fail open gets a grace period instead.
 */

import type { Deadline } from "../deadline.ts";
import {
  type Dependency,
  isUpstreamSubrequestLimit,
  STORE_DOWN,
  UpstreamError,
  type UpstreamFault,
} from "../errors.ts";
import { type After, after, type Clock, TimedOut } from "../time.ts";
import { type Breaker, COUNTED_TIMEOUT_MS_MIN, OPEN_DURATION_MS } from "./circuit-breaker.ts";
import { outageGate, PROBE_TIMEOUT_MS } from "./outage-gate.ts";
import { type RoundTripTime, roundTripEstimator, TIMEOUT_MAX_MS } from "./round-trip-time.ts";
import { isClockFrozen, StoreTimer } from "./store-timer.ts";

/** A store that has never responded is expected to do so within this time. */
const FIRST_RESPONSE_MS = 1_000;

/** Keeps the current Worker request running for `ms`. Resolves as soon as that is arranged. */
export type KeepAliveFor = (ms: number) => Promise<void>;

export interface StoreLinkOptions {
  readonly dependency: Dependency;
  readonly clock: Clock;
  readonly breaker?: Breaker | undefined;
  /** Not needed inside a Durable Object, whose calls outlive its requests. */
  readonly keepAliveFor?: KeepAliveFor | undefined;
}

export interface Timeouts {
  /** The timeout for a nearby store. It is extended for a more distant store. */
  readonly timeoutMs: number;
  /** The longest the caller can wait, such as the time until its deadline. */
  readonly timeoutMaxMs: number;
  /** Whether the caller fails open on a timeout. If so, a premature timeout does more harm than a late one. */
  readonly failsOpen?: boolean | undefined;
}

export interface StoreRequest<Reply> extends Timeouts {
  /** Default: the platform's timer. */
  readonly after?: After;
  /** The deadlines of the calls in this request. */
  readonly deadlines: readonly Deadline[];
  readonly send: (signal: AbortSignal | null) => Promise<Reply>;
  /** Sends a request without any effect, to find out whether a store that is down has returned. */
  readonly probe: (signal: AbortSignal | null) => Promise<unknown>;
  /** Converts `TimedOut` and the errors of `send`. The fault `refused` means that the store has responded. */
  readonly toFailure: (error: unknown) => UpstreamError;
}

export interface StoreLink {
  readonly clock: Clock;
  readonly roundTrip: RoundTripTime;
  /** Returns the timeout for a request sent now, or an error if there is no time left. */
  resolveTimeout(timeouts: Timeouts): number | UpstreamError;
  /**
   * Returns the extra time to wait for a call whose `timeoutMs` has just passed. With a frozen clock, computation
   * before the call may have used up the timeout unnoticed. A call that fails open therefore waits as long as it can,
   * unless the store has already missed a timeout.
   */
  graceMs(timeouts: Timeouts): number;
  /**
   * Sends one request, unless the breaker is open or there is no time left.
   *
   * @throws UpstreamError
   */
  request<Reply>(request: StoreRequest<Reply>): Promise<Reply>;
}

export function storeLink({
  dependency,
  clock,
  breaker,
  keepAliveFor,
}: StoreLinkOptions): StoreLink {
  const hasReturned = breaker && outageGate(breaker, clock);
  const roundTrip = roundTripEstimator();
  let requests = 0;
  /** The number of the request that got the latest response, and the time of that response. */
  let latestResponse = { number: 0, atMs: Number.NEGATIVE_INFINITY };
  let lateRequestOpenUntilMs = Number.NEGATIVE_INFINITY;
  /** Whether the store has missed an adequate timeout and has not responded since. */
  let isUnresponsive = false;
  let hasFrozenClock: boolean | undefined;

  const notSentError = (fault: UpstreamFault, storeCode?: string) =>
    new UpstreamError({ dependency, fault, storeCode, outcome: "not_applied" });

  function resolveTimeout({ timeoutMs, timeoutMaxMs }: Timeouts): number | UpstreamError {
    if (Math.min(timeoutMs, timeoutMaxMs) < 1) return notSentError("timeout");
    return Math.min(Math.max(timeoutMs, roundTrip.timeoutMs()), timeoutMaxMs);
  }

  function graceMs({ timeoutMs, timeoutMaxMs, failsOpen }: Timeouts): number {
    const ms = Math.min(timeoutMaxMs, TIMEOUT_MAX_MS) - timeoutMs;
    if (!failsOpen || isUnresponsive || ms <= 0) return 0;
    hasFrozenClock ??= isClockFrozen(clock);
    return hasFrozenClock ? ms : 0;
  }

  function request<Reply>(call: StoreRequest<Reply>): Promise<Reply> {
    const timeoutMs = resolveTimeout(call);
    if (typeof timeoutMs !== "number") return Promise.reject(timeoutMs);
    const nowMs = clock();
    if (breaker?.isDown(nowMs)) return probeFirst(call);
    if (breaker?.admits(nowMs) === false) return Promise.reject(notSentError("circuit_open"));
    const expectedMs = roundTrip.smoothedMs() === null ? FIRST_RESPONSE_MS : roundTrip.timeoutMs();
    return send(call, timeoutMs, timeoutMs >= expectedMs);
  }

  async function probeFirst<Reply>(call: StoreRequest<Reply>): Promise<Reply> {
    const startMs = clock();
    const probe = async () => {
      // The caller may stop waiting before the probe times out.
      await keepAliveFor?.(TIMEOUT_MAX_MS);
      const overrides = { send: call.probe, timeoutMaxMs: PROBE_TIMEOUT_MS };
      await send({ ...call, ...overrides }, PROBE_TIMEOUT_MS, true);
    };
    if (!(await hasReturned?.({ after, ...call }, probe)))
      throw notSentError("circuit_open", STORE_DOWN);
    return await request({ ...call, timeoutMaxMs: call.timeoutMaxMs - (clock() - startMs) });
  }

  function send<Reply>(
    call: StoreRequest<Reply>,
    timeoutMs: number,
    isTimeoutAdequate: boolean,
  ): Promise<Reply> {
    const sentAtMs = clock();
    const isTrial = breaker?.state(sentAtMs) === "open";
    requests += 1;
    const number = requests;
    // A call to a Durable Object cannot be aborted.
    const controller = dependency === "durable-object" ? null : new AbortController();
    const timer = new StoreTimer({ clock, after: call.after ?? after, deadlines: call.deadlines });
    const endsAtMs = (ms: number) => sentAtMs + timer.stalledMs + ms;

    return new Promise((resolve, reject) => {
      let hasTimedOut = false;

      const onResponse = () => {
        latestResponse = { number, atMs: clock() };
        isUnresponsive = false;
        if (timer.stalledMs === 0) roundTrip.observe(latestResponse.atMs - sentAtMs);
        breaker?.succeeded();
      };

      const onError = (error: unknown) => {
        timer.cancel();
        const failure = call.toFailure(error);
        reject(failure);
        if (isUpstreamSubrequestLimit(failure)) return;
        if (failure.fault === "refused") onResponse();
        else if (!hasTimedOut) breaker?.failed(failure.fault, timeoutMs, clock());
      };

      const wait = (startMs: number, ms: number) => {
        timer.start(ms, () => {
          const wasQueued = latestResponse.number < number && latestResponse.atMs > startMs;
          const remainingMs =
            Math.min(latestResponse.atMs + timeoutMs, endsAtMs(call.timeoutMaxMs)) - clock();
          if (wasQueued && remainingMs > 0) return wait(latestResponse.atMs, remainingMs);
          const timeOut = () => onTimeout(isTimeoutAdequate && !wasQueued);
          const waitedMs = Math.max(timeoutMs, clock() - endsAtMs(0));
          const extraMs = graceMs({ ...call, timeoutMs: waitedMs });
          if (extraMs > 0) timer.start(extraMs, timeOut);
          else timeOut();
        });
      };

      const onTimeout = (wasTimeoutAdequate: boolean) => {
        hasTimedOut = true;
        isUnresponsive ||= wasTimeoutAdequate && timeoutMs >= COUNTED_TIMEOUT_MS_MIN;
        const nowMs = clock();
        // An outage cannot have begun before the store's latest response.
        const silentMs = Math.max(nowMs - latestResponse.atMs, COUNTED_TIMEOUT_MS_MIN);
        breaker?.failed("timeout", wasTimeoutAdequate ? Math.min(timeoutMs, silentMs) : 0, nowMs);
        const lateMs = endsAtMs(TIMEOUT_MAX_MS) - nowMs;
        const isSlotFree = nowMs >= lateRequestOpenUntilMs;
        if (isSlotFree) lateRequestOpenUntilMs = nowMs + lateMs;
        const trialMs = isTrial && wasTimeoutAdequate ? OPEN_DURATION_MS : 0;
        const openMs = isSlotFree ? lateMs : Math.min(lateMs, trialMs);
        const fail = () => reject(call.toFailure(new TimedOut()));
        if (openMs > 0 && keepAliveFor) keepAliveFor(openMs).then(fail, fail);
        else fail();
        if (controller === null) return;
        if (openMs > 0) timer.start(openMs, () => controller.abort());
        else controller.abort();
      };

      call.send(controller?.signal ?? null).then((reply) => {
        timer.cancel();
        onResponse();
        resolve(reply);
      }, onError);
      wait(sentAtMs, timeoutMs);
    });
  }

  return { clock, roundTrip, resolveTimeout, graceMs, request };
}
