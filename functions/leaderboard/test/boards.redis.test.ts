import { describe, inject, it } from "vitest";
import { ignoreStalls } from "../../../local/testing/faults/ignore-stalls.ts";
import { createTap } from "../../../local/testing/faults/redis-interceptor.ts";
import { withStoreClock } from "../../../local/testing/stores/store-clock.ts";
import { createBoard, deleteBoard, resetBoard } from "../board-lifecycle.ts";
import { readBoard } from "../context.ts";
import { removeMember } from "../members.ts";
import { readRanks } from "../read-ranking.ts";
import { WINDOWS } from "../time-windows.ts";
import { ALL_TIME, createCalls, windowed } from "./calls.ts";
import { createFixture, definitionOf } from "./fixture.ts";
import { storedKeys } from "./stored-keys.ts";

const DAY_MS = 86_400_000;

/** An empty deployment. `setAhead` moves the clocks of its Worker and its store together. */
function createDeployment() {
  const clock = { aheadMs: 0 };
  const tap = createTap(() => createFixture(inject("redis")).inspect());
  const fixture = createFixture(inject("redis"), {
    wrap: (port) => tap.wrap(withStoreClock(port, () => clock.aheadMs)),
  });
  const setAhead = (ms: number) => {
    clock.aheadMs = ms;
    fixture.setAhead(ms);
  };
  return { fixture, tap, setAhead, ...createCalls(fixture) };
}

const everyWindow = { windows: [...WINDOWS] };

describe("creating a board", () => {
  it("happens once, and later calls report whether their definition matches", async ({
    expect,
  }) => {
    const { fixture } = createDeployment();
    const definition = definitionOf({ windows: ["daily"] });
    const created = await createBoard(fixture.request(), "board", definition);
    expect(created).toMatchObject({ kind: "created", board: { ...definition } });
    const again = await createBoard(fixture.request(), "board", definition);
    expect(again).toEqual({ kind: "unchanged", board: created.board });
    const other = await createBoard(fixture.request(), "board", definitionOf());
    expect(other).toEqual({ kind: "differs", board: created.board });
  });

  it("still returns `created` when the first reply was lost", async ({ expect }) => {
    const { fixture, tap } = createDeployment();
    await createBoard(fixture.request(), "board", definitionOf());
    expect(await tap.again()).toEqual(["created", expect.any(String)]);
  });

  it("does not bring a deleted board back when a copy arrives late", async ({ expect }) => {
    const { fixture, tap } = createDeployment();
    await createBoard(fixture.request(), "board", definitionOf());
    await deleteBoard(fixture.request(), "board");
    await tap.again(1);
    expect(await readBoard(fixture.request(), "board", {})).toBeNull();
  });

  it("does not create a board late when the first copy found one", async ({ expect }) => {
    const { fixture, tap } = createDeployment();
    await createBoard(fixture.request(), "board", definitionOf());
    await createBoard(fixture.request(), "board", definitionOf());
    await deleteBoard(fixture.request(), "board");
    expect(await tap.again(1)).toEqual(["unchanged", expect.any(String)]);
    expect(await readBoard(fixture.request(), "board", {})).toBeNull();
  });

  it("does nothing after the request has expired", async ({ expect }) => {
    ignoreStalls();
    const { fixture, tap } = createDeployment();
    fixture.setAhead(-60_000);
    const create = () => createBoard(fixture.request({ deadlineMs: 150 }), "board", definitionOf());
    await tap.holding(create);
    expect(await tap.again()).toEqual(["expired", expect.any(Number)]);
    fixture.setAhead(0);
    expect(await readBoard(fixture.request(), "board", {})).toBeNull();
  });
});

describe("removing a board", () => {
  it("deletes its current and previous windows too", async ({ expect }) => {
    for (const tie of ["member", "earliest"] as const) {
      const { fixture, setAhead, newBoard, submit } = createDeployment();
      const board = await newBoard({ ...everyWindow, tie });
      for (let day = 0; day <= 32; day += 8) {
        setAhead(day * DAY_MS);
        await submit(board, [["ann", day]], { metadata: "1" });
      }
      expect(await deleteBoard(fixture.request(), board)).toEqual({ kind: "cleared", removed: 1 });
      const left = [...(await storedKeys(fixture))].filter(([key]) => !key.includes(":operation:"));
      const readable = left.filter(([, ttlMs]) => ttlMs === -1 || ttlMs > 32 * DAY_MS);
      expect(left.length).toBeGreaterThan(0);
      expect(readable).toEqual([]);
      expect(await deleteBoard(fixture.request(), board)).toEqual({ kind: "no_such_board" });
    }
  });

  it("does not delete a new board when a copy arrives late", async ({ expect }) => {
    const { fixture, tap, newBoard } = createDeployment();
    const board = await newBoard();
    await deleteBoard(fixture.request(), board);
    await deleteBoard(fixture.request(), board);
    await createBoard(fixture.request(), board, definitionOf());
    expect(await tap.again(1)).toEqual(["no_such_board", "0"]);
    expect(await tap.again(2)).toEqual(["cleared", "0"]);
    expect(await readBoard(fixture.request(), board, {})).not.toBeNull();
  });
});

