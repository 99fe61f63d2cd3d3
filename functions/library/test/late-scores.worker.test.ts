/** @module The `at` option of a leaderboard's `submit` and `submitAll`. */
import { describe, it } from "vitest";
import { newName, TRANSPORTS } from "./transports.ts";

const MINUTE_MS = 60_000;
const THIS_MONTH = { window: "monthly" } as const;
const LAST_MONTH = { window: "monthly", period: "previous" } as const;

describe.for(Object.entries(TRANSPORTS))("%s", ([, transport]) => {
  const kv = transport();
  const newBoard = () => kv.leaderboard(newName(), { mode: "increment", windows: ["monthly"] });

  it("counts a score for the time in a number, a Date or a string", async ({ expect }) => {
    const board = newBoard();
    const { endsAt = 0 } = await board.top(LAST_MONTH);
    const last = new Date(endsAt - 1);
    const withOffset = new Date(endsAt).toISOString().replace("Z", "+02:00");
    for (const at of [endsAt - 0.5, last, withOffset, endsAt, "1999-12-31T00:00:00Z"]) {
      await board.submit("ann", 1, { at });
      await board.submitAll([{ member: "ann", score: 10 }], { at });
    }
    const ranks = await Promise.all(
      [LAST_MONTH, THIS_MONTH, {}].map((of) => board.rank("ann", of)),
    );
    expect(ranks).toMatchObject([33, 11, 55].map((score) => ({ score, total: 1 })));
  });

  it("allows for clock skew, but rejects the future, seconds and invalid times", async ({
    expect,
  }) => {
    const board = newBoard();
    await board.submit("ann", 1, { at: Date.now() + 5 * MINUTE_MS - 1_000 });
    const seconds = Math.floor(Date.now() / 1_000);
    const malformed = [
      seconds,
      new Date(seconds),
      new Date(seconds).toISOString(),
      new Date(Number.NaN),
      "2026-01-01T00:00:00",
      0,
    ];
    for (const at of [Date.now() + 6 * MINUTE_MS, 1e300, ...malformed]) {
      const message = malformed.includes(at) ? /at must be a time/ : /at must be at most 5 minutes/;
      await expect(board.submit("ann", 1, { at })).rejects.toThrow(message);
      await expect(board.submitAll([{ member: "ann", score: 1 }], { at })).rejects.toThrow(message);
    }
    expect(await board.rank("ann", THIS_MONTH)).toMatchObject({ score: 1 });
  });

  it("gives a retry with another time its first result", async ({ expect }) => {
    const board = newBoard();
    const { endsAt = 0 } = await board.top(LAST_MONTH);
    for (const at of [endsAt - 1, endsAt, undefined]) {
      const result = await board.submit("ann", 5, { at, idempotencyKey: "match" });
      expect(result).toMatchObject({ previous: null, score: 5 });
    }
    expect(await board.rank("ann", THIS_MONTH)).toBeNull();
  });
});
