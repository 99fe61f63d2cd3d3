/**
 * @module
 * Logs warnings that would otherwise repeat for every request. A configuration mistake is logged once per isolate
 * (`warnOnce`), and an outage once per interval (`throttledWarning`).
 */
import { isolateWide } from "./isolate-wide.ts";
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
