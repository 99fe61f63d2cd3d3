import { describe, inject, it } from "vitest";
import { ignoreStalls } from "../../../local/testing/faults/ignore-stalls.ts";
import { createTap } from "../../../local/testing/faults/redis-interceptor.ts";
import { TIES } from "../board-config.ts";
import { deleteBoard, resetBoard } from "../board-lifecycle.ts";
import { removeMember, setMetadata } from "../members.ts";
import { readAround, readRange } from "../read-ranking.ts";
import { restoreScores } from "../restore-scores.ts";
import { getPeriod, getPreviousPeriod, toDay } from "../time-windows.ts";
import { ALL_TIME, createCalls, windowed } from "./calls.ts";
import { createFixture } from "./fixture.ts";
import { storedKeys } from "./stored-keys.ts";

const tap = createTap(() => createFixture(inject("redis")).inspect());
const fixture = createFixture(inject("redis"), { wrap: tap.wrap });
const { newBoard, submit } = createCalls(fixture);

const rename = (board: string, member: string, name: string) =>
  setMetadata(fixture.request(), board, { member, metadata: JSON.stringify(name) });

const shown = async (board: string, choice = ALL_TIME) => {
  const page = await readRange(fixture.request(), board, choice, { from: 1, to: 9 });
  if (page.kind !== "page") throw new Error(page.kind);
  return page.entries.map(({ rank, member, score, metadata }) =>
    [rank, member, score, metadata].join(" "),
  );
};

describe("the metadata of a member", () => {
  it("is replaced in every window, and leaves the score and the rank as they are", async ({
    expect,
  }) => {
    for (const tie of TIES) {
      const board = await newBoard({ tie, windows: ["daily", "monthly"], mode: "increment" });
      await submit(board, [["ann", 5]], { metadata: '"Ann"' });
      await submit(board, [["bob", 5]], { metadata: '"Bob"' });
      const before = await shown(board);
      expect(await rename(board, "ann", "Queen Ann")).toEqual({ kind: "replaced" });
      const after = before.map((entry) => entry.replace('"Ann"', '"Queen Ann"'));
      for (const choice of [ALL_TIME, windowed("daily"), windowed("monthly")]) {
        expect(await shown(board, choice), tie).toEqual(after);
      }
      const around = { member: "ann", radius: 0 };
      expect(await readAround(fixture.request(), board, ALL_TIME, around)).toMatchObject({
        entries: [{ metadata: '"Queen Ann"' }],
      });
    }
  });

  it("stays with the first run that reached the best score", async ({ expect }) => {
    for (const tie of TIES) {
      const board = await newBoard({ tie, mode: "best", windows: ["daily"] });
      await submit(board, [["ann", 5]], { metadata: '"first"' });
      await submit(board, [["ann", 5]], { metadata: '"equal"' });
      expect(await shown(board), tie).toEqual(['1 ann 5 "first"']);
      await submit(board, [["ann", 6]], { metadata: '"better"' });
      expect(await shown(board), tie).toEqual(['1 ann 6 "better"']);
    }
  });

  it("is rejected for a member without a score, and then nothing is stored", async ({ expect }) => {
    for (const tie of TIES) {
      const board = await newBoard({ tie });
      expect(await rename(board, "ann", "Ann")).toEqual({ kind: "no_such_member" });
      await submit(board, [["ann", 1]]);
      expect(await shown(board)).toEqual(["1 ann 1 "]);
      await removeMember(fixture.request(), board, "ann");
      expect(await rename(board, "ann", "Ann")).toEqual({ kind: "no_such_member" });
      await deleteBoard(fixture.request(), board);
      expect(await rename(board, "ann", "Ann")).toEqual({ kind: "no_such_board" });
    }
  });

  it("is not replaced by a copy of an earlier request that arrives late", async ({ expect }) => {
    ignoreStalls();
    const board = await newBoard();
    expect(await rename(board, "ann", "refused")).toEqual({ kind: "no_such_member" });
    await submit(board, [["ann", 1]]);
    await tap.again(1);
    expect(await shown(board)).toEqual(["1 ann 1 "]);
    await rename(board, "ann", "old");
    await rename(board, "ann", "new");
    expect(await tap.again(1)).toEqual(["replaced"]);
    expect(await shown(board)).toEqual(['1 ann 1 "new"']);
    fixture.setAhead(-60_000);
    await tap.holding(() =>
      setMetadata(fixture.request({ deadlineMs: 150 }), board, { member: "ann", metadata: "0" }),
    );
    fixture.setAhead(0);
    expect(await tap.again()).toEqual(["expired", expect.any(Number)]);
  });
});

