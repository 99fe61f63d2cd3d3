/**
 * @module
 * Asserts that code meets a deadline, independently of the machine's speed.
 */

const TICK_MS = 20;

/** The minimum time that a store call waits after a stall (see `store-timer.ts`). */
const AFTER_STALL_MS = 100;

/**
 * Rejects unless `work` settles within `ms`. As with the timeouts of store calls, time during which the process was
 * stalled does not count.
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
