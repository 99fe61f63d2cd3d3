/**
 * @module
 * The rankings that a board retains on a given day, and their ids.
 */
import type { Board } from "./board-config.ts";
import { ALL_TIME } from "./redis/keys.ts";
import { type Period, periodOf, previousPeriodOf, WINDOWS, type Window } from "./time-windows.ts";

export interface Ranking {
  /** `all`, or the id of a period. */
  readonly id: string;
  /** Null for the all-time ranking. */
  readonly expiresAtMs: number | null;
}

export const PERIODS = ["current", "previous"] as const;

/** The ranking that a caller wants to read. */
export interface RankingChoice {
  /** Undefined for the all-time ranking. */
  readonly window: Window | undefined;
  readonly period: (typeof PERIODS)[number];
}

/** The rankings that a submit changes: the all-time one first, then the windows in the order of the board. */
export function openRankings(
  { windows, timeZone }: Pick<Board, "windows" | "timeZone">,
  day: number,
): Ranking[] {
  return [
    { id: ALL_TIME, expiresAtMs: null },
    ...windows
      .map((window) => periodOf(window, day, timeZone))
      .map(({ id, expiresAtMs }) => ({ id, expiresAtMs })),
  ];
}

/** The periods that have ended and can still be read. */
export function closedRankingIds({ windows }: Pick<Board, "windows">, day: number): string[] {
  return windows.map((window) => previousPeriodOf(window, day).id);
}

/** A period of a window, named by when it ends. */
export interface EndingPeriod {
  readonly window: Window;
  readonly endsAtMs: number;
}

/** The ranking of a period, which is the current or the previous one of its window. Else null. */
export function rankingOfPeriod(
  { window, endsAtMs }: EndingPeriod,
  day: number,
  timeZone?: string,
): Ranking | null {
  const periods = [periodOf(window, day, timeZone), previousPeriodOf(window, day, timeZone)];
  return periods.find((period) => period.endsAtMs === endsAtMs) ?? null;
}

/** All rankings that any board can have on this day of UTC. The first seven are those of boards in UTC, the all-time one first. */
export function everyRankingId(day: number): string[] {
  const periods = [day, day - 1, day + 1].flatMap((local) =>
    WINDOWS.flatMap((window) => [periodOf(window, local), previousPeriodOf(window, local)]),
  );
  return [ALL_TIME, ...new Set(periods.map(({ id }) => id))];
}

/** Null when the board has no such window. */
export function chosenRankingId(
  { windows }: Pick<Board, "windows">,
  choice: RankingChoice,
  day: number,
): string | null {
  if (choice.window !== undefined && !windows.includes(choice.window)) return null;
  return chosenPeriod(choice, day)?.id ?? ALL_TIME;
}

/** Null for the all-time ranking. */
export function chosenPeriod(
  { window, period }: RankingChoice,
  day: number,
  timeZone?: string,
): Period | null {
  if (window === undefined) return null;
  return (period === "current" ? periodOf : previousPeriodOf)(window, day, timeZone);
}