describe("the metadata of a window's score", () => {
  const MONTHLY = windowed("monthly");
  const month = () => getPeriod("monthly", toDay(Date.now()));
  const restore = (board: string, score: number, metadata: string | null, isMonth = true) =>
    restoreScores(
      fixture.request(),
      board,
      [{ member: "ann", score, metadata }],
      isMonth ? { window: "monthly", endsAtMs: month().endsAtMs } : null,
    );
  const ttlsOf = async (board: string) =>
    [...(await storedKeys(fixture))].flatMap(([key, ttl]) =>
      key.startsWith(`${board}:metadata:`) ? [ttl] : [],
    );

  /** Ann has an older record of 9, and 5 in this month. */
  async function boardWithRecord(tie: (typeof TIES)[number] = "earliest") {
    const board = await newBoard({ tie, mode: "best", windows: ["monthly"] });
    await restore(board, 9, '"record"', false);
    await submit(board, [["ann", 5]], { metadata: '"this month"' });
    return board;
  }

  it("is that of its own run, until setMetadata replaces all", async ({ expect }) => {
    for (const tie of TIES) {
      const board = await boardWithRecord(tie);
      await submit(board, [["ann", 4]], { metadata: '"worse"' });
      const both = async () => [...(await shown(board)), ...(await shown(board, MONTHLY))];
      expect(await both(), tie).toEqual(['1 ann 9 "record"', '1 ann 5 "this month"']);
      await rename(board, "ann", "Ann");
      expect(await both(), tie).toEqual(['1 ann 9 "Ann"', '1 ann 5 "Ann"']);
    }
  });

  it("is restored and corrected without changing the all-time ranking", async ({ expect }) => {
    const board = await boardWithRecord();
    await restore(board, 6, null);
    expect(await shown(board, MONTHLY)).toEqual(['1 ann 6 "this month"']);
    await restore(board, 7, '"restored"');
    expect(await shown(board, MONTHLY)).toEqual(['1 ann 7 "restored"']);
    expect(await shown(board)).toEqual(['1 ann 9 "record"']);
  });

  it("expires with the window, and is erased with the member or the board", async ({ expect }) => {
    const erasers = [
      (board: string) => removeMember(fixture.request(), board, "ann"),
      (board: string) => resetBoard(fixture.request(), board),
      (board: string) => deleteBoard(fixture.request(), board),
    ];
    for (const tie of TIES) {
      for (const erase of erasers) {
        const board = await boardWithRecord(tie);
        expect(await ttlsOf(board)).toEqual([expect.closeTo(month().expiresAtMs - Date.now(), -5)]);
        await erase(board);
        expect(await ttlsOf(board), tie).toEqual([]);
      }
    }
  });

  it("is the member's one value on a board that 0.17.0 wrote", async ({ expect }) => {
    const board = await newBoard({ tie: "member", mode: "best", windows: ["monthly"] });
    const [redis, keys] = [fixture.inspect(), fixture.keys(board)];
    for (const id of ["all", month().id])
      await redis.command(["ZADD", keys.ranking(id), -5, "ann"]);
    await redis.command(["HSET", keys.metadata, "ann", '"Ann"']);
    await submit(board, [["bob", 3]], { metadata: '"Bob"' });
    expect(await shown(board, MONTHLY)).toEqual(['1 ann 5 "Ann"', '2 bob 3 "Bob"']);
  });

  it("does not become that of a later run if it had none of its own", async ({ expect }) => {
    const lastMonth = getPreviousPeriod("monthly", toDay(Date.now()));
    const previous = windowed("monthly", "previous");
    for (const tie of TIES) {
      for (const mode of ["best", "set"] as const) {
        const board = await newBoard({ tie, mode, windows: ["monthly"] });
        const scores = ["ann", "bob"].map((member) => ({ member, score: 5, metadata: null }));
        for (const period of [null, { window: "monthly", endsAtMs: lastMonth.endsAtMs } as const])
          await restoreScores(fixture.request(), board, scores, period);
        // 0.17.0 stored one value for each member.
        await fixture.inspect().command(["HSET", fixture.keys(board).metadata, "ann", '"old"']);
        const before = await shown(board, previous);
        expect(before).toContainEqual(expect.stringContaining('ann 5 "old"'));
        for (const score of [8, 9]) {
          const runs = scores.map(({ member }): [string, number] => [member, score]);
          await submit(board, runs, { metadata: `"run ${score}"` });
          expect(await shown(board, previous), `${tie} ${mode}`).toEqual(before);
        }
        expect(await ttlsOf(board)).toContainEqual(
          expect.closeTo(lastMonth.expiresAtMs - Date.now(), -5),
        );
        await rename(board, "ann", "Ann");
        expect(await shown(board, previous)).toContainEqual(expect.stringContaining('ann 5 "Ann"'));
      }
    }
  });

  it("stays when the all-time score is corrected with other metadata", async ({ expect }) => {
    const board = await newBoard({ mode: "best", windows: ["monthly"] });
    await submit(board, [["ann", 5]]);
    await restore(board, 2, null, false);
    await submit(board, [["ann", 3]], { metadata: '"later"' });
    await restore(board, 6, null);
    await restore(board, 4, '"corrected"', false);
    expect(await shown(board, MONTHLY)).toEqual(["1 ann 6 "]);
  });
});
