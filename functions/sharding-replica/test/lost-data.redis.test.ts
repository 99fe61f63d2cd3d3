import { beforeEach, describe, expect, it } from "vitest";
import { ROLLBACK_MS } from "../../../durable-objects/sharding-replica/migrate.ts";
import { SourceLost } from "../../../durable-objects/sharding-replica/move-slots.ts";
import type { MoveStep } from "../../../durable-objects/sharding-replica/rows.ts";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { useBareRedis, useDirectRedis } from "../../../local/testing/stores/use-test-stores.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import { shardKeys } from "../../../shared/protocols/sharding-replica/keys.ts";
import { locateSlot, MAP_TTL_MS } from "../../../shared/protocols/sharding-replica/shard-map.ts";
import type { RedisPort } from "../../../shared/redis/port.ts";
import { toMember } from "../redis/records.ts";
import { createFixture, type Fixture, newSession } from "./fixture.ts";

const SHARDS = ["a", "b", "c", "d"].map((id) => ({ id, primary: "main", replicas: [] }));
const KEYS = Array.from({ length: 30 }, (_, index) => `key-${index}`);

const redis = useDirectRedis();
const other = useBareRedis();
let fixture: Fixture;

beforeEach(() => {
  fixture = createFixture({ sql: memorySql(), shards: SHARDS, redisNamed: () => redis });
});

async function shardOf(key: string): Promise<string> {
  const reply = await fixture.directory.map();
  if (reply.kind !== "map") throw new Error(reply.kind);
  return locateSlot(reply.map, toMember("test", key).slot).shard.id;
}

/** Deletes all data of a shard. */
async function empty(shard: string): Promise<void> {
  const keys = shardKeys(fixture.instance, shard);
  await redis.command(["DEL", ...keys.stripes()]);
  for (const key of KEYS) await redis.command(["DEL", keys.record(toMember("test", key).member)]);
}

async function filled(): Promise<void> {
  for (const key of KEYS) {
    // A write that misses its deadline is reported, not thrown. Its key would later look like a lost write.
    const result = await fixture.isolate().put(newSession(), key, key);
    expect(result, key).toMatchObject({ kind: "decided" });
  }
}

describe("a shard that comes back empty", () => {
  it("rejects its keys until an operator accepts the loss", async ({ expect }) => {
    await filled();
    await empty("b");
    const worker = fixture.isolate();
    const session = newSession();
    for (const key of KEYS) {
      const kind = (await shardOf(key)) === "b" ? "lost" : "read";
      expect([key, (await worker.get(session, key)).kind]).toEqual([key, kind]);
      if (kind === "lost") expect((await worker.put(session, key, "new")).kind).toBe("lost");
    }
    expect(await fixture.directory.acceptLoss()).toBeGreaterThan(300);
    expect(await fixture.directory.acceptLoss()).toBe(0);
    for (const key of KEYS) {
      const wanted = (await shardOf(key)) === "b" ? null : key;
      expect([key, await worker.textOf(session, key)]).toEqual([key, wanted]);
    }
  });
});

describe("a bootstrap that fails", () => {
  type Failure = "down" | "rejects writes" | "loses replies to writes";

  /** Empties the shards a and b, and lets b fail during the first bootstrap. Returns how many slots they own. */
  async function failBootstrap(failure: Failure, directoryRows?: "lost"): Promise<number> {
    let isFailing = false;
    const failing: RedisPort = {
      command: redis.command,
      async script(script, ...call) {
        if (!isFailing || (script.isReadOnly && failure !== "down"))
          return await redis.script(script, ...call);
        if (failure === "loses replies to writes") await redis.script(script, ...call);
        throw new UpstreamError({ dependency: "redis", fault: "timeout", outcome: "unknown" });
      },
    };
    const shards = SHARDS.map((shard) => ({ ...shard, primary: shard.id }));
    const redisNamed = (name: string) => (name === "b" ? failing : redis);
    const sql = memorySql();
    fixture = createFixture({ sql, shards, redisNamed });
    const owners = (await fixture.directory.overview())?.map.owners ?? [];
    await filled();
    await empty("a");
    await empty("b");
    const rows = directoryRows === "lost" ? memorySql() : sql;
    isFailing = true;
    await expect(fixture.replaceDirectory(rows).acceptLoss()).rejects.toThrow("timeout");
    isFailing = false;
    fixture.replaceDirectory(rows);
    return owners.filter((owner) => owner < 2).length;
  }

  it("because a primary is down accepts no loss", async () => {
    await failBootstrap("down");
    for (const key of KEYS) {
      const kind = (await shardOf(key)) === "c" ? "read" : "lost";
      expect((await fixture.isolate().get(newSession(), key)).kind, key).toBe(kind);
    }
  });

  it.for<[Failure, "lost"?]>([
    ["down"],
    ["rejects writes"],
    ["loses replies to writes"],
    ["rejects writes", "lost"],
  ])(
    "leaves it to its retry to report every empty slot: %s, %s",
    async ([failure, directoryRows]) => {
      const warnings = spyOnLog("warn");
      const lostSlots = await failBootstrap(failure, directoryRows);
      expect(await fixture.directory.acceptLoss()).toBe(lostSlots);
      expect(warnings).toHaveBeenCalledWith(expect.stringMatching(/shard "b": 34\d slots/));
      expect(await fixture.directory.acceptLoss()).toBe(0);
      for (const key of KEYS) {
        const value = (await shardOf(key)) === "c" ? key : null;
        expect(await fixture.isolate().textOf(newSession(), key), key).toBe(value);
      }
    },
  );
});

