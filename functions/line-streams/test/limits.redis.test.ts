import { beforeEach, describe, it } from "vitest";
import { withStoreClock } from "../../../local/testing/stores/store-clock.ts";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { GROUPS_MAX } from "../../../shared/protocols/line-streams/group-config.ts";
import {
  CONSUMERS_MAX,
  PARTITION_PENDING_MAX,
  PENDING_MAX,
} from "../../../shared/protocols/line-streams/limits.ts";
import { TOPICS_MAX } from "../../../shared/protocols/line-streams/topic-config.ts";
import { putGroup } from "../groups.ts";
import { readPending } from "../pending.ts";
import { DEAD_LETTERS_MAX, type Delivery } from "../poll.ts";
import { reassign, removeConsumer } from "../reassignments.ts";
import { readStats } from "../stats.ts";
import { putTopic } from "../topics.ts";
import { ACK, type Calls, createCalls, formatDeliveries, PAST_VISIBILITY_MS } from "./calls.ts";
import { createFixture, type Fixture } from "./fixture.ts";

const stores = useTestStores("redis");
let fixture: Fixture;
let calls: Calls;
/** Offset of both the Worker's and the store's clock, so that time can pass without waiting. */
let aheadMs = 0;

beforeEach(() => {
  aheadMs = 0;
  fixture = createFixture(stores.redis, {
    clock: () => Date.now() + aheadMs,
    wrap: (port) => withStoreClock(port, () => aheadMs),
  });
  calls = createCalls(fixture);
});

const TOPIC = { partitions: 1, maxLength: null, retentionMs: null };
const GROUP = { from: "earliest", visibilityMs: 1_000, maxDeliveries: 3, ordered: false };

async function produceMany(topic: string, count: number): Promise<void> {
  for (let left = count; left > 0; left -= 100) {
    await calls.produce(
      topic,
      Array.from({ length: Math.min(100, left) }, () => "x"),
    );
  }
}

