import { beforeEach, describe, it } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { startReplicatedShards } from "../../../local/testing/stores/replicated-shards.ts";
import { clockedRedis } from "../../../local/testing/stores/store-clock.ts";
import { useDirectRedis } from "../../../local/testing/stores/use-test-stores.ts";
import { FENCE_RETENTION_MS } from "../../../shared/protocols/records/write-conditions.ts";
import { shardKeys } from "../../../shared/protocols/sharding-replica/keys.ts";
import { TOMBSTONE_MS } from "../../../shared/protocols/sharding-replica/sequence.ts";
import { parseSession, Session } from "../consistency-token.ts";
import { toMember } from "../redis/records.ts";
import { createFixture, type Fixture, newOp, newSession } from "./fixture.ts";

const MINUTE_MS = 60_000;
const REPLICAS = [{ id: "r", database: "replica" }];
const SHARDS = ["a", "b", "c", "d"].map((id) => ({ id, primary: id, replicas: REPLICAS }));
const KEYS = Array.from({ length: 60 }, (_, index) => `key-${index}`);

const redis = useDirectRedis();
let fixture: Fixture;
let nowMs: number;
/** How far the clocks of some databases are ahead. All are the same Redis. */
let aheadMs: Record<string, number>;

beforeEach(() => {
  nowMs = Date.now();
  aheadMs = {};
  fixture = createFixture({
    sql: memorySql(),
    shards: SHARDS,
    redisNamed: (name) => clockedRedis(redis, () => nowMs + (aheadMs[name] ?? 0)),
    clock: () => nowMs,
    workerClock: () => nowMs,
  });
});

async function finish(): Promise<string | undefined> {
  for (let waitMs = await fixture.directory.work(); waitMs !== null;) {
    nowMs += waitMs;
    waitMs = await fixture.directory.work();
  }
  return fixture.directory.migration("latest")?.phase;
}

/** The time to live of each Redis key that one key has on its shards. */
async function lifetimes(key: string) {
  const { member, slot } = toMember("test", key);
  const names = SHARDS.map(({ id }) => shardKeys(fixture.instance, id)).flatMap((keys) => [
    ["record", keys.record(member)],
    ["live", keys.live(slot)],
    ["expiring", keys.expiring(slot)],
    ["dead", keys.dead(slot)],
  ]);
  const found: Record<string, number> = {};
  for (const [name = "", stored = ""] of names) {
    const endsAtMs = Number(await redis.command(["PEXPIRETIME", stored]));
    if (endsAtMs !== -2) found[name] = endsAtMs === -1 ? endsAtMs : endsAtMs - nowMs;
  }
  return found;
}

