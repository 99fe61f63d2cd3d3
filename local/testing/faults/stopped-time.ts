import type { Clock, Sleep } from "../../../shared/kernel/time.ts";

/**
 * A Worker's time for tests with a real store. It stands still, and a sleep advances it without waiting, so caches do not
 * expire and retries reach even a long deadline quickly.
 */
export function stoppedTime(startMs: number = Date.now()): { clock: Clock; sleep: Sleep } {
  let nowMs = startMs;
  return {
    clock: () => nowMs,
    async sleep(ms) {
      nowMs += Math.ceil(ms);
    },
  };
}
