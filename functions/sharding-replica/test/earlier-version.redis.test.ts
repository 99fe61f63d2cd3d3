import { beforeEach, describe, it } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { useDirectRedis } from "../../../local/testing/stores/use-test-stores.ts";
import { shardKeys } from "../../../shared/protocols/sharding-replica/keys.ts";
import { TOMBSTONE_MS } from "../../../shared/protocols/sharding-replica/sequence.ts";
import { toMember } from "../redis/records.ts";
import { createFixture, type Fixture, newSession } from "./fixture.ts";

const HOUR_MS = 3_600_000;
const SHARDS = ["a", "b", "c", "d"].map((id) => ({ id, primary: "main", replicas: [] }));

const redis = useDirectRedis();

let fixture: Fixture;
let nowMs: number;
beforeEach(() => {
  nowMs = Date.now();
  fixture = createFixture({
    sql: memorySql(),
    shards: SHARDS,
    redisNamed: () => redis,
    clock: () => nowMs,
  });
});

const put = (key: string, value: string, ttlMs?: number) =>
  fixture.isolate().put(newSession(), key, value, { ttlMs });

/** The Redis keys that store a key on its shard. The key must already exist. */
async function storedAt(key: string) {
  const { member, slot } = toMember("test", key);
  for (const keys of SHARDS.map(({ id }) => shardKeys(fixture.instance, id))) {
    const names = { record: keys.record(member), stripe: keys.stripe(slot) };
    const indexes = { live: keys.live(slot), dead: keys.dead(slot), expiring: keys.expiring(slot) };
    if (await redis.command(["EXISTS", names.record]))
      return { member, slot, ...names, ...indexes };
  }
  throw new Error(`${key} is on no shard`);
}

/** Writes or deletes an expiring key like a version without expiry support, which treats it as a deleted key. */
async function changeByEarlierVersion(key: string, value: string | null): Promise<void> {
  const { member, slot, record, stripe, live, dead } = await storedAt(key);
  const [epoch] = String(await redis.command(["HGET", stripe, String(slot)])).split(" ");
  const sequence = Number(await redis.command(["HINCRBY", stripe, "last", 1]));
  const change = `${epoch}.${sequence}.${slot}`;
  await redis.command(["ZADD", value === null ? dead : live, sequence, member]);
  if (value === null && (await redis.command(["HEXISTS", record, "v"]))) {
    await redis.command(["ZREM", live, member]);
    await redis.command(["DEL", record]);
  }
  await redis.command(["HSET", record, "c", change, "o", ""]);
  if (value === null) await redis.command(["PEXPIRE", record, TOMBSTONE_MS]);
  else {
    await redis.command(["HSET", record, "v", change, "t", "text/plain", "b", btoa(value)]);
    await redis.command(["PERSIST", record]);
  }
}

describe("an expiring key that was changed by a version without expiry support", () => {
  it("moves to another shard unchanged", async ({ expect }) => {
    const keys = Array.from({ length: 60 }, (_, index) => `key-${index}`);
    const ways = [
      async (key: string) => {
        await changeByEarlierVersion(key, "2");
        return "2";
      },
      async (key: string) => {
        await changeByEarlierVersion(key, null);
        return null;
      },
      async (key: string) => {
        await changeByEarlierVersion(key, null);
        await redis.command(["DEL", (await storedAt(key)).record]); // after TOMBSTONE_MS
        return null;
      },
      async (key: string) => {
        await changeByEarlierVersion(key, "2");
        await changeByEarlierVersion(key, null);
        await put(key, "3", 2 * HOUR_MS);
        return "3";
      },
    ];
    const values = new Map<string, string | null>();
    for (const [index, key] of keys.entries()) {
      await put(key, "1", HOUR_MS);
      values.set(key, (await ways[index % ways.length]?.(key)) ?? null);
    }
    await fixture.directory.start("join", "d");
    for (let waitMs = await fixture.directory.work(); waitMs !== null;) {
      nowMs += waitMs;
      waitMs = await fixture.directory.work();
    }
    expect(fixture.directory.migration("latest")).toMatchObject({ phase: "done", movedSlots: 256 });
    const shown = new Map<string, string | null>();
    for (const key of keys) shown.set(key, await fixture.isolate().textOf(newSession(), key));
    expect(shown).toEqual(values);
  });

  it("is removed from the expiry index by its next write", async ({ expect }) => {
    for (const ttlMs of [undefined, 2 * HOUR_MS]) {
      await put("k", "1", HOUR_MS);
      await changeByEarlierVersion("k", "2");
      await put("k", "3", ttlMs);
      const { expiring } = await storedAt("k");
      expect(await redis.command(["ZCARD", expiring])).toBe(ttlMs === undefined ? 0 : 1);
    }
  });
});
