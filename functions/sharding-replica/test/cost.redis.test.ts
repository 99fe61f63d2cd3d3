import { beforeAll, describe, it } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { countCommands, countRoundTrips } from "../../../local/testing/stores/store-costs.ts";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { deadlineAfter } from "../../../shared/kernel/deadline.ts";
import { storeTraffic } from "../../../shared/kernel/store-calls/store-traffic.ts";
import { upstashDatabase } from "../../../shared/redis/upstash.ts";
import { findPage, START_POSITION } from "../list.ts";
import { readAll } from "../read.ts";
import { toMember } from "../redis/records.ts";
import { writeAll } from "../write.ts";
import { contentOf, createFixture, type Isolate, newOp, newSession } from "./fixture.ts";

const SHARDS = ["a", "b", "c"].map((id) => ({ id, primary: "main", replicas: [] }));
const MEMBERS = Array.from({ length: 30 }, (_, index) => toMember("test", `many-${index}`));

const { redis, direct } = useTestStores("redis");
let worker: Isolate;

beforeAll(async () => {
  const clock = () => Date.now();
  const database = upstashDatabase(redis, clock);
  const redisNamed = () =>
    database.port({ traffic: storeTraffic(clock), deadline: deadlineAfter(clock, 10_000) });
  worker = createFixture({ sql: memorySql(), shards: SHARDS, redisNamed }).isolate();
  await worker.put(newSession(), "key", "1");
  await worker.textOf(newSession(), "key");
});

const writeMany = () => {
  const writes = MEMBERS.map((member) => ({ ...member, content: contentOf("1") }));
  const condition = { kind: "none" } as const;
  return writeAll(worker.request(), newSession(), { writes, op: newOp(), condition });
};

describe("what a warm call costs", () => {
  it("is one round trip, and for many keys one request to each database", async ({ expect }) => {
    const session = newSession();
    expect(await countRoundTrips(redis, () => worker.put(session, "key", "2"))).toBe(1);
    expect(await countRoundTrips(redis, () => worker.get(session, "key"))).toBe(1);
    expect(await countRoundTrips(redis, () => worker.delete(session, "key"))).toBe(1);
    // The three shards of this test are in one database.
    expect(await countRoundTrips(redis, writeMany)).toBe(1);
    const read = () => readAll(worker.request(), newSession(), MEMBERS, "replica");
    expect(await countRoundTrips(redis, read)).toBe(1);
    const pageRequest = {
      prefix: "test:",
      from: "replica",
      limit: 100,
      place: START_POSITION,
    } as const;
    const list = () => findPage(worker.request(), newSession(), pageRequest);
    await list();
    // The first slots have too few keys for a page, so each shard is queried a second time.
    expect(await countRoundTrips(redis, list)).toBe(2);
    // One for each slot, and for each stripe and call.
    expect(await countCommands(direct, list)).toBe(1_298);
  });

  it("is the number of Redis commands that docs/costs.md lists", async ({ expect }) => {
    const session = newSession();
    const counted = async (call: () => Promise<unknown>) => await countCommands(direct, call);
    const created = await counted(() => worker.put(session, "counted", "1"));
    const replaced = await counted(() => worker.put(session, "counted", "2"));
    const read = await counted(() => worker.get(session, "counted"));
    // One deletion in sixteen also trims the list of deleted keys.
    const deletions: number[] = [];
    while (deletions.length < 6) {
      await worker.put(session, "counted", "3");
      deletions.push(await counted(() => worker.delete(session, "counted")));
    }
    const deleted = Math.min(...deletions);
    expect({ created, replaced, read, deleted }).toEqual({
      created: 7,
      replaced: 7,
      read: 3,
      deleted: 11,
    });
    expect(Math.max(...deletions)).toBeLessThanOrEqual(12);
  });

  it("is a little more for a value that expires", async ({ expect }) => {
    const put = () => worker.put(newSession(), "expiring", "1", { ttlMs: 60_000 });
    await put();
    // One in sixteen of these writes also scans the index for old entries.
    const writes: number[] = [];
    while (writes.length < 6) writes.push(await countCommands(direct, put));
    expect([Math.min(...writes), Math.max(...writes) <= 13]).toEqual([10, true]);
    expect(await countCommands(direct, () => worker.get(newSession(), "expiring"))).toBe(4);
  });
});
