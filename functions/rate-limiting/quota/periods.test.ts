import * as fc from "fast-check";
import { describe, it } from "vitest";
import { isTimeZone } from "../../../shared/kernel/time-zone.ts";
import { cachedPeriods, PERIODS, type Period, periodsAround } from "./periods.ts";

const HOUR_MS = 3_600_000;
/** Since this date, all time zones differ from UTC by multiples of 15 minutes. */
const YEARS = { min: Date.parse("1980-01-01"), max: Date.parse("2037-12-01") };

/**
 * The local date, such as `2026-03-29`. This is an independent check, because the code under test works with offsets.
 */
function wallDate(timeZone: string): (atMs: number) => string {
  const format = new Intl.DateTimeFormat("sv-SE", { timeZone });
  return (atMs) => format.format(atMs);
}

/**
 * The first dates of the previous period, the period that contains this date and the next three, found by counting
 * days.
 */
function firstDates(period: Period, date: string): readonly string[] {
  const day = new Date(date);
  const step = (days: number) => {
    do day.setUTCDate(day.getUTCDate() + days);
    while (
      period === "month" ? day.getUTCDate() !== 1 : period === "week" && day.getUTCDay() !== 1
    );
    return day.toISOString().slice(0, 10);
  };
  day.setUTCDate(day.getUTCDate() + 1);
  step(-1);
  step(-1);
  return [day.toISOString().slice(0, 10), step(1), step(1), step(1), step(1)];
}

/** The first instant at which the local date is this one or later, found in steps of 15 minutes. */
function firstSeen(date: string, dateAt: (atMs: number) => string): number {
  let atMs = Date.parse(date) - 16 * HOUR_MS;
  while (dateAt(atMs) < date) atMs += HOUR_MS / 4;
  return atMs;
}

const utc = (text: string) => Date.parse(`${text}:00Z`);

/** When the period of an instant begins and ends. */
function around(period: Period, timeZone: string, at: string): readonly string[] {
  const { startsMs } = periodsAround({ period, timeZone }, utc(at));
  const next = startsMs.findIndex((ms) => ms > utc(at));
  return startsMs.slice(next - 1, next + 1).map((ms) => new Date(ms).toISOString().slice(0, 16));
}

describe("the periods of a time zone", () => {
  it("begin when the local date changes, in every zone and year", async ({ expect }) => {
    const zones = [...Intl.supportedValuesOf("timeZone"), "UTC"];
    const [zone, period] = [fc.constantFrom(...zones), fc.constantFrom(...PERIODS)];
    await fc.assert(
      fc.property(zone, period, fc.integer(YEARS), (timeZone, period, nowMs) => {
        const dateAt = wallDate(timeZone);
        const expected = firstDates(period, dateAt(nowMs)).map((date) => firstSeen(date, dateAt));
        expect(periodsAround({ period, timeZone }, nowMs).startsMs).toEqual(expected);
      }),
      { numRuns: 500 },
    );
  });

  it("are correct at daylight saving changes, and in zones with odd offsets", ({ expect }) => {
    const day = (timeZone: string, at: string) => around("day", timeZone, at);
    const spring = ["2026-03-28T23:00", "2026-03-29T22:00"];
    expect(day("Europe/Berlin", "2026-03-29T12:00")).toEqual(spring);
    const autumn = ["2026-10-24T22:00", "2026-10-25T23:00"];
    expect(day("Europe/Berlin", "2026-10-25T12:00")).toEqual(autumn);
    const kathmandu = ["2026-06-09T18:15", "2026-06-10T18:15"];
    expect(day("Asia/Kathmandu", "2026-06-10T12:00")).toEqual(kathmandu);
    // There was no midnight: clocks went from 23:59 to 01:00.
    const saoPaulo = ["2018-11-04T03:00", "2018-11-05T02:00"];
    expect(day("America/Sao_Paulo", "2018-11-04T12:00")).toEqual(saoPaulo);
    // Midnight occurred twice: a minute after it, clocks went back to 23:01.
    const stJohns = ["2010-11-07T02:30", "2010-11-08T03:30"];
    expect(day("America/St_Johns", "2010-11-07T02:45")).toEqual(stJohns);
    // December 30 was skipped.
    const apia = ["2011-12-30T10:00", "2011-12-31T10:00"];
    expect(day("Pacific/Apia", "2011-12-30T12:00")).toEqual(apia);
  });

  it("can be weeks, which start on Monday, or months", ({ expect }) => {
    const at = "2027-01-01T12:00";
    expect(around("week", "UTC", at)).toEqual(["2026-12-28T00:00", "2027-01-04T00:00"]);
    const may = ["2026-04-30T15:00", "2026-05-31T15:00"];
    expect(around("month", "Asia/Tokyo", "2026-04-30T15:00")).toEqual(may);
  });

  it("are numbered consecutively", ({ expect }) => {
    for (const period of PERIODS) {
      const at = periodsAround({ period, timeZone: "Asia/Tokyo" }, utc("2026-12-31T12:00"));
      const next = periodsAround({ period, timeZone: "Asia/Tokyo" }, at.startsMs[2] ?? 0);
      expect([next.first, next.startsMs[0]], period).toEqual([at.first + 1, at.startsMs[1]]);
    }
  });

  it("are cached only until the current period ends", ({ expect }) => {
    for (const at of ["2026-12-20T10:00", "2026-12-20T23:59", "2026-12-21T00:00"]) {
      const known = cachedPeriods({ period: "day", timeZone: "UTC" }, utc(at));
      expect(known, at).toEqual(periodsAround({ period: "day", timeZone: "UTC" }, utc(at)));
    }
  });
});

