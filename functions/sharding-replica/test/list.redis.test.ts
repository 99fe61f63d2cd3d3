import { beforeEach, describe, it } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { startReplicatedShards } from "../../../local/testing/stores/replicated-shards.ts";
import { clockedRedis } from "../../../local/testing/stores/store-clock.ts";
import { useBareRedis } from "../../../local/testing/stores/use-test-stores.ts";
import { shardKeys } from "../../../shared/protocols/sharding-replica/keys.ts";
import { locateSlot } from "../../../shared/protocols/sharding-replica/shard-map.ts";
import { stripTenant } from "../../../shared/redis/keys.ts";
import type { Session } from "../consistency-token.ts";
import { findPage, type ListPosition, START_POSITION } from "../list.ts";
import { toMember, writeRecords } from "../redis/records.ts";
import { contentOf, createFixture, type Fixture, newOp, newSession } from "./fixture.ts";

const SHARDS = ["a", "b", "c", "d"].map((id) => ({ id, primary: "main", replicas: [] }));
const KEYS = Array.from({ length: 200 }, (_, index) => `key/${index}`);

// Writing thousands of keys in one script would block the shared Redis.
const { port: redis } = useBareRedis();
let fixture: Fixture;
let nowMs: number;

beforeEach(() => {
  nowMs = Date.now();
  const clocked = clockedRedis(redis, () => nowMs);
  const clock = () => nowMs;
  const parts = { sql: memorySql(), shards: SHARDS, redisNamed: () => clocked };
  fixture = createFixture({ ...parts, clock, workerClock: clock });
});

interface Listing {
  readonly session?: Session;
  readonly prefix?: string;
  readonly limit?: number;
  /** Runs after each page. */
  readonly meanwhile?: (page: number) => Promise<unknown>;
}

/** All keys, page by page, each through another Worker. */
async function listed(own: Fixture, { session, prefix, limit = 20, meanwhile }: Listing = {}) {
  const keys: string[] = [];
  let place: ListPosition | null = START_POSITION;
  for (let number = 1; place !== null; number += 1) {
    const pageRequest = { prefix: `test:${prefix ?? ""}`, from: "replica", limit, place } as const;
    const page = await findPage(own.isolate().request(), session ?? newSession(), pageRequest);
    if (page.kind !== "page") throw new Error(page.kind);
    if (page.members.length > limit) throw new Error("a page is too long");
    keys.push(...page.members.map(({ member }) => stripTenant(member)));
    place = page.next;
    await meanwhile?.(number);
  }
  return keys;
}

async function finish(): Promise<string | undefined> {
  for (let waitMs = await fixture.directory.work(); waitMs !== null;) {
    nowMs += waitMs;
    waitMs = await fixture.directory.work();
  }
  return fixture.directory.migration("latest")?.phase;
}

describe("a listing of keys", () => {
  it("includes every permanent key once, while other keys come and go and slots move back and forth", async ({
    expect,
  }) => {
    const worker = fixture.isolate();
    for (const key of KEYS) await worker.put(newSession(), key, "1");
    const phases: (string | undefined)[] = [];
    const keys = await listed(fixture, {
      async meanwhile(page) {
        if (page === 2) await fixture.directory.start("join", "d");
        if (page === 4) await fixture.directory.work();
        if (page === 8) fixture.directory.rollBack("latest");
        if (page === 10) phases.push(await finish());
        for (let turn = 0; turn < 15; turn += 1) {
          const key = KEYS[(page * 67 + turn * 31) % KEYS.length] ?? "";
          await worker.put(newSession(), key, "2", turn % 3 === 0 ? { ttlMs: 3_600_000 } : {});
          await worker.put(newSession(), `new/${page}/${turn}`, "1");
          await worker.delete(newSession(), `new/${page - 1}/${turn}`);
        }
      },
    });
    expect(phases).toEqual(["rolled_back"]);
    expect(keys.filter((key) => key.startsWith("key/")).sort()).toEqual([...KEYS].sort());
    expect(new Set(keys).size).toBe(keys.length);
  });

  it("includes only the tenant's unexpired keys with the prefix", async ({ expect }) => {
    const worker = fixture.isolate();
    for (const key of KEYS.slice(0, 50)) await worker.put(newSession(), key, "1");
    await worker.put(newSession(), "key/brief", "1", { ttlMs: 60_000 });
    const { member, slot } = toMember("tes", "t:key/1");
    const reply = await fixture.directory.map();
    if (reply.kind !== "map") throw new Error(reply.kind);
    const keys = shardKeys(fixture.instance, locateSlot(reply.map, slot).shard.id);
    await writeRecords(redis, keys, {
      writes: [{ member, slot, content: contentOf("1") }],
      conditions: { op: newOp(), condition: { kind: "none" }, expiresAtMs: nowMs + 60_000 },
      timeoutMs: 5_000,
    });
    expect((await listed(fixture)).length).toBe(51);
    const found = ["key/1", ...Array.from({ length: 10 }, (_, digit) => `key/1${digit}`)];
    expect((await listed(fixture, { prefix: "key%2F1" })).sort()).toEqual(found);
    nowMs += 60_000;
    expect(await listed(fixture, { prefix: "key%2Fb" })).toEqual([]);
  });

  it("includes all keys of a slot that takes several calls, even if they are written meanwhile", async ({
    expect,
  }) => {
    const reply = await fixture.directory.map();
    if (reply.kind !== "map") throw new Error(reply.kind);
    const slot = 7;
    const keys = shardKeys(fixture.instance, locateSlot(reply.map, slot).shard.id);
    const write = (from: number, count: number) => {
      const content = contentOf("1");
      return writeRecords(redis, keys, {
        writes: Array.from({ length: count }, (_, index) => {
          return { member: `test:${from + index}`, slot, content };
        }),
        conditions: { op: newOp(), condition: { kind: "none" }, expiresAtMs: nowMs + 60_000 },
        timeoutMs: 5_000,
      });
    };
    for (let from = 0; from < 6_000; from += 1_000) await write(from, 1_000);
    const meanwhile = (page: number) => write(page * 700, 100);
    const all = await listed(fixture, { limit: 1_000, meanwhile });
    expect([all.length, new Set(all).size]).toEqual([6_000, 6_000]);
  });

  it("includes its session's writes while the replicas are behind", async ({ expect }) => {
    const pairs = await startReplicatedShards(["a", "b"]);
    try {
      const { shards, redisNamed } = pairs;
      const own = createFixture({ sql: memorySql(), shards, redisNamed });
      await own.isolate().put(newSession(), "old", "1");
      await pairs.caughtUp();
      pairs.lag(30_000);
      const session = newSession();
      await own.isolate().put(session, "new", "1");
      await own.isolate().delete(session, "old");
      expect(await listed(own)).toEqual(["old"]);
      expect(await listed(own, { session })).toEqual(["new"]);
    } finally {
      await pairs.stop();
    }
  });
});
