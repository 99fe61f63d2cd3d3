import { describe, inject, it } from "vitest";
import { createTap } from "../../../local/testing/faults/redis-interceptor.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import { createBoard, deleteBoard } from "../board-lifecycle.ts";
import { readBoard, withBoard } from "../context.ts";
import { readAround, readRange, readRank, readRanks } from "../read-ranking.ts";
import { ALL_TIME, createCalls } from "./calls.ts";
import { createFixture, definitionOf } from "./fixture.ts";

const tap = createTap(() => createFixture(inject("redis")).inspect());
const fixture = createFixture(inject("redis"), { wrap: tap.wrap });
const { newBoard, submit, standings } = createCalls(fixture);

describe("a cached board", () => {
  it("costs one more round trip when it is outdated, and never gives a wrong result", async ({
    expect,
  }) => {
    const board = await newBoard({ order: "desc", mode: "set", tie: "member" });
    await submit(board, [["ann", 5]]);
    const other = fixture.newIsolate();
    await deleteBoard(other.request(), board);
    const definition = definitionOf({ order: "asc", mode: "increment", tie: "earliest" });
    await createBoard(other.request(), board, definition);
    const before = tap.sent;
    await submit(board, [
      ["ann", 5],
      ["bob", 1],
      ["ann", 5],
    ]);
    expect(tap.sent - before).toBe(2);
    expect(await standings(board)).toEqual(["bob 1", "ann 10"]);
  });

  it("is corrected by every kind of read, even if the board no longer exists", async ({
    expect,
  }) => {
    const around = { member: "ann", radius: 0 };
    const reads = {
      range: (board: string) => readRange(fixture.request(), board, ALL_TIME, { from: 1, to: 9 }),
      around: (board: string) => readAround(fixture.request(), board, ALL_TIME, around),
      rank: (board: string) => readRank(fixture.request(), board, ALL_TIME, "ann"),
      ranks: (board: string) => readRanks(fixture.request(), board, ALL_TIME, ["ann"]),
    };
    for (const [name, read] of Object.entries(reads)) {
      for (const tie of ["member", "earliest"] as const) {
        const board = await newBoard({ order: "desc", tie });
        await submit(board, [["ann", 5]]);
        const other = fixture.newIsolate();
        await deleteBoard(other.request(), board);
        await createBoard(other.request(), board, definitionOf({ order: "asc", tie }));
        await createCalls(other).submit(board, [["ann", 7]]);
        expect(JSON.stringify(await read(board)), `${name} ${tie}`).toContain('"score":7');
        await deleteBoard(other.request(), board);
        expect(await read(board), `${name} ${tie}`).toEqual({ kind: "no_such_board" });
      }
    }
  });

  it("does not hide that the board was deleted", async ({ expect }) => {
    const board = await newBoard();
    await deleteBoard(fixture.newIsolate().request(), board);
    expect(await submit(board, [["ann", 5]])).toEqual({ kind: "no_such_board" });
    expect(await submit("never-made", [["ann", 5]])).toEqual({ kind: "no_such_board" });
  });

  it("is corrected three times at most, whether the board or the day is wrong", async ({
    expect,
  }) => {
    const board = await newBoard();
    const other = (await readBoard(fixture.request(), board, {}))?.text ?? "";
    let asked = 0;
    const reply = withBoard(fixture.request(), board, {}, async (_, day) => {
      asked += 1;
      if (asked % 2 === 0) return { kind: "stale", text: other };
      return { kind: "other_day", storeNowMs: (day + 1) * 86_400_000 };
    });
    await expect(reply).rejects.toMatchObject({ fault: "refused", outcome: "not_applied" });
    expect(asked).toBe(4);
  });

  it("leads to an unknown outcome when the board is deleted between two attempts", async ({
    expect,
  }) => {
    const board = await newBoard();
    tap.beforeNext(async () => {
      tap.beforeNext(() => deleteBoard(fixture.newIsolate().request(), board));
      throw new UpstreamError({ dependency: "redis", fault: "timeout", outcome: "unknown" });
    });
    expect(await submit(board, [["ann", 5]])).toEqual({ kind: "ambiguous" });
  });
});
