/**
 * @module
 * A circuit breaker for one store.
 *
 * It opens after `FAILURES_TO_OPEN` consecutive failures that span at least `FAILURE_SPAN_MS_MIN`. While it is open, requests
 * fail immediately with the outcome `not_applied`. After `OPEN_DURATION_MS`, one trial request decides whether it closes.
 *
 * Invariants:
 * 1. Any response from the store, even an error, closes the breaker: it tracks only reachability.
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

export type BreakerState = "closed" | "open" | "half_open";

export interface Breaker {
  /** Whether a request may be sent. In the half-open state, a true result makes the caller's request the trial. */
  admits(nowMs: number): boolean;
  succeeded(): void;
  /** Records the failure of a request whose timeout was `timeoutMs`. */
  failed(fault: UpstreamFault, timeoutMs: number, nowMs: number): void;
  state(nowMs: number): BreakerState;
  /** Milliseconds until the next trial; 0 when requests are admitted. */
  retryAfterMs(nowMs: number): number;
}

export function breaker(): Breaker {
  let failures = 0;
  let firstFailureAtMs = 0;
  let isOpen = false;
  let trialAtMs = 0;

  const succeeded = () => {
    failures = 0;
    isOpen = false;
  };

  return {
    admits(nowMs) {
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
      if (failures === 0) firstFailureAtMs = nowMs;
      failures += 1;
      isOpen ||= failures >= FAILURES_TO_OPEN && nowMs - firstFailureAtMs >= FAILURE_SPAN_MS_MIN;
      trialAtMs = nowMs + OPEN_DURATION_MS;
    },
    state(nowMs) {
      if (!isOpen) return "closed";
      return nowMs < trialAtMs ? "open" : "half_open";
    },
    retryAfterMs: (nowMs) => (isOpen ? Math.max(0, trialAtMs - nowMs) : 0),
  };
}
