/**
 * @module
 * Logs warnings that would otherwise repeat for every request. A configuration mistake is logged once per isolate
 * (`warnOnce`), and an outage once per interval (`throttledWarning`).
 */
import { isolateWide } from "./isolate-wide.ts";
import type { Clock } from "./time.ts";

const WARNING_INTERVAL_MS = 10_000;

/** Calls `log` with the number of lines that were skipped since the last one, or skips this line. */
export type LogThrottle = (log: (skipped: number) => void) => void;

/** Allows at most `linesMax` lines per interval. */
export function logThrottle(clock: Clock, linesMax = 1): LogThrottle {
  let startedAtMs = Number.NEGATIVE_INFINITY;
  let lines = 0;
  return (log) => {
    const nowMs = clock();
    const skipped = Math.max(0, lines - linesMax);
    if (nowMs < startedAtMs || nowMs - startedAtMs >= WARNING_INTERVAL_MS)
      [startedAtMs, lines] = [nowMs, 0];
    lines += 1;
    if (lines <= linesMax) log(skipped);
  };
}

/** Returns a function that logs at most one warning per interval, with the number of skipped warnings. */
export function throttledWarning(clock: Clock): (message: string) => void {
  const throttle = logThrottle(clock);
  return (message) =>
    throttle((skipped) =>
      console.warn(skipped === 0 ? message : `${message} (${skipped} more since the last warning)`),
    );
}

/**
 * Maximum number of warnings to remember. Only a program that generates names reaches this limit, and its warnings are
 * then logged again.
 */
const LOGGED_WARNINGS_MAX = 1_000;

const loggedWarnings = /* @__PURE__ */ isolateWide("warnings@1", () => new Set<string>());

/** Logs `message`, unless this isolate or process has already logged it. */
export function warnOnce(message: string): void {
  if (loggedWarnings.has(message)) return;
  if (loggedWarnings.size >= LOGGED_WARNINGS_MAX) loggedWarnings.clear();
  loggedWarnings.add(message);
  console.warn(message);
}
