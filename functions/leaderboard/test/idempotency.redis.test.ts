import { describe, inject, it } from "vitest";
import { createTap } from "../../../local/testing/faults/redis-interceptor.ts";
import { createBoard, deleteBoard, resetBoard } from "../board-lifecycle.ts";
import { WINDOWS } from "../time-windows.ts";
import { createCalls, windowed, withIdempotencyKey } from "./calls.ts";
import { createFixture, definitionOf } from "./fixture.ts";

const tap = createTap(() => createFixture(inject("redis")).inspect());
const fixture = createFixture(inject("redis"), { wrap: tap.wrap });
const { newBoard, submit, standings } = createCalls(fixture);

describe("an idempotency key", () => {
  it("returns the first result again, and nothing counts twice", async ({ expect }) => {
    const board = await newBoard({ mode: "increment" });
    const first = await submit(board, [["ann", 5]], withIdempotencyKey("k"));
    await submit(board, [["bob", 9]]);
    expect(await submit(board, [["ann", 5]], withIdempotencyKey("k"))).toEqual({
      ...first,
      isReplay: true,
    });
    expect(await standings(board)).toEqual(["bob 9", "ann 5"]);
  });

  it("is rejected with a different body, and is scoped to one path", async ({ expect }) => {
    const board = await newBoard({ mode: "increment" });
    await submit(board, [["ann", 5]], withIdempotencyKey("k"));
    for (const other of [[["ann", 6]], [["bob", 5]]] as const) {
      expect(await submit(board, other, withIdempotencyKey("k"))).toEqual({
        kind: "idempotency_mismatch",
      });
    }
    const withMetadata = { ...withIdempotencyKey("k"), metadata: "1" };
    expect((await submit(board, [["ann", 5]], withMetadata)).kind).toBe("idempotency_mismatch");
    expect((await submit(board, [["ann", 5]], withIdempotencyKey("k", "scores/batch"))).kind).toBe(
      "done",
    );
    expect(await standings(board)).toEqual(["ann 10"]);
  });

  it("does not mark the result as a replay when the same request is delivered twice", async ({
    expect,
  }) => {
    const board = await newBoard();
    await submit(board, [["ann", 5]], withIdempotencyKey("k"));
    expect(await tap.again()).toEqual(["result", "done desc 1 n -5 1 1", 0]);
  });
});

describe("an idempotency key of a board that has since been cleared", () => {
  const everyWindow = definitionOf({ mode: "increment", tie: "earliest", windows: [...WINDOWS] });
  const ways = {
    "by a reset": (board: string) => resetBoard(fixture.newIsolate().request(), board),
    "because it was deleted and created again": async (board: string) => {
      await deleteBoard(fixture.newIsolate().request(), board);
      await createBoard(fixture.newIsolate().request(), board, everyWindow);
    },
    "because it was created again in the other order": async (board: string) => {
      await deleteBoard(fixture.newIsolate().request(), board);
      await createBoard(fixture.newIsolate().request(), board, { ...everyWindow, order: "asc" });
    },
  };

  for (const [way, empty] of Object.entries(ways)) {
    it(`is forgotten ${way}: the submit counts exactly once more`, async ({ expect }) => {
      const board = await newBoard(everyWindow);
      await submit(board, [["bob", 9]]);
      await submit(board, [["ann", 5]], withIdempotencyKey("k"));
      await empty(board);
      const answer = {
        kind: "done",
        results: [{ applied: true, previous: null, score: 5, rank: 1, total: 1 }],
      };
      expect(await submit(board, [["ann", 5]], withIdempotencyKey("k"))).toEqual({
        ...answer,
        isReplay: false,
      });
      expect(await submit(board, [["ann", 5]], withIdempotencyKey("k"))).toEqual({
        ...answer,
        isReplay: true,
      });
      for (const window of [undefined, ...WINDOWS]) {
        expect(await standings(board, windowed(window))).toEqual(["ann 5"]);
      }
    });
  }

  it("may be reused with different scores", async ({ expect }) => {
    const board = await newBoard();
    await submit(board, [["ann", 5]], withIdempotencyKey("k"));
    await resetBoard(fixture.request(), board);
    expect((await submit(board, [["bob", 7]], withIdempotencyKey("k"))).kind).toBe("done");
    expect((await submit(board, [["ann", 5]], withIdempotencyKey("k"))).kind).toBe(
      "idempotency_mismatch",
    );
    expect(await standings(board)).toEqual(["bob 7"]);
  });

  it("still protects the original request, whose late copy changes nothing", async ({ expect }) => {
    const board = await newBoard({ mode: "increment" });
    await submit(board, [["ann", 5]], withIdempotencyKey("k"));
    await resetBoard(fixture.request(), board);
    expect(await tap.again(1)).toEqual(["result", "done desc 1 n -5 1 1", 0]);
    await submit(board, [["ann", 5]], withIdempotencyKey("k"));
    expect(await tap.again(2)).toEqual(["result", "done desc 1 n -5 1 1", 1]);
    expect(await standings(board)).toEqual(["ann 5"]);
  });
});

describe("a result stored by version 543c6cd", () => {
  const HOUR_MS = 3_600_000;
  const DAY_MS = 24 * HOUR_MS;

  /** As that version wrote it, without the revision of the board. */
  const storeAnswer = (board: string, agoMs: number) =>
    fixture
      .request()
      .redis.command([
        "SET",
        fixture.keys(board).operation("caller-scores-k"),
        "ann=5 yUTO1FmfmCuGRnZsylNuvF done desc 1 n -5 3 7",
        "PX",
        DAY_MS + 1_900 - agoMs,
      ]);
  const stored = { score: 5, rank: 3, total: 7 };
  const fresh = { score: 5, rank: 1, total: 1 };

  it("is replayed until the board is reset", async ({ expect }) => {
    const board = `old-${crypto.randomUUID()}`;
    const text = `yUTO1FmfmCuGRnZsylNu-7 ${Date.now() - DAY_MS} 1 desc increment member - ordinal`;
    await fixture.inspect().command(["SET", fixture.keys(board).board, text]);
    await storeAnswer(board, HOUR_MS);
    const send = () => submit(board, [["ann", 5]], withIdempotencyKey("k"));
    expect(await send()).toMatchObject({ isReplay: true, results: [stored] });
    expect((await submit(board, [["ann", 6]], withIdempotencyKey("k"))).kind).toBe(
      "idempotency_mismatch",
    );
    await resetBoard(fixture.request(), board);
    expect(await send()).toMatchObject({ isReplay: false, results: [fresh] });
  });

  it("is replayed if a Worker of that version stored it after the reset", async ({ expect }) => {
    const board = await newBoard({ mode: "increment" });
    await resetBoard(fixture.request(), board);
    await storeAnswer(board, 0);
    const replay = await submit(board, [["ann", 5]], withIdempotencyKey("k"));
    expect(replay).toMatchObject({ isReplay: true, results: [stored] });
  });

  it("has the same format as current results, so that version can read them", async ({
    expect,
  }) => {
    const board = await newBoard();
    await submit(board, [["ann", 5]], withIdempotencyKey("k"));
    const key = fixture.keys(board).operation("caller-scores-k");
    const text = String(await fixture.inspect().command(["GET", key]));
    const [, mark, , answer] = /^(\S+) (\S+) (.*)$/.exec(text) ?? [];
    expect([mark, answer]).toEqual(["ann=5", "done desc 1 n -5 1 1"]);
  });
});
