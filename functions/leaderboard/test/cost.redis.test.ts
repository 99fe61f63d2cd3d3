import { beforeAll, describe, type ExpectStatic, it } from "vitest";
import { countCommands, countRoundTrips } from "../../../local/testing/stores/store-costs.ts";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { TIES } from "../board-config.ts";
import { createBoard, deleteBoard, resetBoard } from "../board-lifecycle.ts";
import { removeMember, setMetadata } from "../members.ts";
import { rankAmong, readAround, readRange, readRank, readRanks, readTop } from "../read-ranking.ts";
import { restoreScores } from "../restore-scores.ts";
import { getPeriod, toDay, WINDOWS } from "../time-windows.ts";
import { ALL_TIME, createCalls, windowed, withIdempotencyKey } from "./calls.ts";
import { createFixture, definitionOf, type Fixture } from "./fixture.ts";
import { storedKeys } from "./stored-keys.ts";

const { redis, direct } = useTestStores("redis");
let fixture: Fixture;

const CLOCK_TOLERANCE_MS = 5_000;
const ENTRY = { member: "ann", score: 5, metadata: null };
const STRANGERS = Array.from({ length: 98 }, (_, i) => `m${i}`);

beforeAll(async () => {
  fixture = createFixture(redis);
});

const calls = () => createCalls(fixture);

const trips = (work: () => Promise<unknown>) => countRoundTrips(redis, work);
const commands = (work: () => Promise<unknown>) => countCommands(direct, work);

describe("with a cached board, one round trip is enough for:", () => {
  const around = { member: "ann", radius: 2 };
  const boardOfTwo = async () => {
    const board = await calls().newBoard({ windows: ["daily"], tie: "earliest" });
    await calls().submit(board, [
      ["ann", 1],
      ["bob", 2],
    ]);
    return board;
  };
  const all = {
    submit: (board: string) => calls().submit(board, [["ann", 3]]),
    "submit with a key": (board: string) =>
      calls().submit(board, [["ann", 3]], withIdempotencyKey("k")),
    batch: (board: string) =>
      calls().submit(
        board,
        Array.from({ length: 100 }, (_, i) => [`m${i}`, i]),
      ),
    top: (board: string) => readTop(fixture.request(), board, ALL_TIME, { limit: 9, cursor: null }),
    "top of a window": (board: string) =>
      readTop(fixture.request(), board, windowed("daily"), { limit: 9, cursor: null }),
    around: (board: string) => readAround(fixture.request(), board, ALL_TIME, around),
    rank: (board: string) => readRank(fixture.request(), board, ALL_TIME, "ann"),
    range: (board: string) => readRange(fixture.request(), board, ALL_TIME, { from: 1, to: 9 }),
    ranks: (board: string) => readRanks(fixture.request(), board, ALL_TIME, ["ann", "bob"]),
    "ranks among two": (board: string) =>
      rankAmong(fixture.request(), board, ALL_TIME, ["ann", "bob"]),
    "metadata of a member": (board: string) =>
      setMetadata(fixture.request(), board, { member: "ann", metadata: "1" }),
    "restored entries": (board: string) => restoreScores(fixture.request(), board, [ENTRY], null),
    "member's removal": (board: string) => removeMember(fixture.request(), board, "ann"),
    reset: (board: string) => resetBoard(fixture.request(), board),
    removal: (board: string) => deleteBoard(fixture.request(), board),
    creation: (board: string) => createBoard(fixture.request(), `${board}-new`, definitionOf()),
  };
  for (const [name, call] of Object.entries(all)) {
    it(name, async ({ expect }) => {
      // The first call of a script takes one more round trip, to send its source.
      await call(await boardOfTwo());
      const board = await boardOfTwo();
      expect(await trips(() => call(board))).toBe(1);
    });
  }

  it("a submit when the board is not cached", async ({ expect }) => {
    const board = await calls().newBoard();
    await calls().submit(board, [["ann", 1]]);
    const cold = createCalls(fixture.newIsolate());
    expect(await trips(() => cold.submit(board, [["ann", 2]]))).toBe(1);
    expect(await trips(() => cold.submit(board, [["ann", 3]]))).toBe(1);
  });
});

