/**
 * @module
 * Tracks failing operations, and decides when to raise an alert.
 *
 * A persistent cause (see `PERMANENT_CAUSES`) raises an alert on its first failure. Any other cause raises an alert when at
 * least 1% of an operation's requests have failed in three consecutive windows. A window starts with a request, so time
 * without requests neither extends nor breaks a streak.
 *
 * Short timeouts form a streak without failures. It never raises an alert by itself, only if its store fails a probe.
 */

import {
  FAILURE_COUNTER,
  type OngoingFailure,
  PERMANENT_CAUSES,
  SHORT_TIMEOUT_COUNTER,
} from "../../shared/protocols/metrics/health-signals.ts";
import type { Counters } from "../../shared/protocols/metrics/totals.ts";

const WINDOW_MS = 15_000;
const FAILING_WINDOWS_MIN = 3;
const FAILURE_RATE_THRESHOLD = 0.01;
/** An alert ends this long after its last failure, so a health check that runs every minute cannot miss it. */
const ALERT_DURATION_MS = 2 * 60_000;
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
 * Streaks keyed by operation, or by `<operation> <cause>` for a persistent cause or short timeouts. The number of keys is bounded like
 * that of the counters.
 */
export type Streaks = Map<string, Streak>;

/** Adds an isolate's counters for one operation. */
export function addFailures(
  streaks: Streaks,
  operation: string,
  counters: Counters,
  nowMs: number,
): void {
  const newStreakFields = { firstAtMs: nowMs, lastAtMs: nowMs, badWindows: 0, openedAtMs: nowMs };
  let [requests, failed, cause] = [0, 0, ""];
  for (const [name, count] of Object.entries(counters)) {
    const [kind, label = ""] = name.split(":");
    if (kind === "status") requests += count;
    if (kind === SHORT_TIMEOUT_COUNTER) {
      const key = `${operation} ${label}`;
      const earlier = streaks.get(key);
      const firstAtMs =
        earlier && nowMs - earlier.lastAtMs < STREAK_TTL_MS ? earlier.firstAtMs : nowMs;
      streaks.set(key, { ...newStreakFields, firstAtMs, cause: label, failed: 0, requests: 0 });
    }
    if (kind !== FAILURE_COUNTER) continue;
    if (PERMANENT_CAUSES.has(label)) {
      streaks.set(`${operation} ${label}`, {
        ...newStreakFields,
        cause: label,
        failed: count,
        requests: 0,
      });
    } else [failed, cause] = [failed + count, label];
  }
  if (requests === 0) return;
  const activeStreak = advanceStreak(streaks.get(operation), nowMs);
  if (activeStreak === null && failed === 0) {
    streaks.delete(operation);
    return;
  }
  const baseStreak = activeStreak ?? { ...newStreakFields, cause, failed: 0, requests: 0 };
  streaks.set(operation, {
    ...baseStreak,
    ...(failed > 0 ? { cause, lastAtMs: nowMs } : {}),
    failed: baseStreak.failed + failed,
    requests: baseStreak.requests + requests,
  });
}

/** Advances a streak to the current window, or returns null if the streak has ended. */
function advanceStreak(streak: Streak | undefined, nowMs: number): Streak | null {
  if (streak === undefined || nowMs - streak.lastAtMs >= STREAK_TTL_MS) return null;
  if (nowMs - streak.openedAtMs < WINDOW_MS) return streak;
  if (!isFailingWindow(streak)) return null;
  const badWindows = streak.badWindows + 1;
  return { ...streak, badWindows, openedAtMs: nowMs, failed: 0, requests: 0 };
}

function isFailingWindow({ failed, requests }: Streak): boolean {
  return failed > 0 && failed >= FAILURE_RATE_THRESHOLD * requests;
}

/** Deletes expired streaks, and returns the remaining ones. */
export function listFailing(streaks: Streaks, nowMs: number): OngoingFailure[] {
  return [...streaks].flatMap(([name, streak]) => {
    const { cause, firstAtMs, lastAtMs, badWindows } = streak;
    if (nowMs - lastAtMs >= STREAK_TTL_MS) {
      streaks.delete(name);
      return [];
    }
    const isSustained = badWindows + Number(isFailingWindow(streak)) >= FAILING_WINDOWS_MIN;
    const isAlarm =
      nowMs - lastAtMs < ALERT_DURATION_MS && (isSustained || PERMANENT_CAUSES.has(cause));
    return [{ pattern: name.split(/[. ]/)[0] ?? "", cause, forMs: nowMs - firstAtMs, isAlarm }];
  });
}
