/**
 * @module
 * An isolate's link to one store. Every request passes through the link, which sets the timeout, measures the round
 * trip, and applies the rule for outages (`outage-rule.ts`).
 *
 * Invariants:
 * 1. A request gets at least the store's estimated response time (`round-trip-time.ts`), however short its `timeoutMs`.
 *    Only `timeoutMaxMs` ends it sooner.
 * 2. The timeout restarts when an earlier request gets its response. The runtime silently queues a seventh connection,
 *    so the current request may only just have been sent.
 * 3. A response that arrives after its timeout still updates the estimate and ends an outage. That is how an
 *    isolate detects that a store has become slower.
 * 4. Every request ends, because Cloudflare allows six open connections and never times one out. A request is aborted
 *    at its timeout. To support invariant 3, one timed-out request at a time stays open until `TIMEOUT_MAX_MS` after it
 *    was sent, and one read in a known hang until `LATE_READ_MS`. Their Worker request is kept alive that long.
 * 5. Time that the isolate spent computing counts toward neither timeouts nor the estimate (`store-timer.ts`). If the
 *    clock hides that time, a call that would fail open gets a grace period instead.
 */

import type { Deadline } from "../deadline.ts";
import {
  type Dependency,
  isUpstreamSubrequestLimit,
  UpstreamError,
  type UpstreamFault,
} from "../errors.ts";
import { type After, after, type Clock, TimedOut } from "../time.ts";
import { OutageRule } from "./outage-rule.ts";
import { type RoundTripTime, roundTripEstimator, TIMEOUT_MAX_MS } from "./round-trip-time.ts";
import { isClockFrozen, StoreTimer } from "./store-timer.ts";

/** A store that has never responded is expected to do so within this time. */
const FIRST_RESPONSE_MS = 1_000;
/** A shorter timeout is no evidence that the store hangs. */
const COUNTED_TIMEOUT_MS_MIN = 300;
/** The default deadline. A store that responds within it is slow, and must not go on counting as hanging. */
const LATE_READ_MS = 10_000;
/** The share of its time that a request may spend on a probe. */
const PROBE_TIME_SHARE = 1 / 4;

/** Keeps the current Worker request running for `ms`. Resolves as soon as that is arranged. */
export type KeepAliveFor = (ms: number) => Promise<void>;

export interface StoreLinkOptions {
  readonly dependency: Dependency;
  readonly clock: Clock;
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
  /** The deadlines of the calls in this request. There is at least one. */
  readonly deadlines: readonly Deadline[];
  readonly send: (signal: AbortSignal | null) => Promise<Reply>;
  /** Sends a request without any effect, to find out whether a dead store has returned. */
  readonly probe: (signal: AbortSignal | null) => Promise<unknown>;
  /** Converts `TimedOut` and the errors of `send`. The fault `refused` means that the store has responded. */
  readonly toFailure: (error: unknown) => UpstreamError;
}

export interface StoreLink {
  readonly clock: Clock;
  readonly roundTrip: RoundTripTime;
  readonly outage: OutageRule;
  /** Returns the timeout for a request sent now, or an error if there is no time left. */
  resolveTimeout(timeouts: Timeouts): number | UpstreamError;
  /**
   * Returns the extra time to wait for a call whose `timeoutMs` has just passed. With a frozen clock, computation
   * before the call may have used up the timeout unnoticed. A call that fails open therefore waits as long as it can,
   * unless the store has already missed a timeout.
   */
  graceMs(timeouts: Timeouts): number;
  /**
   * Sends one request, unless its own calls find the store down or there is no time left.
   *
   * @throws UpstreamError
   */
  request<Reply>(request: StoreRequest<Reply>): Promise<Reply>;
}

