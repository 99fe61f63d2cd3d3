import { describe, inject, it } from "vitest";
import { ignoreStalls } from "../../../local/testing/faults/ignore-stalls.ts";
import { createTap } from "../../../local/testing/faults/redis-interceptor.ts";
import { clockedRedis } from "../../../local/testing/stores/store-clock.ts";
import { TIES } from "../board-config.ts";
import { createBoard, deleteBoard, resetBoard } from "../board-lifecycle.ts";
import { readAround, readRanks, readTop } from "../read-ranking.ts";
import { SCORE_MAX } from "../score-encoding.ts";
import { ALL_TIME, createCalls, windowed } from "./calls.ts";
import { createFixture, definitionOf } from "./fixture.ts";

const tap = createTap(() => createFixture(inject("redis")).inspect());
const fixture = createFixture(inject("redis"), { wrap: tap.wrap });
const { newBoard, submit, standings } = createCalls(fixture);

describe("a submit", () => {
  it("returns the previous score, the new score and the rank", async ({ expect }) => {
    const board = await newBoard();
    await submit(board, [["ann", 5]]);
    await submit(board, [["bob", 9]]);
    expect(await submit(board, [["ann", 7]])).toEqual({
      kind: "done",
      results: [{ applied: true, previous: 5, score: 7, rank: 2, total: 2 }],
      isReplay: false,
    });
  });

  it("keeps the better score with mode best, in both orders", async ({ expect }) => {
    for (const [order, better, worse] of [
      ["desc", 9, 4],
      ["asc", 4, 9],
    ] as const) {
      const board = await newBoard({ order, mode: "best" });
      await submit(board, [["ann", 5]]);
      const refused = await submit(board, [["ann", worse]]);
      expect(refused).toMatchObject({ results: [{ applied: false, previous: 5, score: 5 }] });
      expect(await submit(board, [["ann", 5]])).toMatchObject({ results: [{ applied: false }] });
      const taken = await submit(board, [["ann", better]]);
      expect(taken).toMatchObject({ results: [{ applied: true, previous: 5, score: better }] });
    }
  });

  it("returns batch results as if the scores had been submitted one after another", async ({
    expect,
  }) => {
    const board = await newBoard({ mode: "increment" });
    const batch = await submit(board, [
      ["ann", 2],
      ["bob", 3],
      ["ann", 4],
    ]);
    expect(batch).toMatchObject({
      results: [
        { previous: null, score: 2, rank: 1, total: 1 },
        { previous: null, score: 3, rank: 1, total: 2 },
        { previous: 2, score: 6, rank: 1, total: 2 },
      ],
    });
  });

  it("keeps the place of a score that is sent again unchanged", async ({ expect }) => {
    for (const tie of ["earliest", "latest"] as const) {
      const board = await newBoard({ tie });
      await submit(board, [
        ["ann", 5],
        ["bob", 5],
        ["ann", 5],
      ]);
      const order = tie === "earliest" ? ["ann 5", "bob 5"] : ["bob 5", "ann 5"];
      expect(await standings(board)).toEqual(order);
    }
  });

  it("gives a new place to a score that is reached again", async ({ expect }) => {
    const board = await newBoard({ tie: "earliest" });
    await submit(board, [["ann", 5]]);
    await submit(board, [["bob", 5]]);
    await submit(board, [["ann", 6]]);
    await submit(board, [["ann", 5]]);
    expect(await standings(board)).toEqual(["bob 5", "ann 5"]);
  });

  it("orders equal scores by the bytes of the member, in both orders", async ({ expect }) => {
    for (const order of ["desc", "asc"] as const) {
      const board = await newBoard({ order, tie: "member" });
      await submit(
        board,
        ["b", "a", "B", "_", "1", "~"].map((member) => [member, 1]),
      );
      expect(await standings(board)).toEqual(["1 1", "B 1", "_ 1", "a 1", "b 1", "~ 1"]);
    }
  });

  it("does not confuse a member with one whose name looks like a stored entry", async ({
    expect,
  }) => {
    const board = await newBoard({ tie: "earliest" });
    await submit(board, [["bob", 5]]);
    const impostor = "0000000000000001:bob";
    const choice = { member: impostor, radius: 0 };
    expect(await readAround(fixture.request(), board, ALL_TIME, choice)).toEqual({
      kind: "no_such_member",
    });
    expect(await readRanks(fixture.request(), board, ALL_TIME, [impostor])).toMatchObject({
      entries: [{ rank: null, score: null }],
    });
    await submit(board, [[impostor, 5]]);
    expect(await standings(board)).toEqual(["bob 5", `${impostor} 5`]);
  });
});

