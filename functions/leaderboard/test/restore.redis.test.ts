import { describe, type ExpectStatic, inject, it } from "vitest";
import { withStoreClock } from "../../../local/testing/stores/store-clock.ts";
import { seededRandom } from "../../../shared/kernel/seeded-random.ts";
import { type BoardDefinition, MODES, ORDERS, TIES } from "../board-config.ts";
import { removeMember } from "../members.ts";
import { PERIODS, type RankingChoice } from "../open-rankings.ts";
import { readTop } from "../read-ranking.ts";
import { restoreScores } from "../restore-scores.ts";
import { WINDOWS } from "../time-windows.ts";
import { ALL_TIME, createCalls, windowed } from "./calls.ts";
import { createFixture } from "./fixture.ts";
import { storedKeys } from "./stored-keys.ts";

const DAY_MS = 86_400_000;
/**
 * Noon of a day in the middle of a week and a month, so that the previous day is in the same week and month. It must lie
 * in the future, because keys expire by the machine's clock.
 */
const WEDNESDAY_MS = Date.UTC(2100, 0, 13, 12);

let aheadMs = 0;
const fixture = createFixture(inject("redis"), {
  wrap: (port) => withStoreClock(port, () => aheadMs),
});
const { newBoard, submit, standings } = createCalls(fixture);

const setTime = (ms: number) => {
  aheadMs = Math.round((ms - Date.now()) / 1_000) * 1_000;
  fixture.setAhead(aheadMs);
};

const CHOICES = [
  ALL_TIME,
  ...WINDOWS.flatMap((window) => PERIODS.map((period) => windowed(window, period))),
];

async function read(board: string, choice: RankingChoice) {
  const page = await readTop(fixture.request(), board, choice, { limit: 100, cursor: null });
  if (page.kind !== "page") throw new Error(page.kind);
  return page;
}

/** Copies each ranking in the order in which its entries were reached. */
async function copy(expect: ExpectStatic, from: string, to: string, tie: string) {
  for (const choice of CHOICES) {
    const { entries, endsAtMs } = await read(from, choice);
    if (entries.length === 0) continue;
    const reached = tie === "latest" ? entries.toReversed() : entries;
    const period =
      choice.window && endsAtMs !== undefined ? { window: choice.window, endsAtMs } : null;
    const restored = await restoreScores(fixture.request(), to, reached, period);
    expect(restored.kind).toBe("done");
  }
}

describe("a restored board", () => {
  it("is equal in every window, and stays so with the next scores", async ({ expect }) => {
    const random = seededRandom(7);
    for (const order of ORDERS) {
      for (const mode of MODES) {
        for (const tie of TIES) {
          const definition: Partial<BoardDefinition> = { order, mode, tie, windows: [...WINDOWS] };
          const board = await newBoard(definition);
          const restored = await newBoard(definition);
          const play = async (boards: readonly string[], scores: number) => {
            const played = Array.from({ length: scores }, () => [
              `m${Math.floor(random() * 12)}`,
              Math.floor(random() * 4),
            ]) as [string, number][];
            for (const one of boards) await submit(one, played, { metadata: `"${scores}"` });
          };
          setTime(WEDNESDAY_MS - DAY_MS);
          await play([board], 20);
          setTime(WEDNESDAY_MS);
          await play([board], 10);
          await copy(expect, board, restored, tie);
          // Restoring again changes nothing.
          await copy(expect, board, restored, tie);
          const compare = async () => {
            for (const choice of CHOICES) {
              const { entries } = await read(restored, choice);
              expect(entries, `${mode} ${tie} ${choice.window}`).toEqual(
                (await read(board, choice)).entries,
              );
            }
          };
          await compare();
          await play([board, restored], 15);
          for (const one of [board, restored]) await removeMember(fixture.request(), one, "m3");
          await compare();
          expect((await read(restored, windowed("daily"))).entries.length).toBeGreaterThan(5);
        }
      }
    }
  });

  it("rejects an expired period, regardless of the Worker's clock", async ({ expect }) => {
    const board = await newBoard({ windows: ["daily"] });
    const entry = [{ member: "ann", score: 1, metadata: null }];
    const restore = async (endsAtMs: number, window: "daily" | "weekly" = "daily") =>
      (await restoreScores(fixture.request(), board, entry, { window, endsAtMs })).kind;
    setTime(WEDNESDAY_MS);
    const midnight = Date.UTC(2100, 0, 14);
    expect(await restore(midnight + 1)).toBe("no_such_period");
    expect(await restore(midnight + DAY_MS)).toBe("no_such_period");
    expect(await restore(midnight - 2 * DAY_MS)).toBe("no_such_period");
    expect(await restore(midnight, "weekly")).toBe("no_such_window");
    // The Worker's clock is two days ahead.
    fixture.setAhead(aheadMs + 2 * DAY_MS);
    expect(await restore(midnight)).toBe("done");
    expect(await restore(midnight + 2 * DAY_MS)).toBe("no_such_period");
    setTime(WEDNESDAY_MS);
    expect(await standings(board, windowed("daily"))).toEqual(["ann 1"]);
    expect(await standings(board)).toEqual([]);
    const [ttlMs] = [...(await storedKeys(fixture))].flatMap(([key, ttl]) =>
      key.includes(`${board}:ranking:`) ? [ttl] : [],
    );
    expect(ttlMs).toBeGreaterThan(0);
  });
});
