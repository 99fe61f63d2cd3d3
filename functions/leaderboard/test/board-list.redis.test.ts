import { describe, it } from "vitest";
import { countRoundTrips } from "../../../local/testing/stores/store-costs.ts";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { SCAN_START, scanKeys } from "../../../shared/redis/scan.ts";
import { SCAN_REQUESTS_MAX } from "../../http/key-value/skip-empty-pages.ts";
import { createBoard, deleteBoard } from "../board-lifecycle.ts";
import {
  decodePosition,
  encodePosition,
  KEYS_PER_SCAN,
  type ListPosition,
  listBoards,
} from "../board-list.ts";
import { boardKeyMatcher } from "../redis/keys.ts";
import { createCalls } from "./calls.ts";
import { createFixture, definitionOf, type Fixture } from "./fixture.ts";

const FIRST: ListPosition = { from: SCAN_START, rest: null };

const { redis } = useTestStores("redis");

async function fixtureWith(names: readonly string[]): Promise<Fixture> {
  const fixture = createFixture(redis);
  for (const name of names) await createBoard(fixture.request(), name, definitionOf());
  return fixture;
}

async function emptyStoreWith(boards: number) {
  const fixture = createFixture(redis);
  const names = Array.from({ length: boards }, (_, i) => `board-${1_000 + i}`);
  const setAll = async (keys: readonly string[], value: string) => {
    if (keys.length > 0)
      await fixture.inspect().command(["MSET", ...keys.flatMap((key) => [key, value])]);
    return keys;
  };
  await fixture.inspect().command(["FLUSHALL"]);
  await setAll(
    names.map((name) => fixture.keys(name).board),
    "r-1 1 1 desc set earliest - ordinal",
  );
  let others = 0;
  const addKeys = (length: number) =>
    setAll(
      Array.from({ length }, () => `other-${others++}`),
      "1",
    );
  return { fixture, names, addKeys };
}

interface Listing {
  readonly prefix?: string;
  readonly limit?: number;
  readonly from?: ListPosition | null;
}

async function pages(
  fixture: Fixture,
  { prefix = "", limit = 100, from = FIRST }: Listing = {},
): Promise<string[][]> {
  const found: string[][] = [];
  let position = from;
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

  it.for([
    { store: "a store that outgrows one scan", boards: 150, others: 500, added: 3_000, limit: 100 },
    { store: "a store with many boards", boards: 600, others: 3_000, added: 200, limit: 100 },
    { store: "a store with few boards", boards: 60, others: 20_000, added: 100, limit: 7 },
    { store: "pages that are shorter than any scan", boards: 100, others: 0, added: 20, limit: 1 },
  ])("contains every board while keys are added, for $store", async (test, { expect }) => {
    const { boards, others, added, limit } = test;
    const { fixture, names, addKeys } = await emptyStoreWith(boards);
    await addKeys(others);
    const listed: string[] = [];
    for (let position: ListPosition | null = FIRST; position !== null;) {
      const page = await listBoards(fixture.request(), { prefix: "", limit, position });
      expect(page.items.length).toBeLessThanOrEqual(limit);
      listed.push(...page.items);
      expect(listed.length).toBeLessThan(3 * boards);
      position = page.next && decodePosition(encodePosition(page.next));
      await addKeys(added);
    }
    expect([...new Set(listed)].sort()).toEqual(names);
  });

  it("continues from a cursor of 0.14.0, whose scan has since come to cover more keys", async ({
    expect,
  }) => {
    const { fixture, names, addKeys } = await emptyStoreWith(300);
    const others = await addKeys(2_000);
    const { glob, parseName } = boardKeyMatcher(fixture.request().space, "");
    const first = await scanKeys(fixture.inspect(), { from: "0", glob, count: KEYS_PER_SCAN });
    const firstPage = first.keys
      .flatMap((key) => parseName(key) ?? [])
      .sort()
      .slice(0, 50);
    await fixture.inspect().command(["DEL", ...others]);
    const position = decodePosition(`0.${first.next}.${firstPage.at(-1)}`);
    expect(position?.rest).toEqual({ next: first.next, after: firstPage[49] });
    const rest = await pages(fixture, { from: position });
    expect([...new Set([...firstPage, ...rest.flat()])].sort()).toEqual(names);
  });

  it("ends a page after a bounded number of requests, even if it is empty", async ({ expect }) => {
    const { fixture, addKeys } = await emptyStoreWith(1);
    await addKeys(1_000 * (SCAN_REQUESTS_MAX + 5));
    const none = { prefix: "chess-", limit: 7, position: FIRST };
    const readPage = async () =>
      expect(await listBoards(fixture.request(), none)).toMatchObject({
        items: [],
        next: { rest: null },
      });
    expect(await countRoundTrips(redis, readPage)).toBeLessThanOrEqual(SCAN_REQUESTS_MAX);
    await fixture.inspect().command(["FLUSHALL"]);
  });
});
