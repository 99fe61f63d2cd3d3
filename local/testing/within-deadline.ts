/** @module Holds code to a deadline without measuring how fast the machine is. */

const TICK_MS = 20;

/** What a store call waits at least after a stall (`store-timer.ts`). */
const AFTER_STALL_MS = 100;

/**
 * Rejects unless `work` ends within `ms`. Like the timeouts of store calls, it does not count the time in which the process
 * was held up.
 */
export function inTime<Result>(ms: number, work: Promise<Result>): Promise<Result> {
  return new Promise((resolve, reject) => {
    let timer: ReturnType<typeof setTimeout>;
    const wait = (leftMs: number) => {
      if (leftMs <= 0) return reject(new Error(`did not end within ${ms} ms`));
      const startMs = performance.now();
      timer = setTimeout(
        () => {
          const tookMs = performance.now() - startMs;
          wait(tookMs > 2 * TICK_MS ? leftMs + AFTER_STALL_MS : leftMs - tookMs);
        },
        Math.min(leftMs, TICK_MS),
      );
    };
    wait(ms);
    work.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}