describe("months that start on a named day", () => {
  const DAYS = Array.from({ length: 31 }, (_, i) => i + 1);
  /** From November 2027 to April 2029, with the leap year 2028 in between. */
  const LENGTHS = [30, 31, 31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31, 31, 28, 31, 30];
  const NOVEMBER_2027 = 2027 * 12 + 10;
  const pad = (number: number) => String(number).padStart(2, "0");

  // The cache has a TTL of one day, so each midnight computes its periods again. The weekly run checks them all.
  const DAY_STEP = Number(process.env["DAY_STEP"] ?? 13);
  // Santiago and Havana change their clocks at midnight, and Lord Howe by half an hour.
  const ZONES = [
    "Europe/Berlin",
    "America/New_York",
    "America/Santiago",
    "America/Havana",
    "Australia/Lord_Howe",
  ];

  it.for(ZONES)("match the calendar for every day of a leap year in %s", (timeZone, { expect }) => {
    const dateAt = wallDate(timeZone);
    const midnights = LENGTHS.map((length, i) => {
      const month = `${Math.floor((NOVEMBER_2027 + i) / 12)}-${pad(((NOVEMBER_2027 + i) % 12) + 1)}`;
      return DAYS.slice(0, length).map((day) => firstSeen(`${month}-${pad(day)}`, dateAt));
    });
    for (const resetDay of DAYS) {
      const starts = midnights.map((days) => days[resetDay - 1] ?? days.at(-1) ?? 0);
      const calendar = { period: "month", timeZone, resetDay } as const;
      // Each period from December 2027 to January 2029, at its first and last millisecond and at some of its midnights.
      for (let i = 1; i <= 14; i += 1) {
        const [fromMs = 0, untilMs = 0] = starts.slice(i);
        const expected = { first: NOVEMBER_2027 + i - 1, startsMs: starts.slice(i - 1, i + 4) };
        const inside = midnights
          .flat()
          .filter((ms) => fromMs <= ms && ms < untilMs)
          .filter((_, day) => day % DAY_STEP === 0);
        expect(periodsAround(calendar, untilMs - 1), `${resetDay}`).toEqual(expected);
        // Another customer's day must not be served from the cache.
        cachedPeriods({ ...calendar, resetDay: 32 - resetDay }, fromMs);
        expect(inside.map((ms) => cachedPeriods(calendar, ms))).toEqual(inside.map(() => expected));
      }
    }
  });
});

describe("a time zone", () => {
  it("is a name of the IANA database", ({ expect }) => {
    for (const name of ["UTC", "Europe/Berlin", "Etc/GMT+5"]) expect(isTimeZone(name)).toBe(true);
    for (const name of ["", "Mars/Base", "Europe/Berlin ", "GMT+1"]) {
      expect(isTimeZone(name), name).toBe(false);
    }
  });
});
