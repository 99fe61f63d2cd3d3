import { describe, it } from "vitest";
import { countRoundTrips } from "../../../local/testing/stores/store-costs.ts";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { SCAN_START } from "../../../shared/redis/scan.ts";
import { createBoard, deleteBoard } from "../board-lifecycle.ts";
import { KEYS_PER_SCAN, type ListPosition, listBoards } from "../board-list.ts";
import { createCalls } from "./calls.ts";
import { createFixture, definitionOf, type Fixture } from "./fixture.ts";

const FIRST: ListPosition = { from: SCAN_START, rest: null };

const { redis } = useTestStores("redis");

async function fixtureWith(names: readonly string[]): Promise<Fixture> {
  const fixture = createFixture(redis);
  for (const name of names) await createBoard(fixture.request(), name, definitionOf());
  return fixture;
}

async function pages(fixture: Fixture, { prefix = "", limit = 100 } = {}): Promise<string[][]> {
  const found: string[][] = [];
  let position: ListPosition | null = FIRST;
  while (position !== null) {
    const { items: boards, next } = await listBoards(fixture.request(), {
      prefix,
      limit,
      position,
    });
    found.push([...boards]);
    position = next;
  }
  return found;
}

describe("the list of boards", () => {
  it("contains every board once, sorted, while the store has few keys", async ({ expect }) => {
    const fixture = await fixtureWith(["b", "a:1", "c", "a", "level@7"]);
    await createCalls(fixture).submit("a", [["board", 1]]);
    expect(await pages(fixture, { limit: 2 })).toEqual([["a", "a:1"], ["b", "c"], ["level@7"]]);
    expect(await pages(fixture, { limit: 5 })).toEqual([["a", "a:1", "b", "c", "level@7"]]);
    expect(await pages(fixture, { prefix: "a:" })).toEqual([["a:1"]]);
    expect(await countRoundTrips(redis, () => pages(fixture))).toBe(1);
  });

  it("omits deleted boards and those of other deployments", async ({ expect }) => {
    await fixtureWith(["other"]);
    const fixture = await fixtureWith(["a", "b"]);
    await deleteBoard(fixture.request(), "a");
    expect(await pages(fixture)).toEqual([["b"]]);
  });

  it("includes a board stored by version 543c6cd", async ({ expect }) => {
    const fixture = await fixtureWith([]);
    const { board } = fixture.keys("old");
    await fixture.inspect().command(["SET", board, "r-1 1 1 desc set earliest - ordinal"]);
    expect(await pages(fixture)).toEqual([["old"]]);
  });

  it("lists thousands of boards about once each, in a store with many keys", async ({ expect }) => {
    const fixture = await fixtureWith([]);
    const make = `for i = 1, 3000 do
      local base = ARGV[1] .. (10000 + i) .. ':'
      redis.call('SET', base .. 'board', ARGV[2])
      for _, part in ipairs({ 'metadata', 'members', 'sequence', 'ranking:all', 'ranking:2026' }) do redis.call('SET', base .. part, 1) end
    end`;
    const base = fixture.keys("level-").board.replace(":board", "");
    const definition = "r-1 1 1 desc set earliest - ordinal";
    await fixture.inspect().command(["EVAL", make, 0, base, definition]);
    const listed = await pages(fixture);
    const names = listed.flat();
    expect(new Set(names).size).toBe(3_000);
    expect(names.length).toBeLessThan(3_000 + 2 * 100);
    expect(listed.length).toBeLessThan(3 * (3_000 / 100));
    await fixture.inspect().command(["FLUSHALL"]);
  });

  // Must be the last test in the file, because it fills the store.
  it("contains every board while keys are added and removed, in a store with many keys", async ({
    expect,
  }) => {
    const names = Array.from({ length: 60 }, (_, i) => `board-${100 + i}`);
    const fixture = await fixtureWith(names);
    const fill = `for i = 1, tonumber(ARGV[2]) do redis.call('SET', ARGV[1] .. i, 1) end`;
    const add = (name: string, keys: number) =>
      fixture.inspect().command(["EVAL", fill, 0, name, keys]);
    await add("first", 3 * KEYS_PER_SCAN);
    const none = { prefix: "chess-", limit: 7, position: FIRST };
    expect(await listBoards(fixture.request(), none)).toEqual({ items: [], next: null });
    const listed: string[] = [];
    let position: ListPosition | null = FIRST;
    let probes = 0;
    while (position !== null) {
      const page = await listBoards(fixture.request(), { prefix: "", limit: 7, position });
      expect(page.items.length).toBeLessThanOrEqual(7);
      expect(page.items.length > 0 || page.next === null).toBe(true);
      listed.push(...page.items);
      position = page.next;
      probes += 1;
      await add(`more-${probes}-`, 100);
    }
    expect([...new Set(listed)].sort()).toEqual(names);
    expect(probes).toBeLessThan(40);
  });
});
