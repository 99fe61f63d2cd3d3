import { setTimeout as sleep } from "node:timers/promises";
import { beforeEach, describe, inject, it } from "vitest";
import { ACK, type Calls, createCalls, GROUP } from "../../functions/line-streams/test/calls.ts";
import { createFixture, type Fixture } from "../../functions/line-streams/test/fixture.ts";
import { storedKeys } from "../../functions/line-streams/test/stored-keys.ts";
import { invocation } from "../../functions/line-streams/test/waiting/invocation.ts";
import { putTopic } from "../../functions/line-streams/topics.ts";
import { withStoreClock } from "../../local/testing/stores/store-clock.ts";
import { maintainTopic } from "./topic-maintenance.ts";

let fixture: Fixture;
let calls: Calls;

beforeEach(() => {
  fixture = createFixture(inject("redis"));
  calls = createCalls(fixture);
});

const numbered = (count: number) => Array.from({ length: count }, (_, i) => `${i}`);

async function lengthOf(topic: string): Promise<number> {
  return Number(await fixture.inspect().command(["XLEN", fixture.keys(topic).stream(0)]));
}

function round(topic: string, inHours = 0) {
  const { redis, attempts, newId, space } = fixture.request();
  return maintainTopic(
    { redis: withStoreClock(redis, () => inHours * 3_600_000), attempts, newId },
    { ...space, topic },
  );
}

describe("a topic without limits", () => {
  async function handle(topic: string, count: number) {
    await calls.newGroup(topic);
    await calls.settle(topic, await calls.take(topic, { max: count }), ACK);
  }

  it("retains handled messages for a day, and all others for good", async ({ expect }) => {
    const topic = await calls.newTopic();
    await calls.produce(topic, numbered(5));
    expect((await round(topic, 25))?.nextInMs).toBe(null);
    expect(await lengthOf(topic)).toBe(5);
    await handle(topic, 3);
    expect((await round(topic, 23))?.nextInMs).toBeLessThan(86_400_000);
    expect(await lengthOf(topic)).toBe(5);
    await round(topic, 25);
    expect(await lengthOf(topic)).toBe(2);
  });

  it("retains all messages if it predates format 22, even once it is defined again", async ({
    expect,
  }) => {
    const topic = "format-21";
    const keys = fixture.keys(topic);
    for (const key of [keys.topic, keys.mark(0)])
      await fixture
        .inspect()
        .command(["HSET", key, "config", "1 c3RvcmVkLWJ5LTAuMTYuMA 1767225600000 1 - -"]);
    await putTopic(
      fixture.request(),
      topic,
      { partitions: 1, maxLength: null, retentionMs: null },
      1,
      "own",
    );
    await calls.produce(topic, numbered(5));
    await handle(topic, 5);
    await round(topic, 25);
    expect(await lengthOf(topic)).toBe(5);
  });
});

describe("a maintenance round", () => {
  it("trims a topic whose maxLength was lowered, and sets no TTL", async ({ expect }) => {
    const topic = await calls.newTopic();
    await calls.produce(topic, numbered(50));
    await putTopic(fixture.request(), topic, { partitions: 1, maxLength: 10, retentionMs: null });
    await round(topic);
    expect(await lengthOf(topic)).toBe(10);
    for (const [key, ttlMs] of await storedKeys(fixture)) {
      if (!key.includes(":operation:")) expect(ttlMs, key).toBe(-1);
    }
  });

  it("trims old messages, but none that a group has not acknowledged", async ({ expect }) => {
    const topic = await calls.newTopic({ retentionMs: 200 });
    await calls.newGroup(topic, { visibilityMs: 60_000 });
    await calls.produce(topic, numbered(5));
    const held = await calls.take(topic, { max: 3 });
    await sleep(250);
    await round(topic);
    expect(await lengthOf(topic)).toBe(5);
    await calls.settle(topic, held.slice(0, 2), ACK);
    await round(topic);
    expect(await lengthOf(topic)).toBe(3);
    await calls.settle(topic, held.slice(2), ACK);
    await round(topic);
    expect(await lengthOf(topic)).toBe(2);
  });

  it("leaves the rest to the next round when it runs out of subrequests", async ({ expect }) => {
    const topic = await calls.newTopic({ maxLength: 100 });
    await calls.newGroup(topic, { visibilityMs: 60_000 });
    await calls.produce(topic, numbered(70));
    const dead = numbered(70).map((name) => `dead-${name}`);
    const take = (consumer: string) => calls.take(topic, { consumer, max: 1, deadlineMs: 15_000 });
    const ids = (await Promise.all(dead.map(take))).flat().map(({ streamId }) => streamId);
    const { redis, attempts, newId, space } = fixture.request({ deadlineMs: 60_000 });
    const { group, due } = fixture.keys(topic).group(GROUP);
    await redis.command(["HSET", group, ...dead.flatMap((consumer) => [`s ${consumer}`, 1])]);
    await redis.command(["ZADD", due(0), ...ids.flatMap((id) => [0, id])]);
    const nextInMs: (number | null | undefined)[] = [];
    for (let rounds = 0; rounds < 2; rounds += 1) {
      const deps = { redis: invocation().wrap(redis), attempts, newId };
      nextInMs.push((await maintainTopic(deps, { ...space, topic }))?.nextInMs);
    }
    expect(nextInMs).toEqual([0, null]);
    expect(await redis.command(["HGET", group, "consumers"])).toBe("0");
  });

  it("reports that the topic does not exist", async ({ expect }) => {
    expect(await round("none")).toBe(null);
  });
});