describe("a value that expires", () => {
  it("is readable until it expires, and never afterwards", async ({ expect }) => {
    const worker = fixture.isolate();
    const session = newSession();
    await worker.put(session, "k", "1", { ttlMs: MINUTE_MS });
    nowMs += MINUTE_MS - 1;
    expect(await worker.get(session, "k")).toMatchObject({ found: { expiresInMs: 1 } });
    nowMs += 1;
    for (const from of ["replica", "primary", "any"] as const) {
      expect(await worker.get(session, "k", from)).toMatchObject({ found: null, isReset: false });
      expect(await fixture.isolate().textOf(newSession(), "k", from)).toBeNull();
    }
    // An expired key is not a sign that a replica is behind.
    expect(await worker.get(session, "k")).toMatchObject({ servedBy: { role: "replica" } });
  });

  it("counts as absent when a write has a condition", async ({ expect }) => {
    const worker = fixture.isolate();
    const first = await worker.put(newSession(), "k", "1", { ttlMs: 5 });
    const version = first.kind === "decided" && "version" in first.written && first.written.version;
    nowMs += 5;
    for (const condition of [
      { kind: "exists" },
      { kind: "version", version: String(version) },
    ] as const) {
      const rejected = { written: { kind: "refused", version: null } };
      expect(await worker.put(newSession(), "k", "2", { condition })).toMatchObject(rejected);
      expect(await worker.textOf(newSession(), "k")).toBeNull();
    }
    const created = { written: { kind: "written", isCreated: true } };
    const condition = { kind: "absent" } as const;
    expect(await worker.put(newSession(), "k", "2", { condition })).toMatchObject(created);
    nowMs += MINUTE_MS;
    expect(await worker.textOf(newSession(), "k")).toBe("2");
  });

  it("is not resurrected by a late copy of its write", async ({ expect }) => {
    const worker = fixture.isolate();
    const op = newOp();
    const first = await worker.put(newSession(), "k", "1", { op, ttlMs: 5 });
    nowMs += 1_000;
    expect(await worker.put(newSession(), "k", "1", { op, ttlMs: 5 })).toEqual(first);
    expect(await worker.textOf(newSession(), "k")).toBeNull();
  });

  it("still protects its key with the fencing token that it was written under", async ({
    expect,
  }) => {
    const under = (number: number) =>
      ({ condition: { kind: "none", fence: { lock: "jobs/lock", number } } }) as const;
    const worker = fixture.isolate();
    await worker.put(newSession(), "k", "1", { ...under(8), ttlMs: 5 });
    expect((await lifetimes("k"))["record"]).toBe(5 + FENCE_RETENTION_MS);
    nowMs += MINUTE_MS;
    const stale = { written: { kind: "stale_fence", highest: 8 } };
    expect(await worker.put(newSession(), "k", "2", under(7))).toMatchObject(stale);
  });

  it("leaves nothing in Redis, even if it is never read again", async ({ expect }) => {
    const worker = fixture.isolate();
    const endMs = MINUTE_MS + TOMBSTONE_MS;
    await worker.put(newSession(), "k", "1", { ttlMs: MINUTE_MS });
    expect(await lifetimes("k")).toEqual({ record: endMs, expiring: endMs });
  });

  it("looks like a deleted key to a version without expiry support", async ({ expect }) => {
    const worker = fixture.isolate();
    const { member } = toMember("test", "k");
    const { written } = (await worker.put(newSession(), "k", "1", { ttlMs: 5 })) as {
      written: { version: string };
    };
    const records = SHARDS.map(({ id }) => shardKeys(fixture.instance, id).record(member));
    const stored = await Promise.all(records.map((name) => redis.command(["EXISTS", name])));
    const record = records[stored.indexOf(1)] ?? "";
    expect(await redis.command(["HGET", record, "v"])).toBeNull();
    // What that version does when it deletes the key, and when it writes it.
    const change = written.version.replace(".", ".9");
    await redis.command(["HSET", record, "c", change, "o", ""]);
    expect(await worker.textOf(newSession(), "k")).toBeNull();
    const value = ["v", change, "t", "text/plain", "b", btoa("2")] as const;
    await redis.command(["HSET", record, "c", change, "o", "", ...value]);
    await redis.command(["PERSIST", record]);
    nowMs += MINUTE_MS;
    expect(await worker.textOf(newSession(), "k")).toBe("2");
  });

  it("is permanent after a write without a TTL, and vice versa", async ({ expect }) => {
    const worker = fixture.isolate();
    await worker.put(newSession(), "k", "1", { ttlMs: MINUTE_MS });
    await worker.put(newSession(), "k", "2");
    expect(await lifetimes("k")).toEqual({ record: -1, live: -1 });
    expect(await worker.get(newSession(), "k")).not.toHaveProperty("found.expiresInMs");
    await worker.put(newSession(), "k", "3", { ttlMs: MINUTE_MS });
    await worker.put(newSession(), "k", "4", { ttlMs: 2 * MINUTE_MS });
    const endMs = 2 * MINUTE_MS + TOMBSTONE_MS;
    expect(await lifetimes("k")).toEqual({ record: endMs, expiring: endMs });
    await worker.delete(newSession(), "k");
    expect(Object.keys(await lifetimes("k"))).toEqual(["record", "dead"]);
  });
});