describe("resetting a board", () => {
  it("removes all entries and keeps the configuration, with a new revision", async ({ expect }) => {
    const { fixture, newBoard, submit, standings } = createDeployment();
    const board = await newBoard({ ...everyWindow, tie: "latest" });
    const before = await readBoard(fixture.request(), board, {});
    await submit(board, [
      ["ann", 1],
      ["bob", 2],
    ]);
    expect(await resetBoard(fixture.request(), board)).toEqual({ kind: "cleared", removed: 2 });
    const after = await readBoard(fixture.request(), board, {});
    expect(after?.revision).not.toBe(before?.revision);
    expect({ ...after, revision: "", text: "" }).toEqual({ ...before, revision: "", text: "" });
    for (const window of [undefined, ...WINDOWS]) {
      expect(await standings(board, windowed(window))).toEqual([]);
    }
    expect((await submit(board, [["cid", 3]])).kind).toBe("done");
  });

  it("does not remove newer entries when a copy arrives late", async ({ expect }) => {
    const { fixture, tap, newBoard, submit, standings } = createDeployment();
    const board = await newBoard();
    await submit(board, [["ann", 1]]);
    await resetBoard(fixture.request(), board);
    await submit(board, [["bob", 2]]);
    expect(await tap.again(1)).toEqual(["cleared", "1"]);
    expect(await standings(board)).toEqual(["bob 2"]);
  });

  it("reports a missing board", async ({ expect }) => {
    const { fixture } = createDeployment();
    expect(await resetBoard(fixture.request(), "none")).toEqual({ kind: "no_such_board" });
  });
});

describe("removing a member", () => {
  it("leaves no trace of it in the store, including windows that have ended", async ({
    expect,
  }) => {
    for (const tie of ["member", "earliest", "latest"] as const) {
      const { fixture, setAhead, newBoard, submit, standings } = createDeployment();
      const board = await newBoard({ windows: ["daily", "monthly"], tie });
      const scores: [string, number][] = [
        ["erased", 1],
        ["ann", 1],
        ["erasedalso", 2],
      ];
      await submit(board, scores, { metadata: '"private"' });
      setAhead(DAY_MS);
      await submit(board, scores.slice(1), { metadata: '"private"' });
      const yesterday = windowed("daily", "previous");
      expect((await standings(board, yesterday)).length).toBe(3);
      const removed = await removeMember(fixture.request(), board, "erased");
      expect(removed).toEqual({ kind: "removed" });
      for (const choice of [ALL_TIME, windowed("daily"), yesterday]) {
        expect(await standings(board, choice)).toEqual(["erasedalso 2", "ann 1"]);
      }
      expect(await mentions(fixture, board, "erased")).toEqual([]);
    }
  });

  it("does not remove another member whose entry looks like the name", async ({ expect }) => {
    const { fixture, newBoard, submit, standings } = createDeployment();
    const board = await newBoard({ tie: "earliest" });
    await submit(board, [["bob", 5]]);
    await removeMember(fixture.request(), board, "0000000000000001:bob");
    expect(await standings(board)).toEqual(["bob 5"]);
  });

  it("does not remove a newer score when a copy arrives late", async ({ expect }) => {
    const { fixture, tap, newBoard, submit, standings } = createDeployment();
    const board = await newBoard();
    await submit(board, [["ann", 1]]);
    await removeMember(fixture.request(), board, "ann");
    await submit(board, [["ann", 2]]);
    expect(await tap.again(1)).toEqual(["removed"]);
    expect(await standings(board)).toEqual(["ann 2"]);
  });

  it("lets the member start again from scratch", async ({ expect }) => {
    const { fixture, newBoard, submit } = createDeployment();
    const board = await newBoard({ mode: "best", tie: "earliest" });
    await submit(board, [["ann", 9]], { metadata: "1" });
    await removeMember(fixture.request(), board, "ann");
    expect(await submit(board, [["ann", 3]])).toMatchObject({
      results: [{ previous: null, score: 3, total: 1 }],
    });
    const ranks = await readRanks(fixture.request(), board, ALL_TIME, ["ann"]);
    expect(ranks).toMatchObject({ entries: [{ rank: 1, score: 3 }] });
  });

  it("reports a missing board, but not a missing member", async ({ expect }) => {
    const { fixture, newBoard } = createDeployment();
    expect((await removeMember(fixture.request(), "none", "ann")).kind).toBe("no_such_board");
    expect((await removeMember(fixture.request(), await newBoard(), "ann")).kind).toBe("removed");
  });
});

/** Searches all keys for those whose content mentions the member. */
async function mentions(fixture: ReturnType<typeof createFixture>, board: string, member: string) {
  const redis = fixture.inspect();
  const found: string[] = [];
  for (const key of (await storedKeys(fixture)).keys()) {
    const full = fixture.keys(board).board.replace(`${board}:board`, key);
    const type = await redis.command(["TYPE", full]);
    const read = { zset: ["ZRANGE", full, 0, -1], hash: ["HGETALL", full], string: ["GET", full] }[
      String(type)
    ] as [string, ...(string | number)[]];
    const words = JSON.stringify(await redis.command(read)).split(/[^a-z]+/);
    if (words.includes(member)) found.push(key);
  }
  return found;
}
