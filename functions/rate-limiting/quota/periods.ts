/**
 * @module
 * Computes when the days, weeks and months of a time zone start.
 *
 * Periods are numbered consecutively, so the store can order two periods even when Workers have different rules for a
 * time zone. A monthly period has the number of the month in which it starts, whatever its day.
 */
import { boundedCache } from "../../../shared/kernel/bounded-cache.ts";
import { createOffsetLookup, startOfDay } from "../../../shared/kernel/time-zone.ts";

const DAY_MS = 24 * 60 * 60 * 1_000;

export const PERIODS = ["day", "week", "month"] as const;

/** @useDeclaredType */
export type Period = (typeof PERIODS)[number];

export interface Periods {
  /** The number of the first period. */
  readonly first: number;
  /** The start of each period. A period ends when the next one starts. */
  readonly startsMs: readonly number[];
}

/**
 * The number of period boundaries to compute: the starts of the previous period, the current one and the next two, and
 * the end of the last.
 */
const BOUNDARY_COUNT = 5;

export interface Calendar {
  readonly period: Period;
  readonly timeZone: string;
  /** The day on which a month's period starts. Default: 1. */
  readonly resetDay?: number | undefined;
}

/**
 * Converts a day to the number of its period (`of`), and a period's number to its first day. Days are counted from
 * 1970-01-01, a Thursday. Weeks begin on Monday.
 */
const PERIOD_NUMBERING: Readonly<
  Record<Period, Record<"of" | "firstDay", (value: number, resetDay: number) => number>>
> = {
  day: { of: (day) => day, firstDay: (number) => number },
  week: { of: (day) => Math.floor((day + 3) / 7), firstDay: (number) => 7 * number - 3 },
  month: {
    of(day, resetDay) {
      const date = new Date(day * DAY_MS);
      const month = 12 * date.getUTCFullYear() + date.getUTCMonth();
      return day < dayOfMonth(month, resetDay) ? month - 1 : month;
    },
    firstDay: dayOfMonth,
  },
};

/** Returns that day of the numbered month, or its last day if the month is shorter. */
function dayOfMonth(number: number, day: number): number {
  const [year, month] = [Math.floor(number / 12), number % 12];
  return Math.min(Date.UTC(year, month, day), Date.UTC(year, month + 1, 0)) / DAY_MS;
}

/**
 * Computing the periods takes half a millisecond. They do not depend on the caller, so all requests of an isolate share
 * this cache.
 */
const cache = boundedCache<Periods>({ entriesMax: 1_000, ttlMs: DAY_MS });

/** Returns the periods around an instant. They are cached until the current period ends. */
export function cachedPeriods(calendar: Calendar, nowMs: number): Periods {
  const name = `${calendar.period} ${calendar.timeZone} ${calendar.resetDay}`;
  const cached = cache.get(name, nowMs);
  const [, fromMs = 0, untilMs = 0] = cached?.startsMs ?? [];
  if (cached !== undefined && fromMs <= nowMs && nowMs < untilMs) return cached;
  const periods = periodsAround(calendar, nowMs);
  cache.set(name, periods, nowMs);
  return periods;
}

/**
 * Computes the periods around an instant.
 *
 * @throws RangeError if the time zone does not exist
 */
export function periodsAround(
  { period, timeZone, resetDay = 1 }: Calendar,
  nowMs: number,
): Periods {
  const offsetAt = createOffsetLookup(timeZone);
  const numbering = PERIOD_NUMBERING[period];
  const first = numbering.of(Math.floor((nowMs + offsetAt(nowMs)) / DAY_MS), resetDay) - 1;
  const startsMs = Array.from({ length: BOUNDARY_COUNT }, (_, i) =>
    startOfDay(numbering.firstDay(first + i, resetDay) * DAY_MS, offsetAt),
  );
  return { first, startsMs };
}
