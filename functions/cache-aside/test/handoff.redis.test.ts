/**
 * @module
 * Reads of an item that is invalidated during every load. `slow-loader.redis.test.ts` covers `kv.cached`.
 */
import { describe, inject, it } from "vitest";
import { clockedRedis } from "../../../local/testing/stores/store-clock.ts";
import type { RedisPort } from "../../../shared/redis/port.ts";
import { fillItem, invalidateItems, leaseItem, releaseItem } from "../redis/cache.ts";
import { loadKeys } from "../redis/keys.ts";
import { formatRead } from "./fixture.ts";
import { itemsOf } from "./names.ts";
import { createService } from "./service.ts";

const addresses = { redis: inject("redis"), databaseUrl: inject("postgres").databaseUrl };
const named = itemsOf("handoff");

function busyItem() {
  const item = named(crypto.randomUUID());
  const time = { nowMs: Date.now() };
  const redis = clockedRedis(createService(addresses).stores(60_000).redis, () => ++time.nowMs);
  const lease = (token: string, cursor?: string) =>
    leaseItem(redis, item, { token, mode: "absent", cursor, timeoutMs: 10_000 });
  const invalidate = () => invalidateItems(redis, [item]);

  /** Invalidates the item, and starts a load that will return `value`. */
  const startLoad = async (value: string) => {
    await invalidate();
    const leased = await lease(value);
    if (leased.kind !== "granted") throw new Error(leased.kind);
    const grant = { token: value, grant: leased.grant };
    const entry = { version: "1", value, loadedAtMs: 1, freshUntilMs: 2, loadMs: 0 };
    return {
      fill: () => fillItem(redis, item, { ...grant, entry, retentionMs: 60_000 }),
      release: () => releaseItem(redis, item, grant),
    };
  };

  /** Starts a read that must wait. Returns a function that polls again. */
  const startWaiter = async () => {
    const token = crypto.randomUUID();
    let leased = await lease(token);
    const poll = async () => {
      if (leased.kind !== "held") throw new Error(leased.kind);
      leased = await lease(token, leased.cursor);
      return leased.kind === "handoff" ? leased.entry.value : leased.kind;
    };
    return poll;
  };
  return { item, time, redis, invalidate, startLoad, startWaiter };
}

describe.for(["before", "after"])("if a write comes just %s every fill", (order) => {
  it.for(["single", "batch"])("a %s read ends with the first load", async (kind, { expect }) => {
    const { item, redis, invalidate, startLoad } = busyItem();
    let loads = 1;
    let load = await startLoad("1");
    /** After each of the read's polls, one load ends, and a rival takes the next lease. */
    const contended: RedisPort = {
      command: redis.command,
      async script(...call) {
        const reply = await redis.script(...call);
        if (order === "before") await invalidate();
        expect(await load.fill()).toBe(order === "after");
        load = await startLoad(String(++loads));
        return reply;
      },
    };
    const service = createService(addresses, { redis: contended });
    const read =
      kind === "single" ? await service.read(item) : (await service.readMany([item])).get(item.id);
    expect([formatRead(read), service.counts.databaseQueries]).toEqual(["collapsed 1", 0]);
  });
});

describe("the result of a revoked load", () => {
  it.for([0, -500])(
    "reaches no read that began after the invalidation, with the clock moved by %i ms",
    async (stepMs, { expect }) => {
      const { time, startLoad, startWaiter } = busyItem();
      const old = await startLoad("old");
      const early = await startWaiter();
      time.nowMs += stepMs;
      await startLoad("new");
      const late = await startWaiter();
      time.nowMs += 600;
      await old.fill();
      expect([await early(), await late()]).toEqual(["old", "held"]);
    },
  );

  it("serves the waiters of earlier loads, and is not replaced by their results", async ({
    expect,
  }) => {
    const { invalidate, startLoad, startWaiter } = busyItem();
    const old = await startLoad("old");
    const early = await startWaiter();
    const next = await startLoad("new|er");
    const late = await startWaiter();
    await invalidate();
    await next.fill();
    expect(await early()).toBe("new|er");
    await old.fill();
    expect(await late()).toBe("new|er");
  });

  it("is stored only if a read has waited, and only briefly", async ({ expect }) => {
    const { item, redis, invalidate, startLoad, startWaiter } = busyItem();
    const [data, , awaited, handoff] = loadKeys(item);
    const alone = await startLoad("alone");
    const shared = await startLoad("shared");
    await startWaiter();
    await invalidate();
    await alone.fill();
    expect(await redis.command(["EXISTS", handoff])).toBe(0);
    await shared.fill();
    expect(await redis.command(["EXISTS", data])).toBe(0);
    expect(await redis.command(["PTTL", handoff])).toSatisfy((ms) => ms > 0 && ms < 11_000);
    expect(await redis.command(["PTTL", awaited])).toBeGreaterThan(0);
  });
});

it("a waiting read takes a revoked lease at once, because a handoff may never come", async ({
  expect,
}) => {
  const { invalidate, startLoad, startWaiter } = busyItem();
  const first = await startLoad("first");
  const poll = await startWaiter();
  const second = await startLoad("second");
  await poll();
  await invalidate();
  await Promise.all([first.release(), second.release()]);
  expect(await poll()).toBe("granted");
});
