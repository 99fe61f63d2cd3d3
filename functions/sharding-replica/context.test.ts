import { describe, it } from "vitest";
import { boundedCache } from "../../shared/kernel/bounded-cache.ts";
import { deadlineAfter } from "../../shared/kernel/deadline.ts";
import { MAP_TTL_MS } from "../../shared/protocols/sharding-replica/shard-map.ts";
import {
  type CachedMap,
  currentMap,
  LATENCY_CACHE,
  MAP_CACHE,
  type ShardingContext,
} from "./context.ts";

/** An isolate whose directory raises the epoch with each call. */
function isolate() {
  const state = { nowMs: 1_000_000, fetches: 0 };
  const later: ((context: ShardingContext) => Promise<unknown>)[] = [];
  const clock = () => state.nowMs;
  const context: ShardingContext = {
    instance: "test",
    tenant: "test",
    attempts: {
      deadline: deadlineAfter(clock, 1_000),
      clock,
      random: () => 0,
      sleep: async () => {},
    },
    redisNamed: () => {
      throw new Error("no database is asked");
    },
    fetchMap: async () => ({ epoch: ++state.fetches, shards: [], owners: [], since: [] }),
    maps: boundedCache<CachedMap>(MAP_CACHE),
    loads: boundedCache<number>(LATENCY_CACHE),
    afterReply: (work) => later.push(work),
  };
  return { state, access: context, later };
}

const epochOf = async (context: ShardingContext) => (await currentMap(context)).epoch;

describe("the cached shard map", () => {
  it("is refreshed in the background before it expires, by one request only", async ({
    expect,
  }) => {
    const { state, access: context, later } = isolate();
    expect(await epochOf(context)).toBe(1);
    state.nowMs += 0.9 * MAP_TTL_MS;
    expect([await epochOf(context), await epochOf(context)]).toEqual([1, 1]);
    expect([later.length, state.fetches]).toEqual([1, 1]);
    await later[0]?.(context);
    state.nowMs += 0.5 * MAP_TTL_MS;
    expect([await epochOf(context), state.fetches]).toEqual([2, 2]);
  });

  it("is never used after it has expired, even if its refresh failed", async ({ expect }) => {
    const { state, access: context } = isolate();
    await epochOf(context);
    state.nowMs += 0.9 * MAP_TTL_MS;
    await epochOf(context);
    state.nowMs += 0.1 * MAP_TTL_MS;
    expect(await epochOf(context)).toBe(2);
  });
});
