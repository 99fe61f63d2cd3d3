/**
 * @module
 * An isolate's link to one store. Every request passes through it: it sets the timeout, measures the round trip, and
 * keeps the circuit breaker informed.
 *
 * Invariants:
 *
 * 1. A request gets at least the time that this store needs from here (`round-trip-time.ts`), however short its
 *    `timeoutMs`. Only `timeoutMaxMs` ends it sooner, and such a timeout does not count against the store.
 * 2. The timeout starts over when an earlier request gets its response. The runtime silently queues a seventh
 *    connection, so this one may only just have left.
 * 3. A response that arrives after its timeout still updates the estimate and closes the breaker. That is how an
 *    isolate learns that a store has become slower.
 * 4. Requests to a suspect store are aborted at their timeout, which frees their connections. One every
 *    `TIMEOUT_MAX_MS` is left open for the sake of invariant 3. Requests to other stores have no signal, which would cost
 *    a twelfth of a short call.
 */

import { type Dependency, isBeyondPlan, UpstreamError, type UpstreamFault } from "../errors.ts";
import { type After, after, type Clock, type Timer } from "../time.ts";
import { TimedOut } from "../timeout.ts";
import type { Breaker } from "./circuit-breaker.ts";
import { type RoundTripTime, roundTripEstimator, TIMEOUT_MAX_MS } from "./round-trip-time.ts";

export interface StoreLinkOptions {
  readonly dependency: Dependency;
  readonly clock: Clock;
  /** Durable Objects have none. */
  readonly breaker?: Breaker;
}

export interface Timeouts {
  /** The timeout if the store is nearby. A store that is farther away gets longer. */
  readonly timeoutMs: number;
  /** The most that the caller can wait, such as the time until its deadline. */
  readonly timeoutMaxMs: number;
}

export interface StoreRequest<Reply> extends Timeouts {
  /** Default: the platform's timer. */
  readonly after?: After;
  readonly send: (signal: AbortSignal | null) => Promise<Reply>;
  /** Translates what `send` throws, and `TimedOut`. The fault `refused` means that the store has responded. */
  readonly failureOf: (error: unknown) => UpstreamError;
}

export interface StoreLink {
  readonly roundTrip: RoundTripTime;
  /** The timeout of a request that is sent now, or its error if there is no time left. */
  timeoutOf(timeouts: Timeouts): number | UpstreamError;
  /**
   * Sends one request, unless the breaker is open or there is no time left.
   *
   * @throws UpstreamError
   */
  request<Reply>(request: StoreRequest<Reply>): Promise<Reply>;
}

export function storeLink({ dependency, clock, breaker }: StoreLinkOptions): StoreLink {
  const roundTrip = roundTripEstimator();
  let requests = 0;
  /** Which request got the latest response, and when. */
  let latest = { number: 0, atMs: Number.NEGATIVE_INFINITY };
  let leftOpenUntilMs = 0;

  const notSent = (fault: UpstreamFault) =>
    new UpstreamError({ dependency, fault, outcome: "not_applied" });

  function timeoutOf({ timeoutMs, timeoutMaxMs }: Timeouts): number | UpstreamError {
    if (Math.min(timeoutMs, timeoutMaxMs) < 1) return notSent("timeout");
    return Math.min(Math.max(timeoutMs, roundTrip.timeoutMs()), timeoutMaxMs);
  }

  function request<Reply>(call: StoreRequest<Reply>): Promise<Reply> {
    const timeoutMs = timeoutOf(call);
    if (typeof timeoutMs !== "number") return Promise.reject(timeoutMs);
    const sentAtMs = clock();
    if (breaker?.admits(sentAtMs) === false) return Promise.reject(notSent("circuit_open"));
    requests += 1;
    const number = requests;
    const isFair = timeoutMs >= roundTrip.timeoutMs();
    const controller = breaker?.isSuspect() ? new AbortController() : null;

    return new Promise((resolve, reject) => {
      let timer: Timer | undefined;
      let hasTimedOut = false;

      const onResponse = () => {
        latest = { number, atMs: clock() };
        roundTrip.observe(latest.atMs - sentAtMs);
        breaker?.succeeded();
      };

      const onError = (error: unknown) => {
        timer?.cancel();
        const failure = call.failureOf(error);
        reject(failure);
        if (isBeyondPlan(failure)) return;
        if (failure.fault === "refused") onResponse();
        else if (!hasTimedOut) breaker?.failed(failure.fault, timeoutMs, clock());
      };

      const wait = (startMs: number, ms: number) => {
        timer = (call.after ?? after)(ms, () => {
          const wasQueued = latest.number < number && latest.atMs > startMs;
          const endMs = Math.min(latest.atMs + timeoutMs, sentAtMs + call.timeoutMaxMs);
          const leftMs = endMs - clock();
          if (wasQueued && leftMs > 0) wait(latest.atMs, leftMs);
          else onTimeout(isFair && !wasQueued);
        });
      };

      const onTimeout = (wasFair: boolean) => {
        hasTimedOut = true;
        const nowMs = clock();
        breaker?.failed("timeout", wasFair ? timeoutMs : 0, nowMs);
        if (nowMs < leftOpenUntilMs) controller?.abort();
        else leftOpenUntilMs = nowMs + TIMEOUT_MAX_MS;
        reject(call.failureOf(new TimedOut()));
      };

      call.send(controller?.signal ?? null).then((reply) => {
        timer?.cancel();
        onResponse();
        resolve(reply);
      }, onError);
      wait(sentAtMs, timeoutMs);
    });
  }

  return { roundTrip, timeoutOf, request };
}
