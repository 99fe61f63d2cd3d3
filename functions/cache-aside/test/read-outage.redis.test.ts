import { describe, it } from "vitest";
import { ignoreStalls } from "../../../local/testing/faults/ignore-stalls.ts";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { createReadLimit } from "../postgres-read-limit.ts";
import { createFixture, formatRead } from "./fixture.ts";

const stores = useTestStores("redis", "postgres");

const { named, isolate, written, cached, asked } = createFixture("outage", () => stores);

describe("without Redis", () => {
  it("a read logs why it bypasses the cache", async ({ expect }) => {
    const { item } = await cached("redis-logged");
    const warn = spyOnLog("warn");
    stores.redis.faults.add({ target: "main", kind: "refuse" });
    await isolate().read(item);
    expect(warn).toHaveBeenCalledWith(expect.stringContaining("bypasses the cache (redis: "));
  });

  for (const kind of ["refuse", "drop-request", "drop-response", "garbage", "error"] as const) {
    it(`reads come from Postgres if Redis fails with ${kind}`, async ({ expect }) => {
      const { item } = await cached(`redis-${kind}`);
      const service = isolate();
      stores.redis.faults.add({ target: "main", kind });
      for (let n = 0; n < 8; n += 1)
        expect(formatRead(await service.read(item))).toBe('bypass "v"');
    });
  }

  it("reads respond before their deadline if Redis is slow", async ({ expect }) => {
    ignoreStalls();
    const { item } = await cached("redis-slow");
    const service = isolate();
    stores.redis.faults.add({ target: "main", kind: "hang" });
    expect(formatRead(await service.read(item, 1_000))).toBe('bypass "v"');
  });

  it("a read in a known outage only probes Redis", async ({ expect }) => {
    ignoreStalls();
    const { item } = await cached("redis-dead");
    const service = isolate();
    stores.redis.faults.add({ target: "main", kind: "drop-request" });
    service.redis.outage.failed("dead", Date.now() - 5_000);
    const { inAll } = await asked(service, () => service.read(item));
    expect(inAll).toEqual({ redis: 1, postgres: 1 });
  });

  it("only a limited number of reads go to Postgres at once, and the others are rejected", async ({
    expect,
  }) => {
    const { item } = await cached("overloaded");
    const service = isolate({ readLimit: createReadLimit(3) });
    stores.redis.faults.add({ target: "main", kind: "refuse" });
    stores.postgres.faults.add({ target: "postgres", kind: "delay", delayMs: 1_500 });
    stores.postgres.http.resetCounters();
    const found = await Promise.all(Array.from({ length: 10 }, () => service.read(item, 10_000)));
    const sources = found.map(formatRead);
    expect(sources.filter((source) => source === 'bypass "v"')).toHaveLength(3);
    expect(sources.filter((source) => source === "overloaded")).toHaveLength(7);
    expect(stores.postgres.http.counters().statements).toBe(3);
  });

  it("a miss is loaded from Postgres if Redis fails before it grants the lease", async ({
    expect,
  }) => {
    const { item } = await cached("dies-between");
    const service = isolate();
    // A read that expects a hit requests the lease separately.
    await service.read(item);
    await isolate().put(item, '"v"');
    stores.redis.faults.add({ target: "main", kind: "drop-request", skip: 1 });
    expect(formatRead(await service.read(item))).toBe('bypass "v"');
  });
});

describe("without Postgres", () => {
  it("cached items are served, and others fail instead of being reported as missing", async ({
    expect,
  }) => {
    const { item } = await cached("postgres-dead");
    const service = isolate();
    stores.postgres.faults.add({ target: "postgres", kind: "refuse" });
    expect(formatRead(await service.read(item))).toBe('hit "v"');
    await expect(service.read(named("not-cached"))).rejects.toMatchObject({
      dependency: "postgres",
      fault: "unreachable",
    });
  });

  it("a malformed response is not cached", async ({ expect }) => {
    const { item } = await written("postgres-garbage");
    const service = isolate();
    stores.postgres.faults.add({ target: "postgres", kind: "garbage", count: 3 });
    await expect(service.read(item)).rejects.toMatchObject({ fault: "garbage" });
    await service.settled();
    expect(formatRead(await service.read(item))).toBe('miss "v"');
  });
});