describe("the limit", () => {
  it("on topics rejects the next topic of the tenant", async ({ expect }) => {
    const redis = fixture.inspect();
    const { topics } = fixture.keys("x");
    await redis.command(["SADD", topics, ...Array.from({ length: TOPICS_MAX - 1 }, (_, i) => i)]);
    expect((await putTopic(fixture.request(), "last", TOPIC)).kind).toBe("created");
    expect(await putTopic(fixture.request(), "more", TOPIC)).toEqual({ kind: "too_many_topics" });
    expect(await calls.produce("more", ["x"])).toEqual({ kind: "too_many_topics" });
    expect((await putTopic(fixture.request(), "last", TOPIC)).kind).toBe("unchanged");
  });

  it("on groups rejects the next group of the topic", async ({ expect }) => {
    const topic = await calls.newTopic();
    for (let i = 0; i < GROUPS_MAX; i += 1) await calls.newGroup(topic, { name: `g${i}` });
    const more = await putGroup(fixture.request(), topic, "more", GROUP);
    expect(more).toEqual({ kind: "too_many_groups" });
  });

  it("on consumers rejects a new consumer while all hold messages, but not an existing one", async ({
    expect,
  }) => {
    const topic = await calls.newTopic();
    await calls.newGroup(topic, { visibilityMs: 60_000 });
    await calls.produce(topic, ["a", "b", "c"]);
    const held = await calls.take(topic, { consumer: "first", max: 1 });
    const { group } = fixture.keys(topic).group("group");
    await fixture.inspect().command(["HSET", group, "consumers", CONSUMERS_MAX - 1]);
    expect((await calls.take(topic, { consumer: "last", max: 1 })).length).toBe(1);
    expect(await calls.poll(topic, { consumer: "more" })).toEqual({ kind: "too_many_consumers" });
    expect((await calls.poll(topic, { consumer: "first", max: 1 })).kind).toBe("messages");
    await calls.settle(topic, held, ACK);
    expect(await calls.poll(topic, { consumer: "more" })).toEqual({ kind: "too_many_consumers" });
  });

  it("on consumers evicts those that hold no messages to make room for new ones", async ({
    expect,
  }) => {
    const topic = await calls.newTopic({ partitions: 3 });
    await calls.newGroup(topic, { visibilityMs: 60_000 });
    const redis = fixture.inspect();
    const { group } = fixture.keys(topic).group("group");
    await calls.produce(topic, ["held"]);
    await calls.take(topic, { consumer: "busy" });
    for (const consumer of ["old", "young"]) await calls.take(topic, { consumer });
    const others = Array.from({ length: CONSUMERS_MAX - 3 }, (_, i) => [`s c${i}`, Date.now()]);
    await redis.command(["HSET", group, "consumers", CONSUMERS_MAX, ...others.flat()]);
    expect(await calls.take(topic, { consumer: "new", waitMs: 1 })).toEqual([]);
    const known = await redis.command(["HMGET", group, "s busy", "s old", "s new", "consumers"]);
    const seen = expect.any(String);
    expect(known).toEqual([seen, null, seen, String(CONSUMERS_MAX - 100 + 1)]);
    const stream = fixture.keys(topic).stream(0);
    const consumers = JSON.stringify(await redis.command(["XINFO", "CONSUMERS", stream, "group"]));
    expect(consumers).not.toContain('"old"');
  });

  it("on unacknowledged messages counts all partitions, and an acknowledgement frees capacity", async ({
    expect,
  }) => {
    const topic = await calls.newTopic({ partitions: 4 });
    await calls.newGroup(topic, { visibilityMs: 60_000 });
    await produceMany(topic, PENDING_MAX + 50);
    let held = 0;
    let last: Awaited<ReturnType<Calls["take"]>> = [];
    for (let polls = 0; polls < 30 && held < PENDING_MAX; polls += 1) {
      last = await calls.take(topic);
      held += last.length;
    }
    expect(held).toBe(PENDING_MAX);
    expect(await calls.poll(topic)).toEqual({ kind: "too_many_pending" });
    expect((await calls.take(topic, { consumer: "bob" })).length).toBeGreaterThan(0);
    await calls.settle(topic, last.slice(0, 3), ACK);
    await calls.produce(topic, ["x", "x", "x", "x"]);
    expect((await calls.take(topic)).length).toBe(3);
  });

  it("on unacknowledged messages still lets a consumer receive its own again", async ({
    expect,
  }) => {
    const topic = await calls.newTopic({ partitions: 16 });
    await calls.newGroup(topic);
    await produceMany(topic, 200);
    const { redis } = fixture.request({ deadlineMs: 3 * PAST_VISIBILITY_MS });
    const { group } = fixture.keys(topic).group("group");
    let held = 0;
    while (held < 200) held += (await calls.take(topic)).length;
    await redis.command(["HINCRBY", group, "c ann", PENDING_MAX - 200]);
    await produceMany(topic, 100);
    expect(await calls.poll(topic)).toEqual({ kind: "too_many_pending" });
    aheadMs += PAST_VISIBILITY_MS;
    const again: Delivery[] = [];
    while (again.length < 200) again.push(...(await calls.take(topic)));
    expect(again.every(({ deliveries }) => deliveries === 2)).toBe(true);
    expect(await calls.poll(topic)).toEqual({ kind: "too_many_pending" });
    expect(await redis.command(["HGET", group, "c ann"])).toBe(String(PENDING_MAX));
    expect(await calls.settle(topic, again.slice(0, 100), ACK)).not.toContain("stale");
    expect((await calls.take(topic)).every(({ deliveries }) => deliveries === 1)).toBe(true);
  });

  it("on unacknowledged messages leaves other consumers' messages with them", async ({
    expect,
  }) => {
    const topic = await calls.newTopic();
    await calls.newGroup(topic);
    await calls.produce(topic, ["a", "b", "c", "d"]);
    await calls.take(topic, { consumer: "bob", max: 3 });
    await calls.take(topic);
    const { group } = fixture.keys(topic).group("group");
    await fixture.inspect().command(["HSET", group, "c ann", PENDING_MAX]);
    aheadMs += PAST_VISIBILITY_MS;
    expect(formatDeliveries(await calls.take(topic, { max: 2 }))).toEqual(["d 2"]);
    expect(formatDeliveries(await calls.take(topic, { consumer: "bob" }))).toEqual([
      "a 2",
      "b 2",
      "c 2",
    ]);
  });

  it("on consumers also counts consumers that were only reassigned messages", async ({
    expect,
  }) => {
    const topic = await calls.newTopic();
    await calls.newGroup(topic, { visibilityMs: 60_000 });
    await calls.produce(topic, ["a"]);
    await calls.take(topic, { consumer: "first" });
    const { group } = fixture.keys(topic).group("group");
    await fixture.inspect().command(["HSET", group, "consumers", CONSUMERS_MAX - 1]);
    const of = { topic, group: "group" };
    const give = (from: string, to: string) =>
      reassign(fixture.request(), of, { from, to, minIdleMs: 0 });
    expect(await give("first", "last")).toMatchObject({ kind: "moved", moved: 1 });
    const redis = fixture.inspect();
    expect(await redis.command(["HGET", group, "consumers"])).toBe(String(CONSUMERS_MAX));
    // The first consumer no longer holds any message, so it is evicted.
    expect(await give("last", "more")).toMatchObject({ kind: "moved", moved: 1 });
    const stats = await readStats(fixture.request(), topic);
    expect(stats?.groups[0]?.consumers).toMatchObject([
      { consumer: "last", pending: 0, alive: true },
      { consumer: "more", pending: 1, alive: true },
    ]);
  });

  it("on dead letters leaves further messages pending", async ({ expect }) => {
    const topic = await calls.newTopic();
    await calls.newGroup(topic, { maxDeliveries: 1 });
    await calls.produce(topic, ["a", "b"]);
    const keys = fixture.keys(topic).group("group");
    const { redis } = fixture.request({ deadlineMs: 3 * PAST_VISIBILITY_MS });
    const fill = `for i = 1, tonumber(ARGV[1]) do redis.call('HSET', KEYS[1], i, '') end`;
    await redis.command(["EVAL", fill, 1, keys.letters, DEAD_LETTERS_MAX - 1], {
      timeoutMs: 10_000,
    });
    expect(formatDeliveries(await calls.take(topic))).toEqual(["a 1", "b 1"]);
    aheadMs += PAST_VISIBILITY_MS;
    expect(await calls.take(topic)).toEqual([]);
    expect(await redis.command(["HLEN", keys.letters])).toBe(DEAD_LETTERS_MAX);
    expect(await redis.command(["ZCARD", keys.due(0)])).toBe(1);
  });

  it("on response bytes ends a response early, and the rest follows without an extra delivery", async ({
    expect,
  }) => {
    const topic = await calls.newTopic();
    await calls.newGroup(topic, { visibilityMs: 60_000 });
    const large = "x".repeat(60_000);
    for (let i = 0; i < 70; i += 10) {
      await calls.produce(
        topic,
        Array.from({ length: 10 }, () => large),
      );
    }
    const first = await calls.take(topic);
    const second = await calls.take(topic);
    expect(first.length).toBeLessThan(60);
    expect(first.length + second.length).toBe(70);
    expect([...first, ...second].every(({ deliveries }) => deliveries === 1)).toBe(true);
  });
});

