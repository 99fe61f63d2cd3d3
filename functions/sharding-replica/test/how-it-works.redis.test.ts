/**
 * @module
 * Plays through the example under "How it works" in `../README.md`, with the same steps and values.
 */
import { assert, it } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { useDirectRedis } from "../../../local/testing/stores/use-test-stores.ts";
import type { RedisPort } from "../../../shared/redis/port.ts";
import { toMember } from "../redis/records.ts";
import { createFixture, newSession } from "./fixture.ts";

const redis = useDirectRedis();

it("loses no write while a slot moves, even from a Worker with the old map", async ({ expect }) => {
  const nowMs = Date.now();
  let beforeFence = async () => {};
  const script: RedisPort["script"] = async (source, keys, args, options) => {
    const [, state, , , ...slots] = args;
    if (state === "fenced" && /\b52:/.test(slots.join(" "))) await beforeFence();
    return redis.script(source, keys, args, options);
  };
  const fixture = createFixture({
    sql: memorySql(),
    shards: ["a", "b", "c", "d"].map((id) => ({ id, primary: "main", replicas: [] })),
    redisNamed: () => redis,
    directoryRedis: () => ({ ...redis, script }),
    workerClock: () => nowMs, // The cached map never expires.
  });
  const worker = fixture.isolate();
  const write = (city: string) => worker.put(newSession(), "city-bob", city);
  const read = () => fixture.isolate().textOf(newSession(), "city-bob", "primary");
  expect(toMember("test", "city-bob").slot).toBe(52);
  expect(await write("Oslo")).toMatchObject({ shard: "c" });

  // 1 to 4. The slot moves. Bob writes after it was copied, just before it is fenced.
  beforeFence = async () => expect(await write("Rome")).toMatchObject({ shard: "c" });
  const started = await fixture.directory.start("join", "d");
  assert(started.kind === "started");
  expect(fixture.directory.migration(started.migration)?.totalSlots).toBe(256);
  while ((await fixture.directory.work()) === 0) {}
  expect(await read()).toBe("Rome");

  // 5. C rejects the next write, so the Worker fetches the new map and goes to D.
  const { mapRequests } = fixture;
  expect(await write("Lima")).toMatchObject({ shard: "d" });
  expect(fixture.mapRequests).toBe(mapRequests + 1);
  expect(await read()).toBe("Lima");
});