describe("the range of scores", () => {
  it("ends where doubles can no longer represent every integer", async ({ expect }) => {
    for (const order of ["desc", "asc"] as const) {
      const board = await newBoard({ order, tie: "earliest" });
      const ends: [string, number][] = [
        ["a", SCORE_MAX],
        ["b", SCORE_MAX - 1],
        ["c", 1 - SCORE_MAX],
        ["d", -SCORE_MAX],
      ];
      await submit(board, ends);
      const best = order === "desc" ? ends : ends.toReversed();
      expect(await standings(board)).toEqual(best.map(([member, score]) => `${member} ${score}`));
    }
  });

  it("cannot be exceeded by an increment, which rejects the whole batch", async ({ expect }) => {
    const board = await newBoard({ mode: "increment", windows: ["daily"], tie: "latest" });
    await submit(board, [["ann", SCORE_MAX - 1]]);
    expect(await submit(board, [["ann", 1]])).toMatchObject({ results: [{ score: SCORE_MAX }] });
    const beyond = await submit(board, [
      ["bob", 1],
      ["ann", -5],
      ["ann", 6],
    ]);
    expect(beyond).toEqual({ kind: "score_range", index: 2, isReplay: false });
    expect(await standings(board)).toEqual([`ann ${SCORE_MAX}`]);
    expect(await standings(board, windowed("daily"))).toEqual([`ann ${SCORE_MAX}`]);
  });

  it("has no negative zero", async ({ expect }) => {
    const board = await newBoard({ mode: "increment" });
    await submit(board, [["ann", -0]]);
    const back = await submit(board, [
      ["ann", 5],
      ["ann", -5],
    ]);
    expect(back).toMatchObject({ results: [{ previous: 0 }, { previous: 5, score: 0 }] });
    const [result] = back.kind === "done" ? back.results : [];
    expect(Object.is(result?.previous, 0)).toBe(true);
  });
});

describe("metadata", () => {
  const metadataOf = async (board: string, choice = ALL_TIME) => {
    const page = await readTop(fixture.request(), board, choice, { limit: 1, cursor: null });
    return page.kind === "page" ? page.entries[0]?.metadata : undefined;
  };

  it("is returned with the entry, and stays when a submit has none", async ({ expect }) => {
    const board = await newBoard({ tie: "earliest" });
    await submit(board, [["ann", 5]], { metadata: '{"a":"é"}' });
    await submit(board, [["ann", 6]]);
    expect(await metadataOf(board)).toBe('{"a":"é"}');
  });

  it("is replaced unless the member already has a score that is as good", async ({ expect }) => {
    for (const [order, worse, better] of [
      ["desc", 4, 6],
      ["asc", 6, 4],
    ] as const) {
      const board = await newBoard({ order, mode: "best", windows: ["daily"] });
      await submit(board, [["ann", 5]], { metadata: "1" });
      await submit(board, [["ann", worse]], { metadata: "2" });
      expect(await metadataOf(board)).toBe("1");
      const equal = await submit(board, [["ann", 5]], { metadata: "3" });
      expect(equal).toMatchObject({ results: [{ applied: false, previous: 5, score: 5 }] });
      expect(await metadataOf(board)).toBe("1");
      expect(await metadataOf(board, windowed("daily"))).toBe("1");
      await submit(board, [["ann", better]], { metadata: "4" });
      expect(await metadataOf(board)).toBe("4");
    }
  });

  it("is always replaced in modes where the last score counts, even by an unchanged score", async ({
    expect,
  }) => {
    for (const tie of TIES) {
      for (const [mode, scores] of [
        ["set", [5, 5, 9, 1]],
        ["increment", [5, 0, -3, 2]],
      ] as const) {
        const board = await newBoard({ mode, tie });
        for (const score of scores) {
          await submit(board, [["ann", score]], { metadata: String(score) });
          expect(await metadataOf(board), `${mode} ${tie}`).toBe(String(score));
        }
      }
    }
  });

  it("is not restored by a late copy of an old submit", async ({ expect }) => {
    const board = await newBoard({ mode: "set" });
    await submit(board, [["ann", 5]], { metadata: '"Speedy"' });
    await submit(board, [["ann", 5]], { metadata: '"Turbo"' });
    await tap.again(1);
    expect(await metadataOf(board)).toBe('"Turbo"');
  });
});

