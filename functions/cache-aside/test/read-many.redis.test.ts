import { describe, it, vi } from "vitest";
import { ignoreStalls } from "../../../local/testing/faults/ignore-stalls.ts";
import { inTime } from "../../../local/testing/faults/within-deadline.ts";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { useDirectRedis, useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { FRESH_MS, REVALIDATE_MS } from "../freshness.ts";
import { readItems } from "../read-many.ts";
import { dataKey, type ItemRef } from "../redis/keys.ts";
import { createFixture, formatRead, withLongTimeouts } from "./fixture.ts";
import type { Service } from "./service.ts";

const stores = useTestStores("redis", "postgres");
const direct = useDirectRedis(stores.redis);

const { named, isolate, asked } = createFixture("read-many", () => stores);

/** Creates items whose value is their index. */
async function prepared(name: string, count: number) {
  const items = Array.from({ length: count }, (_, n) => named(`${name}-${n}`));
  const service = isolate();
  await Promise.all(items.map((item, n) => service.put(item, `${n}`)));
  await service.settled();
  return { items, service };
}

async function seenBy(service: Service, items: readonly ItemRef[], deadlineMs?: number) {
  const found = await service.readMany(items, deadlineMs);
  return items.map(({ id }) => formatRead(found.get(id)));
}

const old = FRESH_MS + REVALIDATE_MS + 1_000;

describe("a read of many items", () => {
  it("calls Redis once for the cached items, and Postgres once for the rest", async ({
    expect,
  }) => {
    const { items, service } = await prepared("mixed", 4);
    const all = [...items, named("mixed-none")];
    // The first call of a script sends its source.
    const other = isolate();
    await other.readMany([named("mixed-first")]);
    await other.settled();
    await service.read(all[1] ?? named("-"));
    await service.settled();
    const first = await asked(service, async () => {
      expect(await seenBy(service, all)).toEqual(["miss 0", "hit 1", "miss 2", "miss 3", "miss "]);
    });
    expect(first.inAll).toEqual({ redis: 3, postgres: 1 });
    const second = await asked(service, async () => {
      expect(await seenBy(service, all)).toEqual(["hit 0", "hit 1", "hit 2", "hit 3", "hit "]);
    });
    expect(second.inAll).toEqual({ redis: 1, postgres: 0 });
    expect(service.counts).toMatchObject({ hits: 6, misses: 5, fills: 5, databaseQueries: 2 });
  });

  it("sees every write that was acknowledged before it, and a write during its query", async ({
    expect,
  }) => {
    const { items, service } = await prepared("written", 3);
    const [first = named("-")] = items;
    const held = service.holdNextQuery();
    const context = seenBy(service, items);
    const release = await held;
    await isolate().put(first, '"new"');
    release();
    expect(await context).toEqual(["miss 0", "miss 1", "miss 2"]);
    await service.settled();
    expect(await seenBy(service, items)).toEqual(['miss "new"', "hit 1", "hit 2"]);
  });

  it("loads each item once, however many concurrent reads need it", async ({ expect }) => {
    const { items } = await prepared("herd", 12);
    const service = isolate({ redis: withLongTimeouts(direct) });
    const reads = Array.from({ length: 60 }, (_, n) => {
      const some = items.filter((_, place) => (place + n) % 3 !== 0);
      return n % 5 === 0 ? items.slice(n % 12, (n % 12) + 1) : some;
    });
    const found = await Promise.all(reads.map((some) => seenBy(service, some)));
    await service.settled();
    for (const [n, some] of reads.entries()) {
      const values = found[n]?.map((one) => one.split(" ")[1]);
      expect(values).toEqual(some.map((item) => `${items.indexOf(item)}`));
    }
    expect(service.counts).toMatchObject({ misses: 12, fills: 12 });
  });

  it("is not held up by an item that another read is loading", async ({ expect }) => {
    ignoreStalls();
    const { items } = await prepared("held", 3);
    const service = isolate({ redis: withLongTimeouts(direct) });
    const [first = named("-"), ...rest] = items;
    const held = service.holdNextQuery();
    const slow = service.read(first, 60_000);
    const release = await held;
    // No background work is needed, because loaded items are cached before the read starts waiting.
    const context = { ...service, afterReply: () => {}, count: () => {} };
    const found = await readItems({ ...context, ...service.stores(2_000) }, items);
    const waited = items.map(({ id }) => formatRead(found.get(id)));
    expect(waited).toEqual(["waited", "miss 1", "miss 2"]);
    expect(await seenBy(service, rest)).toEqual(["hit 1", "hit 2"]);
    // The load ends once the next read has waited for it.
    const { attempts, ...ports } = service.stores();
    const sleep = (ms: number) => attempts.sleep(ms).then(release);
    const last = await readItems({ ...context, ...ports, attempts: { ...attempts, sleep } }, items);
    expect(items.map(({ id }) => formatRead(last.get(id)))).toEqual([
      "collapsed 0",
      "hit 1",
      "hit 2",
    ]);
    expect(formatRead(await slow)).toBe("miss 0");
  });

  it("refreshes stale items in the background, with one query", async ({ expect }) => {
    const { items, service } = await prepared("renewed", 3);
    await seenBy(service, items);
    await service.settled();
    service.setAhead(1.1 * FRESH_MS + 1_000);
    const stale = await asked(service, async () => {
      expect(await seenBy(service, items)).toEqual(["stale 0", "stale 1", "stale 2"]);
    });
    expect(stale.inAll).toEqual({ redis: 3, postgres: 1 });
    expect(await seenBy(service, items)).toEqual(["hit 0", "hit 1", "hit 2"]);
  });

  it("reloads old items before responding", async ({ expect }) => {
    const { items, service } = await prepared("old", 2);
    await seenBy(service, items);
    await service.settled();
    service.setAhead(old);
    expect(await seenBy(service, items)).toEqual(["miss 0", "miss 1"]);
  });

  it("does not mistake a bug for an outage of Redis", async ({ expect }) => {
    const { items, service } = await prepared("bug", 2);
    await seenBy(service, items);
    await service.settled();
    const warn = spyOnLog("warn");
    const bug = new TypeError("a bug");
    const count = vi.fn().mockImplementationOnce(() => {
      throw bug;
    });
    const context = { ...service, ...service.stores(), afterReply: () => {}, count };
    await expect(readItems(context, items)).rejects.toBe(bug);
    expect(warn).not.toHaveBeenCalled();
  });

  it("replaces an invalid entry", async ({ expect }) => {
    const { items, service } = await prepared("foreign", 2);
    await seenBy(service, items);
    await service.settled();
    const [first = named("-")] = items;
    await service.stores().redis.command(["SET", dataKey(first), "9 something", "PX", 60_000]);
    expect(await seenBy(service, items)).toEqual(["miss 0", "hit 1"]);
  });
});

describe("a read of many items while a store is unavailable", () => {
  it("returns cached items even if they are old, and fails only for the others", async ({
    expect,
  }) => {
    const { items, service } = await prepared("no-postgres", 3);
    const warn = spyOnLog("warn");
    const [, second = named("-")] = items;
    await seenBy(service, items);
    await service.settled();
    await service.put(second, '"new"');
    await service.settled();
    stores.postgres.faults.add({ target: "postgres", kind: "refuse" });
    expect(await seenBy(service, items, 2_000)).toEqual(["hit 0", "failed", "hit 2"]);
    expect(warn).toHaveBeenCalledWith(expect.stringContaining("are stale or fail (postgres: "));
    service.setAhead(old);
    await service.settled();
    expect(await seenBy(service, items, 2_000)).toEqual(["stale 0", "failed", "stale 2"]);
  });

  it("gets everything from Postgres with one query", async ({ expect }) => {
    const { items } = await prepared("no-redis", 3);
    const service = isolate();
    stores.redis.faults.add({ target: "main", kind: "refuse" });
    const direct = await asked(service, async () => {
      expect(await seenBy(service, items)).toEqual(["bypass 0", "bypass 1", "bypass 2"]);
    });
    expect(direct.inAll.postgres).toBe(1);
  });

  it("responds before its deadline when Postgres is slow", async ({ expect }) => {
    ignoreStalls();
    const { items, service } = await prepared("slow", 2);
    const [first = named("-")] = items;
    await service.read(first);
    await service.settled();
    stores.postgres.faults.add({ target: "postgres", kind: "hang" });
    expect(await inTime(1_000, seenBy(service, items, 1_000))).toEqual(["hit 0", "failed"]);
  });
});
