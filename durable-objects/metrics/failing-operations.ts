/**
 * @module
 * Tracks failing operations, and decides when to raise an alert.
 *
 * A persistent cause (see `PERMANENT_CAUSES`) raises an alert on its first failure. Any other cause raises an alert when at
 * least 1% of an operation's requests have failed in three consecutive windows. A window starts with a request, so time
 * without requests neither extends nor breaks a streak.
 *
 * Short timeouts form a streak without failures. It never raises an alert by itself, only if its store fails a probe.
 *
 * The Worker's own calls, through the library or a middleware, also have a streak of their own, in which short timeouts
 * do count. It raises an alert when half of them have failed in three consecutive windows. HTTP requests choose their
 * own timeouts, so they are no part of it.
 */

import {
  FAILURE_COUNTER,
  type OngoingFailure,
  OWN_CALL_COUNTER,
  OWN_FAILURE_COUNTER,
  PERMANENT_CAUSES,
  SHORT_TIMEOUT_COUNTER,
} from "../../shared/protocols/metrics/health-signals.ts";
import type { Counters } from "../../shared/protocols/metrics/totals.ts";

const WINDOW_MS = 15_000;
const FAILING_WINDOWS_MIN = 3;
const FAILURE_RATE_THRESHOLD = 0.01;
/** A healthy store misses a short timeout now and then, so this is much higher. */
const OWN_FAILURE_RATE_THRESHOLD = 0.5;
const OWN_SUFFIX = " own";
/** An alert ends this long after its last failure, so a health check that runs every minute cannot miss it. */
export const ALERT_DURATION_MS = 2 * 60_000;
/** Failures that are further apart than this are treated as unrelated. */
const STREAK_TTL_MS = 5 * 60_000;

interface Streak {
  readonly cause: string;
  readonly firstAtMs: number;
  readonly lastAtMs: number;
  /** The number of consecutive windows before the current one in which the failure rate reached the threshold. */
  readonly badWindows: number;
  readonly openedAtMs: number;
  readonly failed: number;
  readonly requests: number;
}

/**
 * Streaks keyed by operation, by `<operation> own` for the Worker's own calls, or by `<operation> <cause>` for a
 * persistent cause or short timeouts. The number of keys is bounded like that of the counters.
 */
export type Streaks = Map<string, Streak>;

/** Adds an isolate's counters for one operation. */
export function addFailures(
  streaks: Streaks,
  operation: string,
  counters: Counters,
  nowMs: number,
): void {
  const all = { requests: 0, failed: 0, cause: "" };
  const own = { ...all };
  for (const [name, count] of Object.entries(counters)) {
    const [kind, cause = ""] = name.split(":");
    const key = `${operation} ${cause}`;
    if (kind === "status") all.requests += count;
    else if (kind === OWN_CALL_COUNTER) own.requests += count;
    else if (kind === SHORT_TIMEOUT_COUNTER) {
      const earlier = streaks.get(key);
      const firstAtMs =
        earlier && nowMs - earlier.lastAtMs < STREAK_TTL_MS ? earlier.firstAtMs : nowMs;
      streaks.set(key, { ...newStreak(cause, nowMs), firstAtMs });
    } else if (PERMANENT_CAUSES.has(cause)) {
      if (kind === FAILURE_COUNTER) streaks.set(key, { ...newStreak(cause, nowMs), failed: count });
    } else if (kind === FAILURE_COUNTER || kind === OWN_FAILURE_COUNTER) {
      const calls = kind === FAILURE_COUNTER ? all : own;
      calls.failed += count;
      calls.cause = cause;
    }
  }
  addCalls(streaks, operation, all, nowMs);
  addCalls(streaks, operation + OWN_SUFFIX, own, nowMs);
}

function newStreak(cause: string, nowMs: number): Streak {
  const times = { firstAtMs: nowMs, lastAtMs: nowMs, openedAtMs: nowMs };
  return { ...times, cause, badWindows: 0, failed: 0, requests: 0 };
}

function addCalls(
  streaks: Streaks,
  key: string,
  { requests, failed, cause }: Pick<Streak, "requests" | "failed" | "cause">,
  nowMs: number,
): void {
  if (requests === 0) return;
  const activeStreak = advanceStreak(key, streaks.get(key), nowMs);
  if (activeStreak === null && failed === 0) {
    streaks.delete(key);
    return;
  }
  const baseStreak = activeStreak ?? newStreak(cause, nowMs);
  streaks.set(key, {
    ...baseStreak,
    ...(failed > 0 ? { cause, lastAtMs: nowMs } : {}),
    failed: baseStreak.failed + failed,
    requests: baseStreak.requests + requests,
  });
}

/** Advances a streak to the current window, or returns null if the streak has ended. */
function advanceStreak(key: string, streak: Streak | undefined, nowMs: number): Streak | null {
  if (streak === undefined || nowMs - streak.lastAtMs >= STREAK_TTL_MS) return null;
  if (nowMs - streak.openedAtMs < WINDOW_MS) return streak;
  if (!isFailingWindow(key, streak)) return null;
  const badWindows = streak.badWindows + 1;
  return { ...streak, badWindows, openedAtMs: nowMs, failed: 0, requests: 0 };
}

function isFailingWindow(key: string, { failed, requests }: Streak): boolean {
  const threshold = key.endsWith(OWN_SUFFIX) ? OWN_FAILURE_RATE_THRESHOLD : FAILURE_RATE_THRESHOLD;
  return failed > 0 && failed >= threshold * requests;
}

/** Deletes expired streaks, and returns the remaining ones. */
export function listFailing(streaks: Streaks, nowMs: number): OngoingFailure[] {
  return [...streaks].flatMap(([name, streak]) => {
    const { cause, firstAtMs, lastAtMs, badWindows } = streak;
    if (nowMs - lastAtMs >= STREAK_TTL_MS) {
      streaks.delete(name);
      return [];
    }
    const isSustained = badWindows + Number(isFailingWindow(name, streak)) >= FAILING_WINDOWS_MIN;
    const isAlarm =
      nowMs - lastAtMs < ALERT_DURATION_MS && (isSustained || PERMANENT_CAUSES.has(cause));
    return [{ pattern: name.split(/[. ]/)[0] ?? "", cause, forMs: nowMs - firstAtMs, isAlarm }];
  });
}
