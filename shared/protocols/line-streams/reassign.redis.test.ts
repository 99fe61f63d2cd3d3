import { beforeEach, describe, inject, it } from "vitest";
import { reassign, removeConsumer } from "../../../functions/line-streams/reassignments.ts";
import {
  ACK,
  type Calls,
  createCalls,
  formatDeliveries,
  nack,
} from "../../../functions/line-streams/test/calls.ts";
import { createFixture, type Fixture } from "../../../functions/line-streams/test/fixture.ts";
import { storedKeys } from "../../../functions/line-streams/test/stored-keys.ts";
import { withStoreClock } from "../../../local/testing/stores/store-clock.ts";
import { PENDING_MAX } from "./limits.ts";

let fixture: Fixture;
let calls: Calls;
/** Offset of the store's clock, so that time can pass without waiting. */
let aheadMs = 0;

beforeEach(() => {
  aheadMs = 0;
  fixture = createFixture(inject("redis"), { wrap: (port) => withStoreClock(port, () => aheadMs) });
  calls = createCalls(fixture);
});

async function heldBy(consumer: string, messages: number): Promise<string> {
  const topic = await calls.newTopic({ partitions: 2 });
  await calls.newGroup(topic, { visibilityMs: 60_000 });
  const sent = Array.from({ length: messages }, (_, i) => [`k${i}`, `${i}`] as const);
  await calls.produce(topic, sent);
  await calls.take(topic, { consumer });
  return topic;
}

const GROUP = { group: "group" };
const move = (from: string, to: string, minIdleMs = 0) => ({ from, to, minIdleMs });

describe("a reassignment", () => {
  it("moves all of a consumer's messages, on every partition, and makes them due immediately", async ({
    expect,
  }) => {
    const topic = await heldBy("ann", 20);
    const done = await reassign(fixture.request(), { ...GROUP, topic }, move("ann", "bob"));
    expect(done).toEqual({ kind: "moved", moved: 20, left: 0, isAwaited: false });
    const again = await calls.take(topic, { consumer: "bob" });
    expect(again.length).toBe(20);
    expect(again.every(({ deliveries }) => deliveries === 2)).toBe(true);
    expect((await calls.settle(topic, again, ACK)).every((status) => status === "ok")).toBe(true);
  });

  it("leaves messages that have not been idle for long enough", async ({ expect }) => {
    const topic = await heldBy("ann", 3);
    const done = await reassign(fixture.request(), { ...GROUP, topic }, move("ann", "bob", 60_000));
    expect(done).toMatchObject({ moved: 0, left: 3 });
  });

  it("gives no consumer more messages than it may hold", async ({ expect }) => {
    const topic = await heldBy("ann", 5);
    const { group } = fixture.keys(topic).group("group");
    await fixture.request().redis.command(["HSET", group, "c bob", PENDING_MAX - 3]);
    const done = await reassign(fixture.request(), { ...GROUP, topic }, move("ann", "bob"));
    expect(done).toMatchObject({ moved: 3, left: 2 });
  });
});

describe("a consumer's removal", () => {
  it("loses none of its messages, and frees its name", async ({ expect }) => {
    const topic = await heldBy("ann", 5);
    const done = await removeConsumer(fixture.request(), { ...GROUP, topic }, "ann");
    expect(done).toMatchObject({ moved: 5, left: 0 });
    const { redis } = fixture.request();
    const keys = fixture.keys(topic);
    for (const partition of [0, 1]) {
      const consumers = await redis.command([
        "XINFO",
        "CONSUMERS",
        keys.stream(partition),
        "group",
      ]);
      expect(JSON.stringify(consumers)).not.toContain('"ann"');
    }
    expect(await redis.command(["HGET", keys.group("group").group, "consumers"])).toBe("0");
    expect(formatDeliveries(await calls.take(topic)).length).toBe(5);
    expect(await redis.command(["HGET", keys.group("group").group, "c (nobody)"])).toBe("0");
  });

  it("keeps the delay of nacked messages, and counts the deliveries that it held", async ({
    expect,
  }) => {
    const topic = await calls.newTopic();
    await calls.newGroup(topic, { visibilityMs: 60_000 });
    await calls.produce(topic, ["returned"]);
    await calls.settle(topic, await calls.take(topic), nack(30_000));
    await calls.produce(topic, ["held"]);
    await calls.take(topic);
    await removeConsumer(fixture.request(), { ...GROUP, topic }, "ann");
    expect(formatDeliveries(await calls.take(topic, { consumer: "bob" }))).toEqual(["held 2"]);
    aheadMs += 30_000;
    expect(formatDeliveries(await calls.take(topic, { consumer: "bob" }))).toEqual(["returned 2"]);
  });

  it("counts no delivery that it never received, and keeps the delay of nacked messages", async ({
    expect,
  }) => {
    const topic = await calls.newTopic();
    await calls.newGroup(topic, { visibilityMs: 60_000 });
    await calls.produce(topic, ["returned"]);
    await calls.settle(topic, await calls.take(topic), nack(30_000));
    await calls.produce(topic, ["on its way", "too"]);
    await calls.take(topic);
    await removeConsumer(fixture.request(), { ...GROUP, topic }, "ann", "leave");
    expect(formatDeliveries(await calls.take(topic, { consumer: "bob" }))).toEqual([
      "on its way 1",
      "too 1",
    ]);
    aheadMs += 30_000;
    expect(formatDeliveries(await calls.take(topic, { consumer: "bob" }))).toEqual(["returned 2"]);
  });

  it("leaves no TTL except on its stored result", async ({ expect }) => {
    const topic = await heldBy("ann", 2);
    await removeConsumer(fixture.request(), { ...GROUP, topic }, "ann");
    for (const [key, ttlMs] of await storedKeys(fixture)) {
      expect(ttlMs > 0, key).toBe(key.includes(":operation:"));
      if (ttlMs > 0) expect(ttlMs, key).toBeLessThan(15_000);
    }
  });
});
