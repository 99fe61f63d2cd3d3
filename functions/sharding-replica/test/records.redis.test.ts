import { Redis } from "ioredis";
import { afterAll, beforeAll, describe, inject, it } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { useDirectRedis } from "../../../local/testing/stores/use-test-stores.ts";
import { shardKeys } from "../../../shared/protocols/sharding-replica/keys.ts";
import {
  SEQUENCES_PER_MS,
  TOMBSTONE_MS,
} from "../../../shared/protocols/sharding-replica/sequence.ts";
import { toMember, writeRecords } from "../redis/records.ts";
import { createFixture, type Fixture, newOp, newSession } from "./fixture.ts";

const SHARDS = ["a", "b", "c", "d"].map((id) => ({ id, primary: "main", replicas: [] }));

const redis = useDirectRedis();
let raw: Redis;
let fixture: Fixture;

beforeAll(() => {
  raw = new Redis(inject("redis").port);
  fixture = createFixture({ sql: memorySql(), shards: SHARDS, redisNamed: () => redis });
});
afterAll(() => raw.disconnect());

async function keysOf(key: string) {
  const { member, slot } = toMember("test", key);
  const reply = await fixture.directory.map();
  if (reply.kind !== "map") throw new Error(reply.kind);
  const { shards, owners } = reply.map;
  const keys = shardKeys(fixture.instance, shards[owners[slot] ?? 0]?.id ?? "");
  return {
    keys,
    stripe: keys.stripe(slot),
    record: keys.record(member),
    live: keys.live(slot),
    dead: keys.dead(slot),
  };
}

describe("a write", () => {
  it("gives each record a unique version and no TTL", async ({ expect }) => {
    const worker = fixture.isolate();
    const session = newSession();
    const first = await worker.put(session, "k", "1");
    expect(first).toMatchObject({ written: { kind: "written", isCreated: true } });
    const second = await worker.put(session, "k", "2");
    expect(second).toMatchObject({ written: { kind: "written", isCreated: false } });
    expect(first).not.toEqual(second);
    expect(await worker.textOf(session, "k")).toBe("2");
    const { record, live } = await keysOf("k");
    expect([await raw.pttl(record), await raw.pttl(live)]).toEqual([-1, -1]);
  });

  it("that deletes a key leaves a tombstone with a TTL, which the next write removes", async ({
    expect,
  }) => {
    const worker = fixture.isolate();
    const session = newSession();
    await worker.put(session, "gone", "1");
    expect(await worker.delete(session, "gone")).toMatchObject({ written: { kind: "deleted" } });
    expect(await worker.textOf(session, "gone")).toBeNull();
    const { record, live, dead } = await keysOf("gone");
    for (const key of [record, dead]) {
      const ttlMs = await raw.pttl(key);
      expect(ttlMs).toBeGreaterThan(TOMBSTONE_MS - 10_000);
      expect(ttlMs).toBeLessThanOrEqual(TOMBSTONE_MS);
    }
    expect(await raw.zcard(live)).toBe(0);
    expect(await worker.put(session, "gone", "2")).toMatchObject({ written: { isCreated: true } });
    expect(await raw.pttl(record)).toBe(-1);
  });

  it("that is retried changes nothing, even after a deletion", async ({ expect }) => {
    const worker = fixture.isolate();
    const session = newSession();
    const op = newOp();
    const first = await worker.put(session, "again", "1", { op });
    await worker.delete(session, "again");
    expect(await worker.put(session, "again", "1", { op })).toEqual(first);
    expect(await worker.textOf(session, "again")).toBeNull();
  });

  it("that was rejected stays rejected when it is retried", async ({ expect }) => {
    const worker = fixture.isolate();
    const session = newSession();
    const op = newOp();
    const condition = { kind: "exists" } as const;
    const rejected = { written: { kind: "refused", version: null } };
    expect(await worker.put(session, "cond", "1", { op, condition })).toMatchObject(rejected);
    await worker.put(session, "cond", "2");
    expect(await worker.put(session, "cond", "1", { op, condition })).toMatchObject(rejected);
    expect(await worker.textOf(session, "cond")).toBe("2");
  });

  it("changes no record when the index of its slot accepts no more keys", async ({ expect }) => {
    const { keys, live, record } = await keysOf("full");
    const write = () =>
      writeRecords(redis, keys, {
        writes: [{ ...toMember("test", "full"), content: { valueBase64: "", contentType: "x" } }],
        conditions: { op: newOp(), condition: { kind: "none" }, expiresAtMs: Date.now() + 60_000 },
        timeoutMs: 5_000,
      });
    await raw.set(live, "no index");
    await expect(write()).rejects.toThrow();
    expect(await raw.exists(record)).toBe(0);
    await raw.del(live);
    expect(await write()).toMatchObject({ writes: [{ written: { isCreated: true } }] });
    expect(await raw.zcard(live)).toBe(1);
  });

  it("gets a higher sequence than the last one, even if the clock of Redis was set back", async ({
    expect,
  }) => {
    const worker = fixture.isolate();
    const session = newSession();
    await worker.put(session, "clock", "1");
    const { stripe } = await keysOf("clock");
    const aheadMs = 3_600_000;
    const last = Number(await raw.hget(stripe, "last")) + aheadMs * SEQUENCES_PER_MS;
    await raw.hset(stripe, "last", last);
    await worker.put(session, "clock", "2");
    await worker.put(session, "clock", "3");
    expect(Number(await raw.hget(stripe, "last"))).toBe(last + 2);
    expect(await worker.textOf(session, "clock")).toBe("3");
  });
});