describe("a session that has found a key expired", () => {
  it("does not see it again on a database whose clock is behind", async ({ expect }) => {
    const worker = fixture.isolate();
    const session = newSession();
    await worker.put(session, "k", "1", { ttlMs: 500 });
    aheadMs = { replica: 600 };
    expect(await worker.textOf(session, "k", "replica")).toBeNull();
    const later = parseSession(session.toString()) ?? new Session();
    expect(await worker.textOf(later, "k", "primary")).toBeNull();
    expect(await worker.textOf(newSession(), "k", "primary")).toBe("1");
  });

  it("ignores a clock that is wrong by an hour", async ({ expect }) => {
    const worker = fixture.isolate();
    const session = newSession();
    await worker.put(session, "k", "1", { ttlMs: 3_600_000 });
    aheadMs = { replica: 3_600_000 };
    expect(await worker.textOf(session, "k", "replica")).toBeNull();
    await worker.put(session, "other", "1", { ttlMs: MINUTE_MS });
    expect(await worker.textOf(session, "other", "primary")).toBe("1");
  });
});

describe("values that expire while their slots move", () => {
  const shown = async () => {
    const values = new Set<string | null>();
    for (const key of KEYS)
      values.add(await fixture.isolate().textOf(newSession(), key, "primary"));
    return values;
  };

  it("are moved with their expiry, and moved back after a rollback", async ({ expect }) => {
    for (const key of KEYS) {
      await fixture.isolate().put(newSession(), key, "for good");
      await fixture.isolate().put(newSession(), key, "1", { ttlMs: 10 * MINUTE_MS });
    }
    await fixture.directory.start("join", "d");
    await fixture.directory.work();
    expect(fixture.directory.migration("latest")).toMatchObject({ movedSlots: 256 });
    expect(await shown()).toEqual(new Set(["1"]));
    fixture.directory.rollBack("latest");
    expect(await finish()).toBe("rolled_back");
    expect(await shown()).toEqual(new Set(["1"]));
    await fixture.directory.start("join", "d");
    expect(await finish()).toBe("done");
    expect(await shown()).toEqual(new Set(["1"]));
    nowMs += 10 * MINUTE_MS;
    expect(await shown()).toEqual(new Set([null]));
  });

  it("do not come back when they expire before a rollback", async ({ expect }) => {
    for (const key of KEYS) await fixture.isolate().put(newSession(), key, "for good");
    await fixture.directory.start("join", "d");
    await fixture.directory.work();
    for (const key of KEYS) await fixture.isolate().put(newSession(), key, "1", { ttlMs: 5 });
    nowMs += 5;
    expect(await shown()).toEqual(new Set([null]));
    fixture.directory.rollBack("latest");
    expect(await finish()).toBe("rolled_back");
    expect(await shown()).toEqual(new Set([null]));
  });

  it("do not come back on a shard whose clock is behind", async ({ expect }) => {
    for (const key of KEYS) await fixture.isolate().put(newSession(), key, "1", { ttlMs: 5_000 });
    aheadMs = { a: 5_000, b: 5_000, c: 5_000 };
    expect(await shown()).toEqual(new Set([null]));
    await fixture.directory.start("join", "d");
    await fixture.directory.work();
    expect(fixture.directory.migration("latest")).toMatchObject({ movedSlots: 256 });
    expect(await shown()).toEqual(new Set([null]));
  });
});

describe("values that expire on a shard whose replica is promoted", () => {
  it("expire at the same time as before", async ({ expect }) => {
    const pairs = await startReplicatedShards(["a"]);
    try {
      const redisNamed = (name: string) => clockedRedis(pairs.redisNamed(name), () => nowMs);
      const { shards } = pairs;
      const directorySleep = async () => undefined;
      const clocks = { workerClock: () => nowMs, directorySleep };
      const own = createFixture({ sql: memorySql(), shards, redisNamed, ...clocks });
      const worker = own.isolate();
      await worker.put(newSession(), "k", "1", { ttlMs: MINUTE_MS });
      await pairs.caughtUp();
      await pairs.killPrimary("a");
      expect(await own.directory.promote("a", { acceptLoss: true })).toMatchObject({
        kind: "promoted",
      });
      nowMs += MINUTE_MS - 1;
      const found = { expiresInMs: 1 };
      expect(await own.isolate().get(newSession(), "k", "primary")).toMatchObject({ found });
      nowMs += 1;
      expect(await own.isolate().textOf(newSession(), "k", "primary")).toBeNull();
    } finally {
      await pairs.stop();
    }
  });
});
