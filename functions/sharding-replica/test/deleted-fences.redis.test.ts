import { beforeAll, describe, it } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { useDirectRedis } from "../../../local/testing/stores/use-test-stores.ts";
import { FENCE_RETENTION_MS } from "../../../shared/protocols/records/write-conditions.ts";
import { shardKeys } from "../../../shared/protocols/sharding-replica/keys.ts";
import {
  SEQUENCES_PER_MS,
  TOMBSTONE_MS,
} from "../../../shared/protocols/sharding-replica/sequence.ts";
import { toMember } from "../redis/records.ts";
import { createFixture, type Fixture, newSession } from "./fixture.ts";

const SHARDS = ["a", "b", "c", "d"].map((id) => ({ id, primary: "main", replicas: [] }));

const redis = useDirectRedis();
let fixture: Fixture;

beforeAll(async () => {
  fixture = createFixture({ sql: memorySql(), shards: SHARDS, redisNamed: () => redis });
  await fixture.directory.start("join", "d");
});

/** Three keys of one slot, which moves. */
async function neighbours(): Promise<readonly string[]> {
  const moving = new Set((await fixture.directory.overview())?.moving.map(({ slot }) => slot));
  const found = new Map<number, string[]>();
  for (let number = 0; ; number += 1) {
    const key = `neighbour-${number}`;
    const { slot } = toMember("test", key);
    const keys = [...(found.get(slot) ?? []), key];
    if (keys.length === 3) return keys;
    if (moving.has(slot)) found.set(slot, keys);
  }
}

const fenced = (number: number) =>
  ({ condition: { kind: "none", fence: { lock: "jobs/lock", number } } }) as const;

describe("the fencing token of a deleted key", () => {
  it("is retained for a day, even if its slot moves after other tombstones have expired", async ({
    expect,
  }) => {
    const [key = "", other = "", guarded = ""] = await neighbours();
    const { member, slot } = toMember("test", key);
    const worker = fixture.isolate();
    const isKept = async () => {
      const records = SHARDS.map(({ id }) => shardKeys(fixture.instance, id).record(member));
      const leftMs = await Promise.all(records.map((record) => redis.command(["PTTL", record])));
      return Math.max(...leftMs.map(Number)) > FENCE_RETENTION_MS - 60_000;
    };
    await worker.put(newSession(), key, "1", fenced(8));
    await worker.delete(newSession(), key);
    expect(await isKept()).toBe(true);
    const later = Date.now() + 2 * TOMBSTONE_MS;
    for (const { id } of SHARDS) {
      const stripe = shardKeys(fixture.instance, id).stripe(slot);
      await redis.command(["HSET", stripe, "last", later * SEQUENCES_PER_MS]);
    }
    await worker.delete(newSession(), other);
    await worker.put(newSession(), guarded, "1", fenced(1));
    await worker.delete(newSession(), guarded);
    await fixture.directory.work();
    expect(fixture.directory.migration("latest")).toMatchObject({ movedSlots: 256 });
    expect(await isKept()).toBe(true);
    expect(await worker.put(newSession(), key, "2", fenced(7))).toMatchObject({
      written: { kind: "stale_fence", highest: 8 },
      shard: "d",
    });
  });
});
