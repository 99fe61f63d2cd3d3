import { describe, it } from "vitest";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { MEMBERS_MAX } from "../submit-scores.ts";
import { createCalls } from "./calls.ts";
import { createFixture, type Fixture } from "./fixture.ts";

const { redis } = useTestStores("redis");

const MEMBERS_PER_SCRIPT = 100_000;

describe("a full board", () => {
  it("accepts members up to its limit, and no batch that would exceed it", async ({ expect }) => {
    const fixture = createFixture(redis);
    const { newBoard, submit } = createCalls(fixture);
    const board = await newBoard({ windows: ["daily"] });
    await fill(fixture, board, MEMBERS_MAX - 2);
    const two: [string, number][] = [
      ["new-1", 1],
      ["new-2", 1],
    ];
    expect(await submit(board, [...two, ["new-3", 1]])).toMatchObject({ kind: "board_full" });
    expect(await submit(board, two)).toMatchObject({ results: [{}, { total: MEMBERS_MAX }] });
    expect((await submit(board, [["new-3", 1]])).kind).toBe("board_full");
    expect((await submit(board, [["new-2", 2]])).kind).toBe("done");
  });
});

/** Writes members directly: a million submits would take minutes. */
async function fill(fixture: Fixture, board: string, members: number): Promise<void> {
  const script = `local batch = {}
    for i = tonumber(ARGV[1]), tonumber(ARGV[2]) do
      batch[#batch + 1] = i
      batch[#batch + 1] = 'm' .. i
      if #batch == 2000 or i == tonumber(ARGV[2]) then
        redis.call('ZADD', KEYS[1], unpack(batch))
        batch = {}
      end
    end`;
  const key = fixture.keys(board).ranking("all");
  for (let first = 1; first <= members; first += MEMBERS_PER_SCRIPT) {
    const last = Math.min(members, first + MEMBERS_PER_SCRIPT - 1);
    const redis = fixture.inspect();
    await redis.command(["EVAL", script, 1, key, first, last]);
  }
}
