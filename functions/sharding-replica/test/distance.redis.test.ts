import { describe, it } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { useDirectRedis } from "../../../local/testing/stores/use-test-stores.ts";
import { subrequestLimitError } from "../../../shared/kernel/errors.ts";
import {
  MAP_TTL_MS,
  WRITE_ATTEMPT_MS_MAX,
} from "../../../shared/protocols/sharding-replica/shard-map.ts";
import type { RedisPort } from "../../../shared/redis/port.ts";
import { readAll } from "../read.ts";
import { toMember } from "../redis/records.ts";
import { createFixture, newSession } from "./fixture.ts";

const SHARDS = ["a", "b", "c", "d"].map((id) => ({ id, primary: "main", replicas: [] }));
const redis = useDirectRedis();

/** The same database, with `before` called ahead of each script. */
const watched = (before: () => void): RedisPort => ({
  command: (args) => redis.command(args),
  async script(...given) {
    before();
    return await redis.script(...given);
  },
});

describe("a read with an expired map", () => {
  it.for([
    ["confirms it", 0, ["shard", "map"]],
    ["has a newer one", 1, ["shard", "map", "shard"]],
  ] as const)("does not wait for a directory that %s", async ([, newer, expected], { expect }) => {
    const events: string[] = [];
    let aheadMs = 0;
    const worker = createFixture({
      sql: memorySql(),
      shards: SHARDS,
      redisNamed: () => watched(() => events.push("shard")),
      directoryRedis: () => redis,
      workerClock: () => Date.now() + aheadMs,
    }).isolate();
    await worker.put(newSession(), "k", "1");
    aheadMs = MAP_TTL_MS;
    events.length = 0;
    const context = worker.request();
    const fetchMap = async () => {
      const map = await context.fetchMap();
      events.push("map");
      return { ...map, epoch: map.epoch + newer };
    };
    const member = toMember("test", "k");
    const { reads } = await readAll({ ...context, fetchMap }, newSession(), [member], "primary");
    expect(reads.get(member.member)).toMatchObject({ found: { valueBase64: btoa("1") } });
    expect(events).toEqual(expected);
  });
});

describe("a write", () => {
  it("never waits longer for a distant shard than a promotion allows for", async ({ expect }) => {
    const bounds: unknown[] = [];
    const port: RedisPort = {
      command: (args) => redis.command(args),
      script(script, keys, args, options) {
        bounds.push(options?.timeoutMaxMs);
        return redis.script(script, keys, args, options);
      },
    };
    const parts = { shards: SHARDS, redisNamed: () => port, directoryRedis: () => redis };
    const worker = createFixture({ ...parts, sql: memorySql() }).isolate();
    await worker.put(newSession(), "k", "1");
    expect(bounds).toEqual([WRITE_ATTEMPT_MS_MAX]);
  });
});

describe("a migration on the Free plan", () => {
  it("continues at once after the subrequest limit, and blames no shard", async ({ expect }) => {
    let [left, nowMs] = [Number.POSITIVE_INFINITY, Date.now()];
    const limited = watched(() => {
      left -= 1;
      if (left < 0) throw subrequestLimitError("redis");
    });
    const fixture = createFixture({
      sql: memorySql(),
      shards: SHARDS,
      redisNamed: () => redis,
      directoryRedis: () => limited,
      clock: () => nowMs,
    });
    const { directory } = fixture;
    const keys = Array.from({ length: 20 }, (_, at) => `key-${at}`);
    for (const key of keys) await fixture.isolate().put(newSession(), key, key);
    await directory.start("join", "d");
    let limitedAlarms = 0;
    while (directory.hasWork() && limitedAlarms < 100) {
      left = 50;
      const waitMs = await directory.work();
      nowMs += waitMs ?? 0;
      if (left >= 0) continue;
      limitedAlarms += 1;
      expect([waitMs, directory.migration("latest")?.trouble]).toEqual([0, null]);
    }
    expect(limitedAlarms).toBeGreaterThan(0);
    expect(directory.migration("latest")?.phase).toBe("done");
    for (const key of keys) expect(await fixture.isolate().textOf(newSession(), key)).toBe(key);
  });
});