describe("a submit with three windows", () => {
  const measure = async (
    expect: ExpectStatic,
    submits: readonly number[],
    most: number,
    metadata?: string,
  ) => {
    await calls().submit(await calls().newBoard(), [["ann", 1]]);
    for (const tie of TIES) {
      const board = await calls().newBoard({ windows: [...WINDOWS], tie, rankMode: "competition" });
      for (const score of submits) {
        const options = { ...withIdempotencyKey(`k${score}`), ...(metadata && { metadata }) };
        const spent = await commands(() => calls().submit(board, [["ann", score]], options));
        expect(spent, `${tie} ${score}`).toBeLessThanOrEqual(most);
      }
    }
  };

  it("runs at most 18 commands, for a new member and for one that moves", async ({ expect }) => {
    await measure(expect, [5, 9, 2], 18);
  });

  it("runs at most three more for each window if it has metadata", async ({ expect }) => {
    await measure(expect, [5, 9, 2], 27, '{"x":1}');
  });
});

describe("the number of commands that Redis runs", () => {
  it("matches docs/backups.md for each restored entry", async ({ expect }) => {
    const { endsAtMs } = getPeriod("monthly", toDay(Date.now()));
    const perEntry = [];
    for (const rankMode of ["ordinal", "dense"] as const) {
      for (const period of [null, { window: "monthly", endsAtMs } as const]) {
        const board = await calls().newBoard({ tie: "earliest", windows: ["monthly"], rankMode });
        const restore = (...members: string[]) => {
          const entries = members.map((member) => ({ ...ENTRY, member }));
          return commands(() => restoreScores(fixture.request(), board, entries, period));
        };
        await restore("ann");
        perEntry.push((await restore("bob", "cid")) - (await restore("dan")));
      }
    }
    expect(perEntry).toEqual([3, 4, 4, 6]);
  });

  it("matches docs/costs.md", async ({ expect }) => {
    const all = {
      submit: (board: string) => calls().submit(board, [["ann", 5]], withIdempotencyKey("k")),
      "submit of the same score": (board: string) => calls().submit(board, [["ann", 1]]),
      "submit of a repeated request": (board: string) =>
        calls().submit(board, [["bob", 2]], withIdempotencyKey("first")),
      "batch of two": (board: string) =>
        calls().submit(board, [
          ["ann", 5],
          ["bob", 6],
        ]),
      top: (board: string) =>
        readTop(fixture.request(), board, ALL_TIME, { limit: 2, cursor: null }),
      "last page": (board: string) =>
        readRange(fixture.request(), board, ALL_TIME, { from: 2, to: 9 }),
      rank: (board: string) => readRank(fixture.request(), board, ALL_TIME, "ann"),
      "ranks of two": (board: string) =>
        readRanks(fixture.request(), board, ALL_TIME, ["ann", "bob"]),
      "ranks among a hundred": (board: string) =>
        rankAmong(fixture.request(), board, ALL_TIME, ["ann", "bob", ...STRANGERS]),
      around: (board: string) =>
        readAround(fixture.request(), board, ALL_TIME, { member: "ann", radius: 5 }),
      "metadata of a member": (board: string) =>
        setMetadata(fixture.request(), board, { member: "ann", metadata: "1" }),
      "restored entry": (board: string) => restoreScores(fixture.request(), board, [ENTRY], null),
      "member's removal": (board: string) => removeMember(fixture.request(), board, "ann"),
      creation: (board: string) => createBoard(fixture.request(), `${board}-new`, definitionOf()),
      reset: (board: string) => resetBoard(fixture.request(), board),
      removal: (board: string) => deleteBoard(fixture.request(), board),
    };
    const spent: Record<string, number[]> = {};
    for (const [name, call] of Object.entries(all)) {
      for (const tie of ["member", "earliest"] as const) {
        const board = await calls().newBoard({ tie });
        await calls().submit(board, [["ann", 1]]);
        await calls().submit(board, [["bob", 2]], withIdempotencyKey("first"));
        spent[name] = [...(spent[name] ?? []), await commands(() => call(board))];
      }
    }
    expect(spent).toEqual({
      submit: [8, 10],
      "submit of the same score": [7, 7],
      "submit of a repeated request": [2, 2],
      "batch of two": [10, 14],
      top: [4, 4],
      "last page": [3, 3],
      rank: [5, 4],
      "ranks of two": [5, 4],
      "ranks among a hundred": [3, 3],
      around: [5, 6],
      "metadata of a member": [6, 6],
      "restored entry": [8, 10],
      "member's removal": [6, 8],
      creation: [6, 6],
      reset: [8, 8],
      removal: [6, 6],
    });
  });

  it("is one higher for a window, and one higher for competition ranks", async ({ expect }) => {
    const spent: Record<string, number[]> = {};
    for (const rankMode of ["ordinal", "competition"] as const) {
      const windows = ["daily"] as const;
      const board = await calls().newBoard({ tie: "earliest", windows: [...windows], rankMode });
      await calls().submit(board, [["ann", 1]]);
      for (const choice of [ALL_TIME, windowed("daily")]) {
        const measured = {
          top: () => readTop(fixture.request(), board, choice, { limit: 10, cursor: null }),
          around: () => readAround(fixture.request(), board, choice, { member: "ann", radius: 5 }),
        };
        for (const [name, call] of Object.entries(measured)) {
          await call();
          spent[name] = [...(spent[name] ?? []), await commands(call)];
        }
      }
    }
    expect(spent).toEqual({ top: [3, 4, 4, 5], around: [6, 7, 7, 8] });
  });
});

