import { beforeEach, describe, it } from "vitest";
import { ignoreStalls } from "../../../local/testing/faults/ignore-stalls.ts";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { useDirectRedis } from "../../../local/testing/stores/use-test-stores.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import { shardKeys } from "../../../shared/protocols/sharding-replica/keys.ts";
import { locateSlot, MAP_TTL_MS } from "../../../shared/protocols/sharding-replica/shard-map.ts";
import type { RedisPort } from "../../../shared/redis/port.ts";
import { toMember } from "../redis/records.ts";
import { createFixture, type Fixture, newSession } from "./fixture.ts";

const SHARDS = ["a", "b", "c", "d"].map((id) => ({ id, primary: "main", replicas: [] }));
const KEYS = Array.from({ length: 60 }, (_, index) => `key-${index}`);

const redis = useDirectRedis();
let fixture: Fixture;
let nowMs: number;
/** Callers' calls are delayed until this promise resolves. */
let underWay: Promise<void>;
/** Replies to calls of the directory that make a shard the owner of slots are lost. */
let isOwningUnheard: boolean;
/** Runs after a shard has done a call, before the caller gets the reply. */
let meanwhile: () => Promise<void>;

const unheard = () =>
  new UpstreamError({ dependency: "redis", fault: "timeout", outcome: "unknown" });

const directoryRedis: RedisPort = {
  command: (args) => redis.command(args),
  async script(script, keys, args) {
    const reply = await redis.script(script, keys, args);
    if (isOwningUnheard && args[1] === "own") throw unheard();
    return reply;
  },
};

const callersRedis: RedisPort = {
  command: (args) => redis.command(args),
  async script(script, keys, args) {
    await underWay;
    const reply = await redis.script(script, keys, args);
    await meanwhile();
    return reply;
  },
};

beforeEach(() => {
  underWay = Promise.resolve();
  meanwhile = async () => {};
  isOwningUnheard = false;
  nowMs = Date.now();
  fixture = createFixture({
    sql: memorySql(),
    shards: SHARDS,
    redisNamed: () => callersRedis,
    directoryRedis: () => directoryRedis,
    clock: () => nowMs,
  });
});

describe("a migration that is rolled back", () => {
  it("loses no write that a Worker with an old map has sent to the target", async ({ expect }) => {
    const { directory } = fixture;
    await directory.map();
    await directory.start("join", "d");
    await directory.work();
    const reply = await directory.map();
    const slotOf = (key: string) => toMember("test", key).slot;
    const isMoved = (key: string) =>
      reply.kind === "map" && locateSlot(reply.map, slotOf(key)).shard.id === "d";
    // Slots are switched in their order.
    const [key = ""] = KEYS.filter(isMoved).sort((a, b) => slotOf(a) - slotOf(b));
    const worker = fixture.isolate();
    await worker.get(newSession(), key);
    directory.rollBack("latest");
    await directory.work();
    await directory.start("join", "d");
    await directory.work();
    // The Worker's map is about to expire, and its write arrives just before the Worker would send it again.
    nowMs += MAP_TTL_MS;
    let arrive = () => {};
    underWay = new Promise((resolve) => {
      arrive = resolve;
    });
    const written = worker.put(newSession(), key, "late");
    isOwningUnheard = true;
    await directory.work().catch(() => {});
    arrive();
    expect(await written).toMatchObject({ kind: "decided" });
    isOwningUnheard = false;
    directory.rollBack("latest");
    expect(await directory.work()).toBeNull();
    expect(await fixture.isolate().textOf(newSession(), key)).toBe("late");
  });
});

describe("a write whose first reply is lost", () => {
  it("is reported as `unknown` when the shard has lost its data since then", async ({ expect }) => {
    ignoreStalls({ aheadMs: 3_000 });
    const worker = fixture.isolate();
    await worker.get(newSession(), "k");
    meanwhile = async () => {
      meanwhile = async () => {};
      for (const { id } of SHARDS) {
        await redis.command(["DEL", ...shardKeys(fixture.instance, id).stripes()]);
      }
      throw unheard();
    };
    const written = await worker.put(newSession(), "k", "1", { deadlineMs: 1_000 });
    expect(written).toEqual({ kind: "lost", outcome: "unknown" });
  });
});
