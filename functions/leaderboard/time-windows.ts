/**
 * @module
 * The periods that a window covers.
 *
 * Invariants:
 *
 * 1. Every window begins and ends at midnight of the board's time zone, by default UTC. So two clocks that agree on the
 *    day agree on the period of every window.
 * 2. The periods of a window cover all days, each exactly once.
 * 3. No two periods share an id, whatever their windows.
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
  /** When the next period ends. Until then this one can be read as the previous one. */
  readonly expiresAtMs: number;
}

const DAY_MS = 86_400_000;

/** The date in a time zone, as days since 1970. It is at most one day from that of UTC. */
export function dayOf(nowMs: number, timeZone?: string): number {
  const day = Math.floor(nowMs / DAY_MS);
  return [day + 1, day].find((one) => startMsOf(one, timeZone) <= nowMs) ?? day - 1;
}

/** `<first millisecond> <first millisecond of the next day>`: scripts check that the store's clock is in it. */
export function spanOf(day: number, timeZone?: string): string {
  return `${startMsOf(day, timeZone)} ${startMsOf(day + 1, timeZone)}`;
}

/** To find one takes longer than all else that a request does. */
const starts = boundedCache<number>({ entriesMax: 5_000, ttlMs: DAY_MS });

function startMsOf(day: number, timeZone: string | undefined): number {
  if (timeZone === undefined) return day * DAY_MS;
  const name = `${day} ${timeZone}`;
  const startMs = starts.get(name, 0) ?? startOfDay(day * DAY_MS, createOffsetLookup(timeZone));
  starts.set(name, startMs, 0);
  return startMs;
}

export function periodOf(window: Window, day: number, timeZone?: string): Period {
  const [first, next] = daysOf(window, day);
  const [, afterNext] = daysOf(window, next);
  return {
    id: idOf(window, first),
    endsAtMs: startMsOf(next, timeZone),
    expiresAtMs: startMsOf(afterNext, timeZone),
  };
}

/** The period before the one that holds `day`. */
export function previousPeriodOf(window: Window, day: number, timeZone?: string): Period {
  const [first] = daysOf(window, day);
  return periodOf(window, first - 1, timeZone);
}

/** First day of the period that holds `day`, and first day of the one after it. */
function daysOf(window: Window, day: number): readonly [first: number, next: number] {
  switch (window) {
    case "daily":
      return [day, day + 1];
    case "weekly": {
      const monday = day - weekdayOf(day);
      return [monday, monday + 7];
    }
    case "monthly": {
      const date = new Date(day * DAY_MS);
      const [year, month] = [date.getUTCFullYear(), date.getUTCMonth()];
      return [dayOf(Date.UTC(year, month)), dayOf(Date.UTC(year, month + 1))];
    }
  }
}

/** 0 is Monday. Day 0, the first of 1970, was a Thursday. */
function weekdayOf(day: number): number {
  return (((day + 3) % 7) + 7) % 7;
}

function idOf(window: Window, first: number): string {
  const date = new Date(first * DAY_MS).toISOString();
  switch (window) {
    case "daily":
      return date.slice(0, 10);
    case "weekly":
      return weekIdOf(first);
    case "monthly":
      return date.slice(0, 7);
  }
}

/** ISO 8601: a week belongs to the year that holds its Thursday. */
function weekIdOf(monday: number): string {
  const thursday = monday + 3;
  const year = new Date(thursday * DAY_MS).getUTCFullYear();
  const week = 1 + Math.floor((thursday - dayOf(Date.UTC(year, 0))) / 7);
  return `${year}-W${String(week).padStart(2, "0")}`;
}
