import * as fc from "fast-check";
import { expect, inject, it, vi } from "vitest";
import { clockedRedis } from "../../../local/testing/stores/store-clock.ts";
import { useBareRedis } from "../../../local/testing/stores/use-test-stores.ts";
import {
  type BoardDefinition,
  encodeDefinition,
  MODES,
  ORDERS,
  RANK_MODES,
  TIES,
} from "../board-config.ts";
import { removeMember } from "../members.ts";
import { PERIODS } from "../open-rankings.ts";
import { readRange, readRanks } from "../read-ranking.ts";
import { submitScores } from "../submit-scores.ts";
import { WINDOWS, type Window } from "../time-windows.ts";
import { ALL_TIME, createCalls, windowed } from "./calls.ts";
import { createFixture, definitionOf } from "./fixture.ts";
import { createOracle } from "./oracle.ts";

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
const MEMBERS = ["ann", "bob", "cid"];

const { port: redis } = useBareRedis();

/** Local midnights shortly before a new week and month. Some precede a new year or a daylight saving change. */
const STARTS = [
  { timeZone: undefined, midnight: "2040-12-30T00:00Z" },
  { timeZone: undefined, midnight: "2040-09-30T00:00Z" },
  { timeZone: "Europe/Berlin", midnight: "2041-03-31T00:00+01:00" },
  { timeZone: "America/New_York", midnight: "2043-10-31T00:00-04:00" },
  { timeZone: "Asia/Kathmandu", midnight: "2040-02-28T00:00+05:45" },
  { timeZone: "Pacific/Kiritimati", midnight: "2040-09-30T00:00+14:00" },
];

/** Numbers the periods consecutively, without the product's calendar code. */
function createCalendar(timeZone = "UTC") {
  const dates = new Intl.DateTimeFormat("sv-SE", { timeZone });
  return (window: Window, ms: number): number => {
    const date = new Date(dates.format(ms));
    if (window === "monthly") return 12 * date.getUTCFullYear() + date.getUTCMonth();
    const daysSinceMonday = (date.getTime() - Date.parse("2001-01-01")) / DAY_MS;
    return window === "daily" ? daysSinceMonday : Math.floor(daysSinceMonday / 7);
  };
}

const member = fc.constantFrom(...MEMBERS);
const nearMidnightMs = fc.constantFrom(-1, 0, ...[-60, -2, 2, 60, 720].map((n) => n * MINUTE_MS));
const step = fc.record({
  daysPassed: fc.constantFrom(0, 0, 0, 0, 1, 1, 6),
  nowOffsetMs: nearMidnightMs,
  daysAgo: fc.constantFrom(null, -1, 0, 0, 1, 1, 2, 7, 14, 31, 70),
  atOffsetMs: nearMidnightMs,
  workerAheadMs: fc.constantFrom(0, -3 * MINUTE_MS, 3 * MINUTE_MS),
  isolate: fc.constantFrom("warm", "cold", "cold with a definition"),
  scores: fc.array(fc.record({ member, score: fc.nat(3), metadata: fc.constant(null) }), {
    minLength: 1,
    maxLength: 3,
  }),
  removed: fc.constantFrom("ann", ...Array<null>(9).fill(null)),
});
type Step = typeof step extends fc.Arbitrary<infer Value> ? Value : never;

