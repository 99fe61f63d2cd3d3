import { beforeEach, describe, it } from "vitest";
import { createTap } from "../../../../local/testing/faults/redis-interceptor.ts";
import { withStoreClock } from "../../../../local/testing/stores/store-clock.ts";
import { useTestStores } from "../../../../local/testing/stores/use-test-stores.ts";
import type { RedisPort } from "../../../../shared/redis/port.ts";
import { deleteTopic } from "../../delete.ts";
import { DELAYED_MESSAGES_MAX, produce } from "../../produce.ts";
import { readStats } from "../../stats.ts";
import { readTopic } from "../../topics.ts";
import { type Calls, createCalls, payloadsOf } from "../calls.ts";
import { createFixture, type Fixture } from "../fixture.ts";
import { withRejectedCommands } from "../injected-bugs.ts";
import { storedKeys } from "../stored-keys.ts";

const stores = useTestStores("redis");
let fixture: Fixture;
let calls: Calls;
/** Offset of the store's clock, so that time can pass without waiting. */
let storeAheadMs = 0;
const withClock = (port: RedisPort) => withStoreClock(port, () => storeAheadMs);

beforeEach(() => {
  storeAheadMs = 0;
  fixture = createFixture(stores.redis, {
    wrap: withClock,
    clock: () => Date.now() + storeAheadMs,
  });
  calls = createCalls(fixture);
});

const MINUTE_MS = 60_000;

interface Sent {
  readonly idempotencyKey?: string;
  readonly of?: Fixture;
}

/** Sends texts with the same key, each with its delay. */
function send(
  topic: string,
  texts: Readonly<Record<string, number>>,
  { idempotencyKey, of = fixture }: Sent = {},
) {
  const messages = Object.entries(texts).map(([text, delayMs]) => ({
    key: "k",
    payload: JSON.stringify(text),
    delayMs,
  }));
  return produce(of.request(), topic, messages, idempotencyKey ?? null);
}

const take = async (topic: string, group?: string) =>
  payloadsOf(await calls.take(topic, group === undefined ? {} : { group }));

async function lengthOf(topic: string): Promise<number> {
  return (await readStats(fixture.request(), topic))?.length ?? -1;
}

describe("a delayed message", () => {
  it("is received by every group when it is due, and not before", async ({ expect }) => {
    const topic = await calls.newTopic({ partitions: 4 });
    await calls.newGroup(topic, { visibilityMs: 10 * MINUTE_MS });
    await calls.newGroup(topic, { name: "other", from: "latest" });
    expect(await send(topic, { a: MINUTE_MS })).toMatchObject({ kind: "delayed" });
    expect([await take(topic), await take(topic, "other")]).toEqual([[], []]);
    const waiting = { length: 0, delayed: 1, groups: [{ lag: 0 }, { lag: 0 }] };
    expect(await readStats(fixture.request(), topic)).toMatchObject(waiting);
    expect(await readTopic(fixture.request(), topic)).toMatchObject({ delayed: 1 });
    storeAheadMs += MINUTE_MS;
    const due = { length: 0, delayed: 1, groups: [{ lag: 1 }, { lag: 1 }] };
    expect(await readStats(fixture.request(), topic)).toMatchObject(due);
    expect([await take(topic), await take(topic, "other")]).toEqual([["a"], ["a"]]);
    expect([await take(topic), await lengthOf(topic)]).toEqual([[], 1]);
    expect(await readTopic(fixture.request(), topic)).toMatchObject({ delayed: 0 });
  });

  it("is timed by the store's clock, regardless of the Worker's", async ({ expect }) => {
    const ahead = createFixture(stores.redis, {
      instance: fixture.instance,
      clock: () => Date.now() + 10 * MINUTE_MS,
    });
    const topic = await calls.newTopic();
    await calls.newGroup(topic);
    await send(topic, { a: MINUTE_MS }, { of: ahead });
    expect(await createCalls(ahead).take(topic)).toEqual([]);
    storeAheadMs += MINUTE_MS;
    expect(await take(topic)).toEqual(["a"]);
  });

  it("is ordered after earlier sends, and before a delayed message that is due later", async ({
    expect,
  }) => {
    const topic = await calls.newTopic();
    await calls.newGroup(topic, { ordered: true });
    await send(topic, { third: 40_000, first: 20_000, second: 20_000 });
    await calls.produce(topic, [["k", "before"]]);
    storeAheadMs += MINUTE_MS;
    expect(await take(topic)).toEqual(["before", "first", "second", "third"]);
  });

  it("makes undelayed messages of its batch wait until the next poll", async ({ expect }) => {
    const topic = await calls.newTopic();
    await calls.newGroup(topic, { visibilityMs: 10 * MINUTE_MS });
    await send(topic, { now: 0, later: MINUTE_MS });
    expect(await take(topic)).toEqual(["now"]);
    storeAheadMs += MINUTE_MS;
    expect(await take(topic)).toEqual(["later"]);
  });

  it("counts once per idempotency key, even if a copy arrives late", async ({ expect }) => {
    const tap = createTap(() => fixture.inspect());
    const tapped = createFixture(stores.redis, {
      instance: fixture.instance,
      wrap: (port) => tap.wrap(withClock(port)),
    });
    const topic = await calls.newTopic();
    await calls.newGroup(topic);
    const once = { idempotencyKey: "k", of: tapped };
    const first = await send(topic, { a: 20_000 }, once);
    expect(await send(topic, { a: 20_000 }, once)).toEqual({ ...first, isReplay: true });
    for (const other of [{ a: 30_000 }, { b: 20_000 }]) {
      expect(await send(topic, other, once)).toEqual({ kind: "idempotency_mismatch" });
    }
    storeAheadMs += MINUTE_MS;
    expect(await take(topic)).toEqual(["a"]);
    expect(await tap.again(3)).toEqual([
      "result",
      expect.any(String),
      0,
      1,
      null,
      expect.any(String),
    ]);
    expect([await take(topic), await lengthOf(topic)]).toEqual([[], 1]);
  });

  it("reaches groups that exist when it is due, or that start from an earlier position", async ({
    expect,
  }) => {
    const topic = await calls.newTopic({ partitions: 4 });
    await send(topic, { a: MINUTE_MS });
    await calls.newGroup(topic, { name: "early", from: "latest" });
    storeAheadMs += MINUTE_MS;
    await calls.newGroup(topic, { name: "late", from: "latest" });
    await calls.newGroup(topic, { name: "whole" });
    const received = [];
    for (const group of ["late", "early", "whole"]) received.push(await take(topic, group));
    expect(received).toEqual([[], ["a"], ["a"]]);
  });

  it("reaches its group in any of many partitions", async ({ expect }) => {
    const topic = await calls.newTopic({ partitions: 64 });
    await calls.newGroup(topic, { visibilityMs: 10 * MINUTE_MS });
    const messages = Array.from({ length: 100 }, (_, i) => ({
      key: `k${i}`,
      payload: `${i}`,
      delayMs: 20_000,
    }));
    for (let sent = 0; sent < 3; sent += 1) await produce(fixture.request(), topic, messages, null);
    storeAheadMs += MINUTE_MS;
    const received: string[] = [];
    for (let polls = 0; polls < 100 && received.length < 300; polls += 1) {
      received.push(...(await take(topic)));
    }
    expect(received.length).toBe(300);
    expect(await lengthOf(topic)).toBe(300);
  });

  it("is deleted with its topic", async ({ expect }) => {
    const topic = await calls.newTopic();
    await send(topic, { a: 20_000 });
    await deleteTopic(fixture.request(), topic);
    const left = [...(await storedKeys(fixture)).keys()];
    expect(left.filter((key) => !key.includes(":operation:"))).toEqual([]);
  });

  it("is rejected when the topic has reached its limit of delayed messages", async ({ expect }) => {
    const topic = await calls.newTopic();
    const fill = `for i = 1, tonumber(ARGV[1]) do redis.call('ZADD', KEYS[1], '9999999999999', i .. '-0') end`;
    const redis = fixture.inspect();
    await redis.command(["EVAL", fill, 1, fixture.keys(topic).delayed, DELAYED_MESSAGES_MAX - 1], {
      timeoutMs: 10_000,
    });
    expect(await send(topic, { a: 20_000, b: 20_000 })).toEqual({ kind: "delayed_full" });
    expect(await send(topic, { a: 20_000 })).toMatchObject({ kind: "delayed" });
    expect(await calls.produce(topic, ["b"])).toMatchObject({ kind: "appended" });
  });

  it("makes room even in a topic that is never polled", async ({ expect }) => {
    const topic = await calls.newTopic();
    await send(topic, { a: 20_000 });
    storeAheadMs += MINUTE_MS;
    await send(topic, { b: 20_000 });
    expect(await readStats(fixture.request(), topic)).toMatchObject({ length: 1, delayed: 1 });
  });
});

