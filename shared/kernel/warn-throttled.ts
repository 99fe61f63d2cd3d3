/**
 * @module
 * Warnings about an outage. An outage affects every request, so only one warning per interval is logged.
 */
import type { Clock } from "./time.ts";

const WARNING_INTERVAL_MS = 10_000;

/**
 * Returns a function that logs at most one warning per interval. Each logged warning includes the number of skipped
 * warnings.
 */
export function throttledWarning(clock: Clock): (message: string) => void {
  let warnedAtMs = Number.NEGATIVE_INFINITY;
  let skipped = 0;
  return (message) => {
    const nowMs = clock();
    if (nowMs >= warnedAtMs && nowMs - warnedAtMs < WARNING_INTERVAL_MS) {
      skipped += 1;
      return;
    }
    console.warn(skipped === 0 ? message : `${message} (${skipped} more since the last warning)`);
    warnedAtMs = nowMs;
    skipped = 0;
  };
}
