/**
 * @module
 * The rankings that a board retains on a given day, and their ids.
 */
import type { Board } from "./board-config.ts";
import { ALL_TIME } from "./redis/keys.ts";
import {
  findRecentPeriod,
  getPeriod,
  getPreviousPeriod,
  type Period,
  WINDOWS,
  type Window,
} from "./time-windows.ts";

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

/**
 * The rankings that a submit changes: the all-time ranking first, then the board's windows in order.
 *
 * @param atMs when the scores were earned. A window that no longer retains that period is left out. Default: on `day`
 */
export function openRankings(
  { windows, timeZone }: Pick<Board, "windows" | "timeZone">,
  day: number,
  atMs?: number,
): Ranking[] {
  return [
    { id: ALL_TIME, expiresAtMs: null },
    ...windows
      .map((window) =>
        atMs === undefined
          ? getPeriod(window, day, timeZone)
          : findRecentPeriod(window, { day, atMs }, timeZone),
      )
      .filter((period) => period !== null)
      .map(({ id, expiresAtMs }) => ({ id, expiresAtMs })),
  ];
}

/** The ids of the periods that have ended but can still be read. */
export function closedRankingIds({ windows }: Pick<Board, "windows">, day: number): string[] {
  return windows.map((window) => getPreviousPeriod(window, day).id);
}

/**
 * The ids of the readable rankings besides `updated`. A write must retain them in the member's record, or the next
 * write to one of them would add the member a second time.
 */
export function otherRankingIds(
  board: Pick<Board, "windows" | "timeZone">,
  day: number,
  updated: readonly Ranking[],
): string[] {
  const readable = [
    ...openRankings(board, day).map(({ id }) => id),
    ...closedRankingIds(board, day),
  ];
  return readable.filter((id) => !updated.some((ranking) => ranking.id === id));
}

/** A period of a window, identified by its end time. */
export interface PeriodRef {
  readonly window: Window;
  readonly endsAtMs: number;
}

/** Returns the ranking of a period, or null unless it is the current or previous period of its window. */
export function findPeriodRanking(
  { window, endsAtMs }: PeriodRef,
  day: number,
  timeZone?: string,
): Ranking | null {
  const periods = [getPeriod(window, day, timeZone), getPreviousPeriod(window, day, timeZone)];
  return periods.find((period) => period.endsAtMs === endsAtMs) ?? null;
}

/**
 * The ids of all rankings that any board can have on this UTC day. The first seven belong to UTC boards, starting with
 * the all-time ranking.
 */
export function everyRankingId(day: number): string[] {
  const periods = [day, day - 1, day + 1].flatMap((localDay) =>
    WINDOWS.flatMap((window) => [getPeriod(window, localDay), getPreviousPeriod(window, localDay)]),
  );
  return [ALL_TIME, ...new Set(periods.map(({ id }) => id))];
}

/** Returns null if the board does not have the chosen window. */
export function chosenRankingId(
  { windows }: Pick<Board, "windows">,
  choice: RankingChoice,
  day: number,
): string | null {
  if (choice.window !== undefined && !windows.includes(choice.window)) return null;
  return chosenPeriod(choice, day)?.id ?? ALL_TIME;
}

/** Returns null for the all-time ranking. */
export function chosenPeriod(
  { window, period }: RankingChoice,
  day: number,
  timeZone?: string,
): Period | null {
  if (window === undefined) return null;
  return (period === "current" ? getPeriod : getPreviousPeriod)(window, day, timeZone);
}