describe("a consumer's pending entries in one partition", () => {
  /** A topic with one partition, in which each consumer holds the given number of messages. Another 200 are unread. */
  async function topicHeldBy(held: Readonly<Record<string, number>>) {
    const topic = await calls.newTopic();
    await calls.newGroup(topic, { visibilityMs: 60_000 });
    for (const [consumer, count] of Object.entries(held)) {
      await produceMany(topic, count);
      for (let taken = 0; taken < count; taken += 100) await calls.take(topic, { consumer });
    }
    await produceMany(topic, 200);
    return { topic, group: "group" };
  }

  async function holdersOf(topic: string): Promise<unknown> {
    const summary = ["XPENDING", fixture.keys(topic).stream(0), "group"] as const;
    return Object.fromEntries(Object(await fixture.inspect().command(summary))[3]);
  }

  it("stay below Upstash's limit when it polls", async ({ expect }) => {
    const { topic } = await topicHeldBy({ ann: 800 });
    expect(await calls.take(topic, { max: 30 })).toHaveLength(30);
    expect(await calls.take(topic)).toHaveLength(70);
    expect(await calls.poll(topic)).toEqual({ kind: "too_many_pending" });
    expect(await holdersOf(topic)).toEqual({ ann: `${PARTITION_PENDING_MAX}` });
  });

  it("stay below it when it is given the messages of another", async ({ expect }) => {
    const of = await topicHeldBy({ ann: 800, bob: 200 });
    const moved = await reassign(fixture.request(), of, { from: "bob", to: "ann", minIdleMs: 0 });
    expect(moved).toMatchObject({ moved: 100, left: 100 });
    expect(await holdersOf(of.topic)).toEqual({ ann: "900", bob: "100" });
  });

  it("stay below it for the messages of removed consumers", async ({ expect }) => {
    const of = await topicHeldBy({ ann: 600, bob: 600 });
    for (const consumer of ["ann", "bob"]) {
      expect(await removeConsumer(fixture.request(), of, consumer)).toMatchObject({ moved: 600 });
    }
    expect(await holdersOf(of.topic)).toEqual({ "(nobody)": "600", "(nobody)2": "600" });
    const query = { consumer: null, limit: 1_000, after: null };
    expect(await readPending(fixture.request(), of, query)).toMatchObject({
      pending: Array(1_000).fill({ consumer: null }),
    });
  });

  it("keep their redelivery time if the store rejects a read anyway", async ({ expect }) => {
    const { topic } = await topicHeldBy({ ann: 900 });
    // With a wrong count the script reads until the local gateway rejects it, as Upstash would.
    const redis = fixture.inspect();
    const keys = fixture.keys(topic).group("group");
    await redis.command(["HSET", keys.group, "c ann", 0]);
    const last = await calls.take(topic);
    await calls.settle(topic, last.slice(0, 1), { kind: "nack", delayMs: 0 });
    expect(formatDeliveries(await calls.take(topic))).toEqual(["x 2"]);
    expect(await calls.poll(topic)).toEqual({ kind: "too_many_pending" });
    expect(await redis.command(["ZCARD", keys.due(0)])).toBe(1_000);
  });
});