describe("the store retains", () => {
  it("the board without a TTL, windows until the next period ends, and results until they expire", async ({
    expect,
  }) => {
    for (const tie of TIES) {
      fixture = createFixture(redis);
      const board = "board";
      const nowMs = Date.now();
      const deadlineMs = 10_000;
      const definition = definitionOf({ windows: [...WINDOWS], tie });
      await createBoard(fixture.request({ deadlineMs }), board, definition);
      await calls().submit(board, [["ann", 1]], { metadata: "1", deadlineMs });
      await calls().submit(board, [["ann", 2]], { ...withIdempotencyKey("k"), deadlineMs });
      await removeMember(fixture.request({ deadlineMs }), board, "nobody");
      const ttls = await storedKeys(fixture);
      const expected = new Map<string, number>(
        WINDOWS.flatMap((window) => {
          const { id, expiresAtMs } = getPeriod(window, toDay(nowMs));
          return ["ranking", "metadata"].map(
            (part) => [`${board}:${part}:${id}`, expiresAtMs - nowMs] as const,
          );
        }),
      );
      for (const [key, ttlMs] of ttls) {
        const wanted = expected.get(key) ?? operationTtlMs(key) ?? -1;
        expect(Math.abs(ttlMs - wanted), `${key} ${ttlMs}`).toBeLessThan(CLOCK_TOLERANCE_MS);
        expect(ttlMs === -1, key).toBe(wanted === -1);
      }
      expect([...ttls.keys()].filter((key) => !key.includes(":operation:")).length).toBe(
        tie === "member" ? 9 : 11,
      );
    }
  });
});

/** Null for a key that holds no stored result. */
function operationTtlMs(key: string): number | null {
  if (key.includes(":operation:caller-")) return 10_000 + 86_400_000;
  return key.includes(":operation:worker-") ? 10_000 : null;
}