export function storeLink({ dependency, clock, keepAliveFor }: StoreLinkOptions): StoreLink {
  const outage = new OutageRule(clock);
  const roundTrip = roundTripEstimator();
  let requests = 0;
  /** The number of the request that got the latest response, and the time of that response. */
  let latestResponse = { number: 0, atMs: Number.NEGATIVE_INFINITY };
  /** Until when each of the two timed-out requests of invariant 4 stays open. */
  const openUntilMs = { any: 0, read: 0 };
  /** Whether the store has missed an adequate timeout and has not responded since. */
  let isUnresponsive = false;
  let hasFrozenClock: boolean | undefined;

  const notSentError = (fault: UpstreamFault) =>
    new UpstreamError({ dependency, fault, outcome: "not_applied" });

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
    if (call.deadlines.every((deadline) => outage.wasJustConfirmedBy(deadline)))
      return Promise.reject(notSentError("circuit_open"));
    return outage.state() === "dead" ? probeFirst(call) : send(call);
  }

  /** A probe has no effect, so a write whose probe is dropped is `not_applied`, and need not wait for its expiry. */
  async function probeFirst<Reply>(call: StoreRequest<Reply>): Promise<Reply> {
    const endsAtMs = clock() + call.timeoutMaxMs;
    const timeoutMs = Math.min(FIRST_RESPONSE_MS, PROBE_TIME_SHARE * call.timeoutMaxMs);
    const probe = { ...call, send: call.probe, timeoutMs, timeoutMaxMs: timeoutMs };
    await send(probe).catch(({ fault }: UpstreamError) => {
      // A timeout proves nothing: the store may be back, but slow.
      if (fault === "timeout" || fault === "refused") return;
      for (const deadline of call.deadlines) outage.confirmedBy(deadline);
      throw notSentError("circuit_open");
    });
    return await send({ ...call, timeoutMaxMs: endsAtMs - clock() });
  }

  function send<Reply>(call: StoreRequest<Reply>): Promise<Reply> {
    const timeoutMs = resolveTimeout(call);
    if (typeof timeoutMs !== "number") return Promise.reject(timeoutMs);
    const expectedMs = roundTrip.smoothedMs() === null ? FIRST_RESPONSE_MS : roundTrip.timeoutMs();
    const sentAtMs = clock();
    outage.sent();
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
        outage.responded();
      };

      const onError = (error: unknown) => {
        timer.cancel();
        const failure = call.toFailure(error);
        reject(failure);
        if (isUpstreamSubrequestLimit(failure)) return;
        if (failure.fault === "refused") onResponse();
        else if (!hasTimedOut) outage.failed("dead");
      };

      const wait = (startMs: number, ms: number) => {
        timer.start(ms, () => {
          const wasQueued = latestResponse.number < number && latestResponse.atMs > startMs;
          const remainingMs =
            Math.min(latestResponse.atMs + timeoutMs, endsAtMs(call.timeoutMaxMs)) - clock();
          if (wasQueued && remainingMs > 0) return wait(latestResponse.atMs, remainingMs);
          const timeOut = () => onTimeout(wasQueued);
          const waitedMs = Math.max(timeoutMs, clock() - endsAtMs(0));
          const extraMs = graceMs({ ...call, timeoutMs: waitedMs });
          if (extraMs > 0) timer.start(extraMs, timeOut);
          else timeOut();
        });
      };

      const onTimeout = (wasQueued: boolean) => {
        hasTimedOut = true;
        if (!wasQueued && timeoutMs >= COUNTED_TIMEOUT_MS_MIN) {
          isUnresponsive ||= timeoutMs >= expectedMs;
          // An outage cannot have begun before the store's latest response.
          outage.failed("hanging", Math.max(endsAtMs(0), latestResponse.atMs));
        }
        const reads = call.deadlines.filter((deadline) => outage.readTimeoutMs(deadline) !== null);
        for (const read of reads) outage.confirmedBy(read);
        const nowMs = clock();
        const slot = reads.length > 0 && nowMs >= openUntilMs.read ? "read" : "any";
        const untilMs = endsAtMs(slot === "read" ? LATE_READ_MS : TIMEOUT_MAX_MS);
        const openMs = nowMs >= openUntilMs[slot] ? untilMs - nowMs : 0;
        if (openMs > 0) openUntilMs[slot] = untilMs;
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

  return { clock, roundTrip, outage, resolveTimeout, graceMs, request };
}
