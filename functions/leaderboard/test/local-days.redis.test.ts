import { describe, inject, it } from "vitest";
import { withStoreClock } from "../../../local/testing/stores/store-clock.ts";
import type { BoardDefinition } from "../board-config.ts";
import { resetBoard } from "../board-lifecycle.ts";
import { removeMember, setMetadata } from "../members.ts";
import { readRange } from "../read-ranking.ts";
import { restoreScores } from "../restore-scores.ts";
import { WINDOWS } from "../time-windows.ts";
import { createCalls, windowed } from "./calls.ts";
import { createFixture } from "./fixture.ts";
import { storedKeys } from "./stored-keys.ts";

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

/** A board, and its store's clock. The Worker's clock is left unchanged, because the store corrects it. */
async function boardIn(timeZone: string, definition: Partial<BoardDefinition> = {}) {
  let aheadMs = 0;
  const fixture = createFixture(inject("redis"), {
    wrap: (port) => withStoreClock(port, () => aheadMs),
  });
  const calls = createCalls(fixture);
  const board = await calls.newBoard({ windows: WINDOWS, timeZone, ...definition });
  const at = (ms: number) => {
    aheadMs = Math.round((ms - Date.now()) / 1_000) * 1_000;
  };
  return { ...calls, fixture, board, at };
}

describe("a board with a time zone", () => {
  it.for([
    { timeZone: "Europe/Berlin", midnight: "2040-03-24T23:00Z", hours: 23 },
    { timeZone: "America/New_York", midnight: "2040-11-04T04:00Z", hours: 25 },
    { timeZone: "Asia/Kathmandu", midnight: "2040-06-04T18:15Z", hours: 24 },
  ])(
    "has a day of $hours hours from midnight in $timeZone",
    async ({ timeZone, midnight, hours }, { expect }) => {
      const { fixture, board, at, submit, standings } = await boardIn(timeZone);
      const startMs = Date.parse(midnight);
      const endMs = startMs + hours * HOUR_MS;
      const submitAt = async (ms: number, member: string) => {
        // The Worker is on the other side of midnight.
        fixture.setAhead(
          (member === "early" || member === "first" ? 2 * startMs : 2 * endMs) - ms - Date.now(),
        );
        at(ms);
        await submit(board, [[member, 1]]);
      };
      await submitAt(startMs - 5 * MINUTE_MS, "early");
      await submitAt(startMs + 5 * MINUTE_MS, "first");
      expect(await standings(board, windowed("daily"))).toEqual(["first 1"]);
      await submitAt(endMs - 5 * MINUTE_MS, "last");
      expect(await standings(board, windowed("daily"))).toEqual(["first 1", "last 1"]);
      await submitAt(endMs + 5 * MINUTE_MS, "late");
      expect(await standings(board, windowed("daily"))).toEqual(["late 1"]);
      const period = { window: "daily", endsAtMs: endMs } as const;
      const copied = [{ member: "restored", score: 0, metadata: null }];
      await restoreScores(fixture.request(), board, copied, period);
      const range = { from: 1, to: 9 };
      const before = await readRange(
        fixture.request(),
        board,
        windowed("daily", "previous"),
        range,
      );
      expect(before).toMatchObject({ endsAtMs: endMs, total: 3 });
    },
  );

  it.for([
    // A Monday and the first of a month in Kiritimati, and still Sunday in UTC.
    { timeZone: "Pacific/Kiritimati", now: "2040-09-30T12:00Z", tie: "member" },
    { timeZone: "Pacific/Honolulu", now: "2040-10-01T06:00Z", tie: "member" },
    { timeZone: "Pacific/Honolulu", now: "2040-10-01T06:00Z", tie: "earliest" },
  ] as const)(
    "keeps no data after a removal or reset when its date differs from UTC: $timeZone, $tie",
    async ({ timeZone, now, tie }, { expect }) => {
      const { fixture, board, at, submit } = await boardIn(timeZone, { tie, rankMode: "dense" });
      const rankings = async () =>
        [...(await storedKeys(fixture))].filter(([key]) => /:(?:ranking|scores):/.test(key));
      for (const clear of [removeMember, resetBoard]) {
        for (const ms of [Date.parse(now) - 24 * HOUR_MS, Date.parse(now)]) {
          at(ms);
          fixture.setAhead(ms - Date.now());
          await submit(board, [["ann", 1]]);
        }
        const set = await setMetadata(fixture.request(), board, { member: "ann", metadata: "1" });
        expect(set.kind).toBe("replaced");
        const lasting = (await rankings()).filter(([, ttlMs]) => ttlMs < 0);
        expect(lasting.map(([key]) => key.slice(-4))).toEqual([":all", ":all"]);
        await clear(fixture.request(), board, "ann");
        expect(await rankings()).toEqual([]);
      }
    },
  );
});
