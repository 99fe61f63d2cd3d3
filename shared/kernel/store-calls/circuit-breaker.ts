/**
 * @module
 * A circuit breaker for one store.
 *
 * It opens after `FAILURES_TO_OPEN` consecutive failures that span at least `FAILURE_SPAN_MS_MIN`. While it is open, requests
 * fail immediately with the outcome `not_applied`. After `OPEN_DURATION_MS`, one trial request decides whether it closes.
 *
 * After `DOWN_AFTER_MS` of failures, the store is down: new calls no longer wait for it to return (`outage-gate.ts`).
 *
 * Invariants:
 * 1. Any response from the store, even an error, closes the breaker: it tracks only reachability. Adapters report
 *    a server that serves nobody, such as one that is starting, as unreachable.
 * 2. There is at most one trial at a time. A trial that never ends is abandoned after `OPEN_DURATION_MS`.
 * 3. A timeout counts only if the store had at least `COUNTED_TIMEOUT_MS_MIN` to respond.
 * 4. A pause of this isolate does not open the breaker: the calls that it delayed all fail at the same instant, and
 *    their retries get a response.
 */
import type { UpstreamFault } from "../errors.ts";

export const FAILURES_TO_OPEN = 5;
/**
 * The failures must span this long before the breaker opens. A slow disk can stall a store for a second, and callers
 * with a later deadline should wait for the store instead of being rejected.
 */
export const FAILURE_SPAN_MS_MIN = 900;
export const OPEN_DURATION_MS = 1_000;
/**
 * A timeout counts as a failure only if it is at least this long. A shorter timeout is no evidence that the store is
 * down.
 */
export const COUNTED_TIMEOUT_MS_MIN = 300;

const DOWN_AFTER_MS = 5_000;
/** Timeouts that span `DOWN_AFTER_MS` need no such minimum, because a single request may hang for that long. */
const FAILURES_TO_BE_DOWN = 3;
/** While calls keep coming, trials fail at most this far apart. An outage is assumed to last this long after a failure. */
const FAILURE_GAP_MS = 1_500;
/** An outage is forgotten this long after its last failure. A database that has since gone to sleep needs time to wake. */
const OUTAGE_TTL_MS = 60_000;

export type BreakerState = "closed" | "open" | "half_open";

export interface Breaker {
  /** Whether a request may be sent. In the half-open state, a true result makes the caller's request the trial. */
  admits(nowMs: number): boolean;
  succeeded(): void;
  /** Records the failure of a request whose timeout was `timeoutMs`. */
  failed(fault: UpstreamFault, timeoutMs: number, nowMs: number): void;
  state(nowMs: number): BreakerState;
  /** Whether the store is down, and already was at `atMs`. */
  isDown(atMs: number): boolean;
  /** Whether the breaker is open on a single failure, or without a recent one to confirm it. */
  isOutdated(nowMs: number): boolean;
  /** Milliseconds until the next trial; 0 when requests are admitted. */
  retryAfterMs(nowMs: number): number;
}

/** @param failuresToOpen with Infinity, the breaker opens only once the store is down */
export function breaker(failuresToOpen: number = FAILURES_TO_OPEN): Breaker {
  let failures = 0;
  let firstFailureAtMs = 0;
  let lastFailureAtMs = 0;
  let failingSinceMs = 0;
  let hasHung = false;
  let isOpen = false;
  let trialAtMs = 0;

  const succeeded = () => {
    failures = 0;
    hasHung = false;
    isOpen = false;
  };

  const hasPersisted = () => lastFailureAtMs - firstFailureAtMs >= FAILURE_SPAN_MS_MIN;
  const isDown = (atMs: number) =>
    (hasHung || (failures >= FAILURES_TO_BE_DOWN && hasPersisted())) &&
    atMs - lastFailureAtMs < OUTAGE_TTL_MS &&
    Math.min(atMs, lastFailureAtMs + FAILURE_GAP_MS) - failingSinceMs >= DOWN_AFTER_MS;

  return {
    isDown,
    isOutdated: (nowMs) => isOpen && (failures === 1 || nowMs - lastFailureAtMs > FAILURE_GAP_MS),
    admits(nowMs) {
      isOpen ||= isDown(nowMs);
      if (!isOpen) return true;
      if (nowMs < trialAtMs) return false;
      trialAtMs = nowMs + OPEN_DURATION_MS;
      return true;
    },
    succeeded,
    failed(fault, timeoutMs, nowMs) {
      if (fault === "refused") return succeeded();
      if (fault === "timeout" && timeoutMs < COUNTED_TIMEOUT_MS_MIN) {
        trialAtMs = Math.min(trialAtMs, nowMs);
        return;
      }
      if (nowMs - lastFailureAtMs >= OUTAGE_TTL_MS) succeeded();
      if (failures === 0) {
        firstFailureAtMs = nowMs;
        failingSinceMs = fault === "timeout" ? nowMs - timeoutMs : nowMs;
      }
      // Probes are a second apart however long they take, so that even a slow store is back in use within two.
      if (!isOpen || !isDown(nowMs)) trialAtMs = nowMs + OPEN_DURATION_MS;
      // One lost request must not block a healthy store, so the next call probes it.
      if (failures === 0) trialAtMs = nowMs;
      hasHung ||= fault === "timeout" && nowMs - failingSinceMs >= DOWN_AFTER_MS;
      failures += 1;
      lastFailureAtMs = nowMs;
      isOpen ||= failures >= failuresToOpen && hasPersisted();
    },
    state(nowMs) {
      if (!isOpen) return "closed";
      return nowMs < trialAtMs ? "open" : "half_open";
    },
    retryAfterMs: (nowMs) => (isOpen ? Math.max(0, trialAtMs - nowMs) : 0),
  };
}