describe("a submit that arrives late or twice", () => {
  it("changes nothing when a newer one has been applied", async ({ expect }) => {
    for (const tie of ["member", "earliest"] as const) {
      const board = await newBoard({ tie });
      await submit(board, [["ann", 5]]);
      await submit(board, [["ann", 7]]);
      expect(await tap.again(1)).toEqual(["result", "done desc 1 n -5 1 1", 0]);
      expect(await standings(board)).toEqual(["ann 7"]);
    }
  });

  it("changes nothing once it has expired by the store's clock", async ({ expect }) => {
    ignoreStalls();
    const board = await newBoard();
    fixture.setAhead(-60_000);
    await tap.holding(() => submit(board, [["ann", 5]], { deadlineMs: 150 }));
    fixture.setAhead(0);
    expect(await tap.again()).toEqual(["expired", expect.any(Number)]);
    expect(await standings(board)).toEqual([]);
  });

  it("is sent again with a new expiry when the clock of the Worker is behind", async ({
    expect,
  }) => {
    // Just after midnight, the Worker would also have the wrong day, which takes one more script.
    const noonMs = Date.UTC(2100, 0, 1, 12);
    const atNoon = createFixture(inject("redis"), {
      clock: () => noonMs,
      wrap: (port) => tap.wrap(clockedRedis(port, () => noonMs)),
    });
    const calls = createCalls(atNoon);
    const board = await calls.newBoard();
    const before = tap.sent;
    atNoon.setAhead(-60_000);
    expect((await calls.submit(board, [["ann", 5]])).kind).toBe("done");
    expect(tap.sent - before).toBe(2);
  });

  it("stays rejected, even if the reason no longer applies", async ({ expect }) => {
    const board = await newBoard({ mode: "increment" });
    await submit(board, [["ann", SCORE_MAX]]);
    await submit(board, [["ann", 1]]);
    await submit(board, [["ann", -10]]);
    expect(await tap.again(1)).toEqual(["result", "score_range 0", 0]);
    expect(await standings(board)).toEqual([`ann ${SCORE_MAX - 10}`]);
  });

  it("does not take effect after a reset", async ({ expect }) => {
    ignoreStalls();
    const board = await newBoard();
    await tap.holding(() => submit(board, [["ann", 5]], { deadlineMs: 150 }));
    const late = tap.sent;
    await resetBoard(fixture.request(), board);
    expect(await tap.again(tap.sent - late)).toEqual(["stale", expect.any(String)]);
    expect(await standings(board)).toEqual([]);
  });

  it("does not take effect on a newer board of the same name", async ({ expect }) => {
    ignoreStalls();
    const board = await newBoard();
    await tap.holding(() => submit(board, [["ann", 5]], { deadlineMs: 150 }));
    const late = tap.sent;
    await deleteBoard(fixture.request(), board);
    expect(await tap.again(tap.sent - late)).toEqual(["stale", null]);
    await createBoard(fixture.request(), board, definitionOf());
    expect(await tap.again(tap.sent - late)).toEqual(["stale", expect.any(String)]);
    expect(await standings(board)).toEqual([]);
  });
});
