/**
 * @module
 * The periods that a window covers.
 *
 * Invariants:
 *
 * 1. Every window begins and ends at midnight of the board's time zone, by default UTC. Two clocks that agree on the
 *    day therefore agree on the period of every window.
 * 2. The periods of a window cover all days, each exactly once.
 * 3. No two periods share an id, even across windows.
 */
import { boundedCache } from "../../shared/kernel/bounded-cache.ts";
import { createOffsetLookup, startOfDay } from "../../shared/kernel/time-zone.ts";

export const WINDOWS = ["daily", "weekly", "monthly"] as const;

export type Window = (typeof WINDOWS)[number];

export interface Period {
  /** `2026-10-23`, `2026-W43` (ISO 8601 week) or `2026-10`. */
  readonly id: string;
  /** When the next period begins. */
  readonly endsAtMs: number;
  /** When the next period ends. Until then, this period can be read as `previous`. */
  readonly expiresAtMs: number;
}

const DAY_MS = 86_400_000;

/** Returns the date in a time zone, as days since 1970. It differs from the UTC date by at most one day. */
export function toDay(nowMs: number, timeZone?: string): number {
  const day = Math.floor(nowMs / DAY_MS);
  return [day + 1, day].find((candidate) => dayStartMs(candidate, timeZone) <= nowMs) ?? day - 1;
}

/**
 * Formats a day as `<first millisecond> <first millisecond of the next day>`. Scripts check that the store's clock is
 * within this span.
 */
export function formatDaySpan(day: number, timeZone?: string): string {
  return `${dayStartMs(day, timeZone)} ${dayStartMs(day + 1, timeZone)}`;
}

/** Cache of day starts. Computing one for a time zone takes longer than the rest of a request. */
const dayStarts = boundedCache<number>({ entriesMax: 5_000, ttlMs: DAY_MS });

function dayStartMs(day: number, timeZone: string | undefined): number {
  if (timeZone === undefined) return day * DAY_MS;
  const name = `${day} ${timeZone}`;
  const startMs = dayStarts.get(name, 0) ?? startOfDay(day * DAY_MS, createOffsetLookup(timeZone));
  dayStarts.set(name, startMs, 0);
  return startMs;
}

export function getPeriod(window: Window, day: number, timeZone?: string): Period {
  const [first, next] = periodBounds(window, day);
  const [, afterNext] = periodBounds(window, next);
  return {
    id: formatPeriodId(window, first),
    endsAtMs: dayStartMs(next, timeZone),
    expiresAtMs: dayStartMs(afterNext, timeZone),
  };
}

/** Returns the period before the one that contains `day`. */
export function getPreviousPeriod(window: Window, day: number, timeZone?: string): Period {
  const [first] = periodBounds(window, day);
  return getPeriod(window, first - 1, timeZone);
}

/**
 * Returns whichever of the current and the previous period contains a time, or null if it is older. A future time
 * belongs to the current period.
 */
export function findRecentPeriod(
  window: Window,
  { day, atMs }: { readonly day: number; readonly atMs: number },
  timeZone?: string,
): Period | null {
  const [current] = periodBounds(window, day);
  const [previous] = periodBounds(window, current - 1);
  const first = [current, previous].find((start) => dayStartMs(start, timeZone) <= atMs);
  return first === undefined ? null : getPeriod(window, first, timeZone);
}

/** Returns the first day of the period that contains `day`, and the first day of the next period. */
function periodBounds(window: Window, day: number): readonly [first: number, next: number] {
  switch (window) {
    case "daily":
      return [day, day + 1];
    case "weekly": {
      const monday = day - getWeekday(day);
      return [monday, monday + 7];
    }
    case "monthly": {
      const date = new Date(day * DAY_MS);
      const [year, month] = [date.getUTCFullYear(), date.getUTCMonth()];
      return [toDay(Date.UTC(year, month)), toDay(Date.UTC(year, month + 1))];
    }
  }
}

/** 0 is Monday. Day 0 (January 1, 1970) was a Thursday. */
function getWeekday(day: number): number {
  return (((day + 3) % 7) + 7) % 7;
}

function formatPeriodId(window: Window, first: number): string {
  const date = new Date(first * DAY_MS).toISOString();
  switch (window) {
    case "daily":
      return date.slice(0, 10);
    case "weekly":
      return formatWeekId(first);
    case "monthly":
      return date.slice(0, 7);
  }
}

/** In ISO 8601, a week belongs to the year that contains its Thursday. */
function formatWeekId(monday: number): string {
  const thursday = monday + 3;
  const year = new Date(thursday * DAY_MS).getUTCFullYear();
  const week = 1 + Math.floor((thursday - toDay(Date.UTC(year, 0))) / 7);
  return `${year}-W${String(week).padStart(2, "0")}`;
}
