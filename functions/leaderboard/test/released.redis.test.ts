import { describe, inject, it } from "vitest";
import { withStoreClock } from "../../../local/testing/stores/store-clock.ts";
import { readBoard } from "../context.ts";
import { readRange, readRank } from "../read-ranking.ts";
import { ALL_TIME, createCalls, windowed } from "./calls.ts";
import { createFixture, type Fixture } from "./fixture.ts";

/** What the submit of version 543c6cd writes for a new member of a board without windows. */
const RELEASED_SUBMIT = `
local place = string.format('%016.0f', redis.call('INCR', KEYS[1]))
redis.call('ZADD', KEYS[2], -ARGV[2], place .. ':' .. ARGV[1])
return redis.call('HSET', KEYS[3], ARGV[1], -ARGV[2] .. ' ' .. place .. ' all;')`;

/** What the reset of that version does. */
const RELEASED_RESET = `
local board = redis.call('GET', KEYS[1])
redis.call('UNLINK', unpack(KEYS, 2))
return redis.call('SET', KEYS[1], 'another-1' .. string.match(board, ' .*$'))`;

/**
 * What commit d3e4d707 (format 5) stored for a board with a daily window and three scores. The window's year is
 * shifted, because a store's clock can only be moved forward. It is a script because one field's name is not UTF-8.
 */
const BOARD_OF_FORMAT_5 = `
redis.call('SET', KEYS[1], 'aa94bda767334089a0a7ee08592f25a2-1798263865152 1798263865152 1 desc set earliest daily competition')
redis.call('HSET', KEYS[2], '\\255', 'aa94bda767334089a0a7ee08592f25a2-1798263865152')
redis.call('HSET', KEYS[3],
  'cid', '-7 0000000000000001 all;-7 0000000000000001 2040-12-26;',
  '\\255', '3 aa94bda767334089a0a7ee08592f25a2-1798263865152',
  'bob', '-7 0000000000000002 all;-7 0000000000000002 2040-12-26;',
  'ann', '-3 0000000000000003 all;-3 0000000000000003 2040-12-26;')
redis.call('SET', KEYS[4], '1000')
redis.call('ZADD', KEYS[5],
  '-7', '0000000000000001:cid',
  '-7', '0000000000000002:bob',
  '-3', '0000000000000003:ann')
redis.call('ZADD', KEYS[6],
  '-7', '0000000000000001:cid',
  '-7', '0000000000000002:bob',
  '-3', '0000000000000003:ann')
return redis.call('PEXPIRE', KEYS[6], 152134413)`;

/** A Worker of version 543c6cd that is still running alongside the current version. */
function releasedWorker(fixture: Fixture, name: string) {
  const redis = fixture.inspect();
  const { board, sequence, ranking, members, metadata } = fixture.keys(name);
  return {
    submit: (member: string, score: number) =>
      redis.command(["EVAL", RELEASED_SUBMIT, 3, sequence, ranking("all"), members, member, score]),
    /** Writes the board as that version stored it, without any newer fields. */
    create: () => redis.command(["SET", board, "r-1 1 1 desc set earliest - ordinal"]),
    reset: () =>
      redis.command([
        "EVAL",
        RELEASED_RESET,
        5,
        board,
        metadata,
        members,
        sequence,
        ranking("all"),
      ]),
  };
}

describe("a board of a released version", () => {
  it("is read intact, and keeps ties in order while old and new Workers submit", async ({
    expect,
  }) => {
    const fixture = createFixture(inject("redis"));
    const { submit, standings } = createCalls(fixture);
    const old = releasedWorker(fixture, "board");
    await old.create();
    const members = ["h", "g", "f", "e", "d", "c", "b", "a"];
    for (const [i, member] of members.entries()) {
      // Old, old, new, new, and so on.
      if (i % 4 < 2) await old.submit(member, 7);
      else
        expect(await submit("board", [[member, 7]])).toMatchObject({ results: [{ rank: i + 1 }] });
    }
    expect(await standings("board")).toEqual(members.map((member) => `${member} 7`));
    for (const [i, member] of members.entries()) {
      const rank = await readRank(fixture.request(), "board", ALL_TIME, member);
      expect(rank).toEqual({ kind: "rank", rank: i + 1, score: 7, total: members.length });
    }
  });

  it("keeps its ranks and its day, which ends at midnight UTC", async ({ expect }) => {
    const aheadMs = Math.round((Date.parse("2040-12-26T12:00Z") - Date.now()) / 1_000) * 1_000;
    const fixture = createFixture(inject("redis"), {
      wrap: (port) => withStoreClock(port, () => aheadMs),
    });
    const { board, metadata, members, sequence, ranking } = fixture.keys("board");
    const keys = [board, metadata, members, sequence, ranking("all"), ranking("2040-12-26")];
    const redis = fixture.inspect();
    await redis.command(["EVAL", BOARD_OF_FORMAT_5, keys.length, ...keys]);
    const read = (choice = ALL_TIME) =>
      readRange(fixture.request(), "board", choice, { from: 1, to: 9 });
    const ranked = (...rows: readonly (readonly [number, string, number])[]) =>
      rows.map(([rank, member, score]) => ({ rank, member, score }));

    const before = ranked([1, "cid", 7], [1, "bob", 7], [3, "ann", 3]);
    expect(await read()).toMatchObject({ entries: before });
    const endsAtMs = Date.parse("2040-12-27T00:00Z");
    expect(await read(windowed("daily"))).toMatchObject({ entries: before, endsAtMs });

    await createCalls(fixture).submit("board", [
      ["ann", 7],
      ["dan", 5],
    ]);
    const after = ranked([1, "cid", 7], [1, "bob", 7], [1, "ann", 7], [4, "dan", 5]);
    expect(await read()).toMatchObject({ entries: after });
    expect(await read(windowed("daily"))).toMatchObject({ entries: after });
  });

  it("shows nothing from before a reset by an old Worker", async ({ expect }) => {
    const fixture = createFixture(inject("redis"));
    const { newBoard, submit, standings } = createCalls(fixture);
    const name = await newBoard({ tie: "earliest" });
    await submit(name, [["ann", 1]], { metadata: "1" });
    const before = await readBoard(fixture.request(), name, {});
    await releasedWorker(fixture, name).reset();
    expect(await standings(name)).toEqual([]);
    expect(await submit(name, [["bob", 2]])).toMatchObject({ results: [{ rank: 1, total: 1 }] });
    expect((await readBoard(fixture.request(), name, {}))?.revision).not.toBe(before?.revision);
  });
});

describe("equal scores", () => {
  it("stay in the order of their submits beyond a thousand of them", async ({ expect }) => {
    for (const tie of ["earliest", "latest"] as const) {
      const fixture = createFixture(inject("redis"));
      const { newBoard, submit } = createCalls(fixture);
      const name = await newBoard({ tie });
      const members = Array.from({ length: 1_100 }, (_, i) => `m${2_000 - i}`);
      for (let from = 0; from < members.length; from += 100) {
        await submit(
          name,
          members.slice(from, from + 100).map((member) => [member, 1]),
        );
      }
      if (tie === "latest") members.reverse();
      const page = await readRange(fixture.request(), name, ALL_TIME, { from: 101, to: 1_100 });
      const shown = page.kind === "page" ? page.entries.map(({ member }) => member) : [];
      expect(shown).toEqual(members.slice(100));
    }
  });
});
