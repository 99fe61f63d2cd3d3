/**
 * @module
 * Makes parallel calls retry in one tick, so that their commands stay in one batch and cost one subrequest.
 *
 * Invariants:
 * 1. Only calls that started in one tick share a timer, so a timer never spans Worker requests (`tick.ts`). They need
 *    not fail in one tick, because each has its own deadline.
 * 2. Sharing never shortens a pause, and lengthens it by at most half of the call's spare time.
 * 3. An abort ends only its own call's pause. The last call to leave cancels the timer.
 */

import type { RetryPause } from "../../../shared/client/call/call.ts";
import { onAbort } from "../../../shared/client/platform/abortable.ts";
import { shareInTick } from "../../../shared/kernel/batching/share-in-tick.ts";
import { after, type Timer } from "../../../shared/kernel/time.ts";

/** A pause may grow by this much, or double if that is more, which covers the jitter of the backoff. */
const SLACK_MS = 500;

interface SharedTimer {
  dueAtMs: number;
  /** How far the waiting calls allow `dueAtMs` to be postponed. */
  latestAtMs: number;
  timer?: Timer;
  readonly wakers: Set<() => void>;
}

const shareTimers = /* @__PURE__ */ shareInTick<Set<SharedTimer>>();

/** Returns the function with which a call that starts now pauses before its retries. */
export function retryTogether(): RetryPause {
  const timersOfTick = shareTimers("", async () => new Set());
  return async ({ pauseMs, spareMs, signal }) => {
    const timers = await timersOfTick;
    if (signal?.aborted) return;
    const nowMs = performance.now();
    const dueAtMs = nowMs + pauseMs;
    const latestAtMs = dueAtMs + Math.min(Math.max(SLACK_MS, pauseMs), spareMs / 2);
    const shared: SharedTimer = [...timers].find(
      (other) => other.dueAtMs <= latestAtMs && dueAtMs <= other.latestAtMs,
    ) ?? { dueAtMs, latestAtMs, wakers: new Set() };
    timers.add(shared);
    shared.dueAtMs = Math.max(shared.dueAtMs, dueAtMs);
    shared.latestAtMs = Math.min(shared.latestAtMs, latestAtMs);
    shared.timer?.cancel();
    shared.timer = after(Math.round(shared.dueAtMs - nowMs), () => {
      for (const wake of shared.wakers) wake();
    });
    await new Promise<void>((resolve) => {
      const wake = () => {
        unlisten();
        resolve();
        shared.wakers.delete(wake);
        if (shared.wakers.size > 0) return;
        shared.timer?.cancel();
        timers.delete(shared);
      };
      shared.wakers.add(wake);
      const unlisten = onAbort(signal, wake);
    });
  };
}
