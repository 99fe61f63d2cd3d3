import { describe, inject, it } from "vitest";
import { ignoreStalls } from "../../../local/testing/faults/ignore-stalls.ts";
import { createTap } from "../../../local/testing/faults/redis-interceptor.ts";
import { TIES } from "../board-config.ts";
import { deleteBoard } from "../board-lifecycle.ts";
import { removeMember, setMetadata } from "../members.ts";
import { readAround, readRange } from "../read-ranking.ts";
import { ALL_TIME, createCalls, windowed } from "./calls.ts";
import { createFixture } from "./fixture.ts";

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
