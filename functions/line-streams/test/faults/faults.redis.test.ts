import { beforeEach, describe, it } from "vitest";
import { FaultyLink } from "../../../../local/testing/faults/faulty-link.ts";
import { startTestRedis } from "../../../../local/testing/stores/stores.ts";
import { useTestStores } from "../../../../local/testing/stores/use-test-stores.ts";
import { UpstreamError } from "../../../../shared/kernel/errors.ts";
import type { RedisPort } from "../../../../shared/redis/port.ts";
import { redriveAll } from "../../dead-letters.ts";
import { reassign } from "../../reassignments.ts";
import { ACK, type Calls, createCalls, formatDeliveries, nack } from "../calls.ts";
import { createFixture, type Fixture } from "../fixture.ts";

const { redis } = useTestStores("redis");
let fixture: Fixture;
let calls: Calls;

beforeEach(() => {
  fixture = createFixture(redis);
  calls = createCalls(fixture);
});

const WRITES = { target: "main", command: "EVALSHA" };

async function topicOf(...messages: readonly string[]): Promise<string> {
  const topic = await calls.newTopic();
  await calls.newGroup(topic);
  await calls.take(topic);
  if (messages.length > 0) await calls.produce(topic, messages);
  return topic;
}

describe("a late copy of a poll", () => {
  it("takes no messages for a consumer that no longer waits for them", async ({ expect }) => {
    const copies: (() => Promise<unknown>)[] = [];
    const listening = createFixture(redis, {
      wrap: (port) => ({
        command: (args, options) => port.command(args, options),
        script(script, keys, args, options) {
          const { redis: direct } = fixture.request();
          copies.push(() => direct.script(script, keys, args));
          return port.script(script, keys, args, options);
        },
      }),
    });
    const { newTopic, newGroup, produce, take } = createCalls(listening);
    const topic = await newTopic();
    await newGroup(topic);
    expect(await take(topic)).toEqual([]);
    const again = copies.at(-1);
    await produce(topic, ["a"]);
    await again?.();
    expect(formatDeliveries(await take(topic, { consumer: "bob" }))).toEqual(["a 1"]);
  });
});

describe("an acknowledgement that is retried because its response was lost", () => {
  it("gets the first result, and so does a nack", async ({ expect }) => {
    const topic = await topicOf("a", "b");
    const [a, b] = await calls.take(topic);
    if (!a || !b) throw new Error("two messages");
    for (let times = 0; times < 2; times += 1) {
      expect(await calls.settle(topic, [a], ACK)).toEqual(["ok"]);
      expect(await calls.settle(topic, [b], nack())).toEqual(["ok"]);
    }
    const again = await calls.take(topic);
    expect(formatDeliveries(again)).toEqual(["b 2"]);
    expect(await calls.settle(topic, [b], nack())).toEqual(["ok"]);
    expect(await calls.settle(topic, again, ACK)).toEqual(["ok"]);
  });
});

describe("a reassignment and a redrive whose responses are lost", () => {
  it("are done once", async ({ expect }) => {
    const topic = await topicOf("a");
    const of = { topic, group: "group" };
    await calls.take(topic);
    redis.faults.add({ ...WRITES, kind: "drop-response", count: 1 });
    const move = { from: "ann", to: "bob", minIdleMs: 0 };
    expect(await reassign(fixture.request(), of, move)).toMatchObject({ moved: 1, left: 0 });
    for (let deliveries = 2; deliveries <= 3; deliveries += 1) {
      await calls.settle(topic, await calls.take(topic), nack());
    }
    await calls.take(topic);
    redis.faults.add({ ...WRITES, kind: "drop-response", count: 1 });
    expect(await redriveAll(fixture.request(), of)).toEqual({ kind: "redriven", redriven: 1 });
    expect(formatDeliveries(await calls.take(topic))).toEqual(["a 1"]);
  });
});

describe("a store that dies while a poll waits", () => {
  it("is reported as unavailable by the deadline", async ({ expect, onTestFinished }) => {
    const own = await startTestRedis();
    onTestFinished(() => own.stop());
    const mortal = createFixture(own);
    const { newTopic, newGroup } = createCalls(mortal);
    const topic = await newTopic();
    await newGroup(topic);
    const link = new FaultyLink();
    const overHttp: RedisPort = {
      command: (args) => mortal.inspect().command(args),
      script: (script, keys, args) => mortal.inspect().script(script, keys, args),
    };
    const { clock, sleep, after } = link;
    const { poll } = createCalls(
      createFixture(link.redis(overHttp), { clock, sleep, after, instance: mortal.instance }),
    );
    const waiting = link.run(() => {
      // The link's clock stands still until the process has ended.
      after(500, () => void link.carry("redis", () => own.server.kill()));
      return poll(topic, { waitMs: 3_000, deadlineMs: 2_000 });
    });
    await expect(waiting).rejects.toBeInstanceOf(UpstreamError);
    expect(link.tookMs).toBeGreaterThan(500);
    expect(link.tookMs).toBeLessThanOrEqual(5_000);
  });
});
