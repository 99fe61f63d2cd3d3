import { describe, it } from "vitest";
import { ignoreStalls } from "../../../local/testing/faults/ignore-stalls.ts";
import { inTime } from "../../../local/testing/faults/within-deadline.ts";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { useDirectRedis, useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { encodeEntry } from "../entry.ts";
import { FRESH_MS, REVALIDATE_MS, STALE_IF_ERROR_MS } from "../freshness.ts";
import { dataKey, type ItemRef, leaseKey } from "../redis/keys.ts";
import { createFixture, formatRead, withLongTimeouts } from "./fixture.ts";

const stores = useTestStores("redis", "postgres");
const direct = useDirectRedis(stores.redis);

const { named, isolate, written, cached, asked } = createFixture("read", () => stores);

describe("a read", () => {
  it("is a miss that fills the cache, and then a hit", async ({ expect }) => {
    const { item, service } = await written("miss-then-hit", '{"a": 1}');
    expect(formatRead(await service.read(item))).toBe('miss {"a": 1}');
    await service.settled();
    expect(formatRead(await service.read(item))).toBe('hit {"a": 1}');
    expect(service.counts).toMatchObject({ misses: 1, hits: 1, fills: 1, databaseQueries: 1 });
  });

  it("costs one Redis round trip for a hit; a miss adds one to Postgres and one after the response", async ({
    expect,
  }) => {
    const { item, service } = await cached("trips");
    const hit = await asked(service, () => service.read(item));
    expect(hit).toEqual({
      inReply: { redis: 1, postgres: 0 },
      inAll: { redis: 1, postgres: 0 },
    });
    await service.put(item, '"w"');
    await service.settled();
    const miss = await asked(service, () => service.read(item));
    expect(miss.inAll).toEqual({ redis: 2, postgres: 1 });
    expect(miss.inReply.postgres).toBe(1);
  });

  it("caches that an item does not exist, until it is created", async ({ expect }) => {
    ignoreStalls();
    const item = named("absent");
    const service = isolate();
    expect(formatRead(await service.read(item))).toBe("miss ");
    await service.settled();
    const second = await asked(service, async () => {
      expect(await service.read(item)).toMatchObject({ source: "hit", entry: { version: null } });
    });
    expect(second.inAll.postgres).toBe(0);
    await service.put(item, "1");
    expect(formatRead(await service.read(item))).toBe("miss 1");
  });

  it("replaces an entry in an unknown format", async ({ expect }) => {
    const { item, service } = await cached("foreign");
    const data = dataKey(item);
    await service.stores().redis.command(["SET", data, "9 something", "PX", 60_000]);
    expect(formatRead(await service.read(item))).toBe('miss "v"');
    await service.settled();
    expect(formatRead(await service.read(item))).toBe('hit "v"');
  });

  it("returns the right value if the key has another type", async ({ expect }) => {
    const { item, service } = await cached("wrong-type");
    const data = dataKey(item);
    await service.stores().redis.command(["DEL", data]);
    await service.stores().redis.command(["RPUSH", data, "x"]);
    expect(formatRead(await service.read(item))).toBe('bypass "v"');
    await service.put(item, '"w"');
    await service.settled();
    expect(formatRead(await service.read(item))).toBe('miss "w"');
  });
});

describe("many reads at once", () => {
  it("make one query for 500 misses", async ({ expect }) => {
    const { item } = await written("herd");
    const service = isolate({ redis: withLongTimeouts(direct) });
    stores.postgres.http.resetCounters();
    const reads = Array.from({ length: 500 }, () => service.read(item, 10_000));
    const found = await Promise.all(reads);
    await service.settled();
    expect(stores.postgres.http.counters().requests).toBe(1);
    expect(new Set(found.map((f) => f.kind === "item" && f.entry.value))).toEqual(new Set(['"v"']));
    const { misses, coalesced, hits, databaseQueries } = service.counts;
    expect({ misses, databaseQueries }).toEqual({ misses: 1, databaseQueries: 1 });
    expect(misses + coalesced + hits).toBe(500);
  });

  it("wait for a slow query instead of making more", async ({ expect }) => {
    const { item } = await written("slow-herd");
    const service = isolate({ redis: withLongTimeouts(direct) });
    stores.postgres.faults.add({ target: "postgres", kind: "delay", delayMs: 700 });
    stores.postgres.http.resetCounters();
    const found = await Promise.all(Array.from({ length: 50 }, () => service.read(item)));
    await service.settled();
    expect(stores.postgres.http.counters().requests).toBe(1);
    expect(found.map(formatRead).sort()).toEqual([...Array(49).fill('collapsed "v"'), 'miss "v"']);
  });

  it("load the item again if the first read never stores it", async ({ expect }) => {
    const { item, service } = await written("no-fill");
    const { redis: port } = service.stores();
    const [time] = (await port.command(["TIME"])) as string[];
    const newest = Number(time) * 1_000_000 - 700_000;
    await port.command(["SET", leaseKey(item), `${newest} somebody ${newest}`, "PX", 60_000]);
    const found = await service.read(item, 10_000);
    expect(formatRead(found)).toBe('miss "v"');
  });

  it("are rejected if the load takes longer than they can wait", async ({ expect }) => {
    ignoreStalls();
    const { item } = await written("waits-too-long");
    const service = isolate({ redis: withLongTimeouts(direct) });
    const held = service.holdNextQuery();
    const first = service.read(item, 60_000);
    const release = await held;
    expect(formatRead(await service.read(item, 600))).toBe("waited");
    release();
    expect(formatRead(await first)).toBe('miss "v"');
  });

  it("do not wait for a read whose query has failed", async ({ expect }) => {
    const { item } = await written("query-fails");
    const service = isolate({ redis: withLongTimeouts(direct) });
    stores.postgres.faults.add({ target: "postgres", kind: "error", status: 500, count: 3 });
    await expect(service.read(item)).rejects.toMatchObject({ dependency: "postgres" });
    await service.settled();
    expect(formatRead(await service.read(item))).toBe('miss "v"');
  });
});

describe("a stale entry", () => {
  const withLongLeases = () => ({ redis: withLongTimeouts(isolate().stores(60_000).redis) });

  it("is served, and one read refreshes it in the background", async ({ expect }) => {
    const { item, service } = await cached("revalidate", withLongLeases());
    service.setAhead(FRESH_MS + 1_000);
    const first = await asked(service, async () => {
      expect((await Promise.all([1, 2, 3].map(() => service.read(item)))).map(formatRead)).toEqual(
        Array(3).fill('stale "v"'),
      );
    });
    expect(first.inAll.postgres).toBe(1);
    expect(formatRead(await service.read(item))).toBe('hit "v"');
    expect(service.counts).toMatchObject({ stale: 3, fills: 2 });
  });

  it("can be refreshed shortly before it becomes stale", async ({ expect }) => {
    ignoreStalls();
    const { item } = await written("early");
    const service = isolate({ random: () => 0.999 });
    const nowMs = Date.now();
    const times = { loadedAtMs: nowMs - 10_000, freshUntilMs: nowMs + 5_000, loadMs: 1_000 };
    const entry = encodeEntry({ version: "1", value: '"v"', ...times });
    await service.stores().redis.command(["SET", dataKey(item), entry, "PX", 60_000]);
    const early = await asked(service, async () => {
      expect(formatRead(await service.read(item))).toBe('hit "v"');
    });
    expect(early.inAll.postgres).toBe(1);
  });

  it("is refreshed before responding if it is older", async ({ expect }) => {
    const { item, service } = await cached("renew-now");
    service.setAhead(FRESH_MS + REVALIDATE_MS + 1_000);
    expect(formatRead(await service.read(item))).toBe('miss "v"');
  });

  it("is served stale if Postgres is down, and the next reads do not try to load it", async ({
    expect,
  }) => {
    const { item, service } = await cached("stale-if-error", withLongLeases());
    const warn = spyOnLog("warn");
    service.setAhead(FRESH_MS + REVALIDATE_MS + 1_000);
    stores.postgres.faults.add({ target: "postgres", kind: "refuse" });
    expect(formatRead(await service.read(item))).toBe('stale "v"');
    const second = await asked(service, async () => {
      expect(formatRead(await service.read(item))).toBe('stale "v"');
    });
    expect(second.inAll).toEqual({ redis: 2, postgres: 0 });
    expect(warn).toHaveBeenCalledWith(
      expect.stringContaining("a stale item is served (postgres: "),
    );
  });

  it("is served stale well before the deadline when Postgres is slow", async ({ expect }) => {
    ignoreStalls();
    const { item, service } = await cached("stale-if-slow");
    service.setAhead(FRESH_MS + REVALIDATE_MS + 1_000);
    stores.postgres.faults.add({ target: "postgres", kind: "hang", count: 1 });
    expect(formatRead(await inTime(1_700, service.read(item, 2_000)))).toBe('stale "v"');
  });

  it("is not served if it is too old", async ({ expect }) => {
    const { item, service } = await cached("too-old");
    service.setAhead(FRESH_MS + STALE_IF_ERROR_MS + 10_000);
    stores.postgres.faults.add({ target: "postgres", kind: "refuse" });
    await expect(service.read(item)).rejects.toMatchObject({ dependency: "postgres" });
  });
});

describe("a key in Redis", () => {
  it("always has an expiry", async ({ expect }) => {
    const items: ItemRef[] = [(await cached("ttl")).item, named("ttl-absent")];
    const service = isolate();
    for (const item of items) await service.read(item);
    await service.settled();
    const port = service.stores().redis;
    for (const item of items) {
      const ttlMs = Number(await port.command(["PTTL", dataKey(item)]));
      expect(ttlMs).toBeGreaterThan(0);
      expect(ttlMs).toBeLessThanOrEqual(1.1 * FRESH_MS + STALE_IF_ERROR_MS);
    }
  });
});
