/** @module How a pattern behaved while the most callers were held for several seconds, and afterwards. */
import type { Load, Session } from "../run-file/schema.ts";
import { ERROR_RATE_MAX } from "./capacity.ts";
import { computeLoadStats, type LoadStats } from "./load-numbers.ts";

/** The fraction of their earlier rate at which callers count as served normally. It allows for the machine's drift. */
const RECOVERED_RATE_MIN = 0.5;

export interface OverloadResult {
  readonly callers: number;
  readonly seconds: number;
  /** The fraction of the requests that were rejected, unanswered or wrong. */
  readonly failedShare: number;
  readonly errorCodes: readonly string[];
  /** Correct responses per second, as a fraction of those at the session's fastest level of callers. */
  readonly retainedThroughput: number;
  /** Whether a few callers were served normally afterwards. */
  readonly hasRecovered: boolean;
  /** If so, the figures may be worse than on a quiet machine. */
  readonly isMachineBusy: boolean;
}

const statsOf = (loads: readonly Load[], kind: Load["kind"]): LoadStats[] =>
  loads
    .filter((load) => load.kind === kind && load.requests.outcome.length > 0)
    .map(computeLoadStats);

/** Compares a `recovery` load with the earlier level of as many callers. */
export function isServedNormally(recovery: Load, earlier: readonly Load[]): boolean {
  const [after] = statsOf([recovery], "recovery");
  const before = statsOf(earlier, "capacity").findLast(
    ({ load }) => load.callers <= recovery.callers,
  );
  return (
    after !== undefined &&
    after.wrong <= after.requests * ERROR_RATE_MAX &&
    after.perSecond >= (before?.perSecond ?? 0) * RECOVERED_RATE_MIN
  );
}

/** Takes the sessions of one pattern, and returns `null` if none of them held an overload. */
export function computeOverload(sessions: readonly Session[]): OverloadResult | null {
  for (const { loads, disturbances = [] } of sessions) {
    const [held] = statsOf(loads, "overload");
    if (held === undefined) continue;
    const { callers, plannedMs, requests } = held.load;
    const bestPerSecond = Math.max(0, ...statsOf(loads, "capacity").map((one) => one.perSecond));
    return {
      callers,
      seconds: (plannedMs ?? 0) / 1_000,
      failedShare: held.wrong / held.requests,
      errorCodes: [...new Set(requests.outcomes.flatMap(({ error }) => error ?? []))],
      retainedThroughput: bestPerSecond === 0 ? 0 : held.perSecond / bestPerSecond,
      hasRecovered: loads.some((load) => isServedNormally(load, loads)),
      isMachineBusy: disturbances.length > 0,
    };
  }
  return null;
}