/** Plays the steps on a board and on its model, and adds the situations that occurred to `reached`. */
async function play(
  definition: BoardDefinition,
  startMs: number,
  steps: readonly Step[],
  reached: Set<string>,
) {
  let [midnightMs, nowMs, aheadMs] = [startMs, startMs - DAY_MS, 0];
  const warm = createFixture(redis, {
    clock: () => nowMs + aheadMs,
    wrap: (port) => clockedRedis(port, () => nowMs),
  });
  const board = await createCalls(warm).newBoard(definition);
  const oracle = createOracle(definition);
  const periodOf = createCalendar(definition.timeZone);

  async function compareRankings() {
    const periods = definition.windows.flatMap((window) =>
      PERIODS.map((period, age) => ({
        choice: windowed(window, period),
        id: `${window} ${periodOf(window, nowMs) - age}`,
      })),
    );
    for (const { choice, id } of [{ choice: ALL_TIME, id: "all" }, ...periods]) {
      const page = await readRange(warm.request(), board, choice, { from: 1, to: 9 });
      expect(page, id).toMatchObject({ entries: oracle.sorted(id) });
      const entries = MEMBERS.map((name) => ({ rank: oracle.rankIn(id, name) }));
      expect(await readRanks(warm.request(), board, choice, MEMBERS), id).toMatchObject({
        entries,
      });
    }
  }

  for (const { daysPassed, daysAgo, isolate, scores, removed, ...offsets } of steps) {
    if (daysPassed > 0) await compareRankings();
    midnightMs += daysPassed * DAY_MS;
    nowMs = Math.max(nowMs, midnightMs + offsets.nowOffsetMs);
    aheadMs = offsets.workerAheadMs;
    const atMs =
      daysAgo === null
        ? undefined
        : Math.min(midnightMs - daysAgo * DAY_MS + offsets.atOffsetMs, nowMs + 5 * MINUTE_MS);
    const ids = definition.windows.map((window) => {
      const [current, earned] = [periodOf(window, nowMs), periodOf(window, atMs ?? nowMs)];
      const age = ["next", "current", "previous"][current - earned + 1] ?? "older";
      reached.add(age).add(`${window}: ${age}`).add(`${isolate}: ${age}`);
      return `${window} ${Math.min(current, earned)}`;
    });
    const context = {
      ...(isolate === "warm" ? warm : warm.newIsolate()).request(),
      definition: isolate === "cold with a definition" ? encodeDefinition(definition) : undefined,
    };
    expect(await submitScores(context, board, scores, null, atMs)).toMatchObject({
      results: scores.map((score) => oracle.submit(["all", ...ids], score)),
    });
    if (removed === null) continue;
    await removeMember(warm.request(), board, removed);
    oracle.remove(removed);
  }
  await compareRankings();
}

it("scores count in the periods in which they were earned, on every kind of board", async () => {
  const reached = new Set<string>();
  const settings = fc.record({
    order: fc.constantFrom(...ORDERS),
    tie: fc.constantFrom(...TIES),
    windows: fc.subarray([...WINDOWS], { minLength: 1 }),
  });
  const steps = fc.array(step, { minLength: 12, maxLength: 12 });
  const kinds = MODES.flatMap((mode) => RANK_MODES.map((rankMode) => ({ mode, rankMode })));
  for (const [index, kind] of kinds.entries()) {
    await fc.assert(
      fc.property(
        settings,
        fc.constantFrom(...STARTS),
        steps,
        (rest, { timeZone, midnight }, played) =>
          play({ ...kind, ...rest, timeZone }, Date.parse(midnight), played, reached),
      ),
      {
        seed: inject("propertySeed") + index,
        numRuns: 3,
        plugins: [fc.unbiased()],
        endOnFailure: true,
      },
    );
  }
  const situations = [...WINDOWS, "warm", "cold", "cold with a definition"].flatMap((where) =>
    [...PERIODS, "older"].map((age) => `${where}: ${age}`),
  );
  expect([...reached]).toEqual(expect.arrayContaining(["next", ...situations]));
}, 120_000);

it("a late score takes one round trip, or two in a cold isolate without a definition", async () => {
  const nowMs = Date.parse("2040-06-06T12:00Z");
  const warm = createFixture(redis, {
    clock: () => nowMs,
    wrap: (port) => clockedRedis(port, () => nowMs),
  });
  const definition = definitionOf({ windows: WINDOWS });
  const { newBoard, submit } = createCalls(warm);
  const board = await newBoard(definition);
  await submit(board, [["ann", 1]]);
  const trips = [];
  for (const cold of [null, { definition: encodeDefinition(definition) }, {}]) {
    const context = { ...(cold ? warm.newIsolate() : warm).request(), ...cold };
    const script = vi.spyOn(context.redis, "script");
    const command = vi.spyOn(context.redis, "command");
    const scores = [{ member: "ann", score: 2, metadata: null }];
    const { kind } = await submitScores(context, board, scores, null, nowMs - 2 * DAY_MS);
    trips.push(`${kind} ${script.mock.calls.length + command.mock.calls.length}`);
  }
  expect(trips).toEqual(["done 1", "done 1", "done 2"]);
});