describe("a poll that waits", () => {
  it("receives a delayed message of any group in time, even if it is sent during the wait", async ({
    expect,
  }) => {
    const topic = await calls.newTopic();
    for (const name of ["one", "two"]) await calls.newGroup(topic, { name });
    const waits = ["one", "two"].map((group) => calls.take(topic, { group, waitMs: 20_000 }));
    await new Promise((resolve) => setTimeout(resolve, 300));
    const startedAtMs = Date.now();
    await send(topic, { later: MINUTE_MS });
    await send(topic, { soon: 1_000 });
    for (const messages of await Promise.all(waits)) expect(payloadsOf(messages)).toEqual(["soon"]);
    expect(Date.now() - startedAtMs).toBeGreaterThan(900);
    // Long before the last fetch of the wait.
    expect(Date.now() - startedAtMs).toBeLessThan(10_000);
  });
});

describe("a store that is full", () => {
  /** The same deployment, whose store rejects these commands. */
  const refusing = (name: string) =>
    createFixture(stores.redis, {
      instance: fixture.instance,
      clock: () => Date.now() + storeAheadMs,
      wrap: (port) => withRejectedCommands(withClock(port), `name == '${name}'`),
    });

  it("keeps a delayed message until there is room, and then appends it once", async ({
    expect,
  }) => {
    const topic = await calls.newTopic();
    await calls.newGroup(topic);
    await send(topic, { a: 20_000, b: 20_000 });
    storeAheadMs += MINUTE_MS;
    expect(await createCalls(refusing("XADD")).take(topic)).toEqual([]);
    storeAheadMs += MINUTE_MS;
    expect(await take(topic)).toEqual(["a", "b"]);
    expect(await lengthOf(topic)).toBe(2);
  });

  it("stores all messages of a call or none, wherever the script fails", async ({ expect }) => {
    const topic = await calls.newTopic();
    await calls.newGroup(topic);
    for (const command of ["HINCRBY", "HSET", "ZADD", "SET"]) {
      const message = { key: null, payload: "1", delayMs: 20_000 };
      const sent = produce(refusing(command).request(), topic, [message, message], null);
      await expect(sent, command).rejects.toMatchObject({ outcome: "not_applied" });
      expect(await readTopic(fixture.request(), topic), command).toMatchObject({ delayed: 0 });
    }
  });
});