describe("a shard whose address changes", () => {
  it("is served by one database at a time, and the other one is reported as lost", async ({
    expect,
  }) => {
    const databases = { first: redis, second: other.port };
    let address: keyof typeof databases = "first";
    const shards = [{ id: "a", primary: "a", replicas: [] }];
    fixture = createFixture({ sql: memorySql(), shards, redisNamed: () => databases[address] });
    const put = async (value: string) =>
      (await fixture.isolate().put(newSession(), "k", value)).kind;
    const get = async () => (await fixture.isolate().get(newSession(), "k")).kind;
    await put("first");
    address = "second";
    expect([await put("rejected"), await get()]).toEqual(["lost", "lost"]);
    await fixture.directory.acceptLoss();
    expect(await put("second")).toBe("decided");
    address = "first";
    expect([await put("rejected"), await get()]).toEqual(["lost", "lost"]);
    expect(await fixture.directory.acceptLoss()).toBe(0);
    expect(await fixture.isolate().textOf(newSession(), "k")).toBe("first");
    address = "second";
    expect(await put("rejected")).toBe("lost");
  });
});

describe("a migration from a former primary that is configured again", () => {
  it.for<[MoveStep, "finishes" | "is rolled back"]>([
    ["planned", "finishes"],
    ["switching", "finishes"],
    ["switching", "is rolled back"],
  ])("stalls at the step %s, and %s once the address is corrected", async ([step, ending]) => {
    spyOnLog("warn");
    const sql = memorySql();
    let primary: RedisPort = redis;
    let isMisconfigured = false;
    let aheadMs = 0;
    const redisNamed = (name: string) => {
      const isAtStep = () =>
        sql.exec("SELECT slot FROM moves WHERE step = ?", step).toArray().length > 0;
      return name === "b" || (isMisconfigured && isAtStep()) ? redis : primary;
    };
    const shards = ["a", "b"].map((id) => ({ id, primary: id, replicas: [] }));
    fixture = createFixture({ sql, shards, redisNamed, clock: () => Date.now() + aheadMs });
    const { directory } = fixture;
    await filled();
    primary = other.port;
    await directory.acceptLoss();
    for (const key of KEYS) await fixture.isolate().put(newSession(), key, "new");
    await directory.start("leave", "a");
    isMisconfigured = true;
    await expect(directory.work()).rejects.toThrow(SourceLost);
    if (ending === "is rolled back") directory.rollBack("latest");
    await expect(directory.work()).rejects.toThrow(SourceLost);
    expect(directory.migration("latest")).toMatchObject({
      movedSlots: 0,
      trouble: expect.stringContaining("Shard a has lost"),
    });
    isMisconfigured = false;
    while ((await directory.work()) !== null) aheadMs += ROLLBACK_MS;
    for (const key of KEYS) expect(await fixture.isolate().textOf(newSession(), key)).toBe("new");
  });
});

describe("a directory that comes back empty", () => {
  it("rebuilds the map from the marks, even in the middle of a migration", async ({ expect }) => {
    await filled();
    const before = await fixture.directory.map();
    const started = await fixture.directory.start("join", "d");
    expect(started.kind).toBe("started");
    await fixture.directory.work();
    const moved = await fixture.directory.map();
    fixture.replaceDirectory(memorySql());
    const after = await fixture.directory.map();
    if (before.kind !== "map" || moved.kind !== "map" || after.kind !== "map") throw new Error();
    expect(after.map.epoch).toBeGreaterThan(moved.map.epoch);
    const ownersOf = ({ map }: typeof after) =>
      map.owners.map((_, slot) => locateSlot(map, slot).shard.id);
    expect(ownersOf(after)).toEqual(ownersOf(moved));
    expect(ownersOf(after)).not.toEqual(ownersOf(before));
    for (const key of KEYS) expect(await fixture.isolate().textOf(newSession(), key)).toBe(key);
  });

  it("serves nothing when a shard has come back empty too", async ({ expect }) => {
    await filled();
    await empty("b");
    fixture.replaceDirectory(memorySql());
    expect(await fixture.directory.map()).toEqual({ kind: "data_lost" });
    expect(await fixture.directory.acceptLoss()).toBeGreaterThan(300);
    expect(await fixture.directory.map()).toMatchObject({ kind: "map" });
    const shown = new Set<string | null>();
    for (const key of KEYS) shown.add(await fixture.isolate().textOf(newSession(), key));
    expect(shown.has(null)).toBe(true);
    expect(shown.size).toBeGreaterThan(10);
  });
});

describe("a directory that cannot be reached", () => {
  it("stops writes after some seconds, and reads after a minute", async ({ expect }) => {
    let aheadMs = 0;
    const workerClock = () => Date.now() + aheadMs;
    const parts = { sql: memorySql(), shards: SHARDS, redisNamed: () => redis, workerClock };
    const cut = createFixture(parts);
    const worker = cut.isolate();
    const session = newSession();
    await worker.put(session, "k", "1");
    cut.cutOff();
    expect((await worker.put(session, "k", "2")).kind).toBe("decided");
    aheadMs = MAP_TTL_MS;
    expect(await worker.textOf(session, "k")).toBe("2");
    await expect(worker.put(session, "k", "3")).rejects.toThrow("durable-object");
    await expect(worker.textOf(session, "k", "primary")).rejects.toThrow("durable-object");
    aheadMs = 60_000;
    await expect(worker.textOf(session, "k")).rejects.toThrow("durable-object");
  });
});
