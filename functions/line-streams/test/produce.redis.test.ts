import { setTimeout as sleep } from "node:timers/promises";
import { beforeEach, describe, it } from "vitest";
import { withStoreClock } from "../../../local/testing/stores/store-clock.ts";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import type { RedisPort, RedisReply } from "../../../shared/redis/port.ts";
import { list } from "../../../shared/redis/reply.ts";
import type { StreamsContext } from "../context.ts";
import { produce } from "../produce.ts";
import { putTopic } from "../topics.ts";
import { ACK, type Calls, createCalls, PAST_VISIBILITY_MS, payloadsOf } from "./calls.ts";
import { createFixture, type Fixture } from "./fixture.ts";

// One test reads the statistics of the whole database.
const { redis: ownRedis, direct } = useTestStores("redis");

let fixture: Fixture;
let calls: Calls;
/** Offset of both the Worker's and the store's clock, so that time can pass without waiting. */
let aheadMs = 0;

beforeEach(() => {
  aheadMs = 0;
  fixture = createFixture(ownRedis, {
    clock: () => Date.now() + aheadMs,
    wrap: (port) => withStoreClock(port, () => aheadMs),
  });
  calls = createCalls(fixture);
});

const numbered = (count: number, from = 0) =>
  Array.from({ length: count }, (_, i) => `${from + i}`);

async function lengthOf(topic: string, partition = 0): Promise<number> {
  return Number(await fixture.inspect().command(["XLEN", fixture.keys(topic).stream(partition)]));
}

describe("a batch", () => {
  it("is appended in order, with one partition for each key", async ({ expect }) => {
    const topic = await calls.newTopic({ partitions: 8 });
    await calls.newGroup(topic);
    const sent = Array.from({ length: 60 }, (_, i) => [`k${i % 6}`, `${i}`] as const);
    await calls.produce(topic, sent);
    const partitions = new Map<string, Set<number>>();
    const payloads = new Map<string, string[]>();
    for (const { key, partition, payload } of await calls.take(topic)) {
      partitions.set(key ?? "", (partitions.get(key ?? "") ?? new Set()).add(partition));
      payloads.set(key ?? "", [...(payloads.get(key ?? "") ?? []), JSON.parse(payload)]);
    }
    for (let k = 0; k < 6; k += 1) {
      expect(partitions.get(`k${k}`)?.size).toBe(1);
      const wanted = sent.filter(([key]) => key === `k${k}`).map(([, payload]) => payload);
      expect(payloads.get(`k${k}`)).toEqual(wanted);
    }
    expect(new Set([...partitions.values()].flatMap((of) => [...of])).size).toBeGreaterThan(2);
  });

  it("is appended whole or not at all", async ({ expect }) => {
    const topic = await calls.newTopic({ partitions: 2, maxLength: 16 });
    await calls.newGroup(topic);
    const keys = ["a", "b", "c", "d", "e"];
    const sent = keys.flatMap((key) => numbered(3).map((text) => [key, text] as const));
    expect(await calls.produce(topic, sent)).toMatchObject({ kind: "appended" });
    const lengths = [await lengthOf(topic, 0), await lengthOf(topic, 1)];
    expect(await calls.produce(topic, [["a", "x"]])).toMatchObject({ kind: "appended" });
    expect(Math.min(...lengths)).toBeGreaterThan(0);
    expect(await calls.produce(topic, sent)).toEqual({ kind: "backlog_full", groups: ["group"] });
    const after = [await lengthOf(topic, 0), await lengthOf(topic, 1)];
    expect((after[0] ?? 0) + (after[1] ?? 0)).toBe(16);
  });

  it("is rejected when its partition could never hold it", async ({ expect }) => {
    const topic = await calls.newTopic({ maxLength: 5 });
    expect(await calls.produce(topic, numbered(6))).toEqual({ kind: "beyond_length" });
    expect(await calls.produce(topic, numbered(6), { key: "k" })).toEqual({
      kind: "beyond_length",
    });
    expect(await lengthOf(topic)).toBe(0);
    expect(await calls.produce(topic, numbered(5))).toMatchObject({ kind: "appended" });
  });
});

describe("an idempotency key", () => {
  it("makes a retry append nothing and get the first result", async ({ expect }) => {
    const topic = await calls.newTopic();
    const first = await calls.produce(topic, ["a"], { key: "k" });
    const again = await calls.produce(topic, ["a"], { key: "k" });
    expect(again).toEqual({ ...first, isReplay: true, isAwaited: true });
    expect(await calls.produce(topic, ["b"], { key: "k" })).toEqual({
      kind: "idempotency_mismatch",
    });
    expect(await lengthOf(topic)).toBe(1);
  });

  it("can be reused after a rejection", async ({ expect }) => {
    const topic = await calls.newTopic({ maxLength: 1 });
    await calls.newGroup(topic);
    await calls.produce(topic, ["a"]);
    expect(await calls.produce(topic, ["b"], { key: "k" })).toEqual({
      kind: "backlog_full",
      groups: ["group"],
    });
    await calls.settle(topic, await calls.take(topic), ACK);
    expect(await calls.produce(topic, ["b"], { key: "k" })).toMatchObject({ kind: "appended" });
  });

  it("keeps late copies of rejected requests from appending anything", async ({ expect }) => {
    const sent: (() => Promise<RedisReply>)[] = [];
    const wrap = (port: RedisPort): RedisPort => ({
      ...port,
      command: (...args) => port.command(...args),
      script(...args) {
        sent.push(() => port.script(...args));
        return port.script(...args);
      },
    });
    const copied = createCalls(createFixture(ownRedis, { wrap, instance: fixture.instance }));
    const topic = await calls.newTopic({ maxLength: 1 });
    await calls.newGroup(topic);
    await calls.produce(topic, ["a"]);
    for (let times = 0; times < 3; times += 1) {
      expect((await copied.produce(topic, ["b"], { key: "k" })).kind).toBe("backlog_full");
    }
    await calls.settle(topic, await calls.take(topic), ACK);
    expect(sent.length).toBe(3);
    for (const copy of sent)
      expect(list(await copy()).slice(0, 4)).toEqual(["result", "backlog_full", 0, 1]);
    expect(await copied.produce(topic, ["b"], { key: "k" })).toMatchObject({ kind: "appended" });
    for (const copy of sent) await copy();
    expect(payloadsOf(await calls.take(topic))).toEqual(["b"]);
  });
});

describe("a topic with maxLength", () => {
  it("deletes the oldest messages that no group needs", async ({ expect }) => {
    const topic = await calls.newTopic({ maxLength: 10 });
    for (let from = 0; from < 30; from += 7) await calls.produce(topic, numbered(7, from));
    expect(await lengthOf(topic)).toBe(10);
    await calls.newGroup(topic);
    expect(payloadsOf(await calls.take(topic))).toEqual(numbered(10, 25));
  });

  it("rejects new messages rather than delete unacknowledged ones", async ({ expect }) => {
    const topic = await calls.newTopic({ maxLength: 4 });
    await calls.newGroup(topic);
    await calls.newGroup(topic, { name: "slow" });
    await calls.produce(topic, numbered(4));
    const messages = await calls.take(topic);
    expect(await calls.produce(topic, ["x"])).toEqual({
      kind: "backlog_full",
      groups: ["slow"],
    });
    await calls.settle(topic, messages, ACK);
    expect(await calls.produce(topic, ["x"])).toEqual({ kind: "backlog_full", groups: ["slow"] });
    const slow = await calls.take(topic, { group: "slow" });
    await calls.settle(
      topic,
      [slow[0], slow[2]].flatMap((one) => one ?? []),
      ACK,
      "slow",
    );
    expect(await calls.produce(topic, ["x"])).toMatchObject({ kind: "appended" });
    expect(await calls.produce(topic, ["y"])).toEqual({ kind: "backlog_full", groups: ["slow"] });
    aheadMs += PAST_VISIBILITY_MS;
    expect(payloadsOf(await calls.take(topic, { group: "slow" }))).toEqual(["1", "3", "x"]);
  });

  it("deletes only messages before the first unacknowledged one", async ({ expect }) => {
    const topic = await calls.newTopic({ maxLength: 4 });
    await calls.newGroup(topic);
    await calls.produce(topic, numbered(4));
    const messages = await calls.take(topic);
    await calls.settle(topic, messages.slice(0, 1), ACK);
    expect(await calls.produce(topic, ["x", "y"])).toEqual({
      kind: "backlog_full",
      groups: ["group"],
    });
    expect(await lengthOf(topic)).toBe(3);
    aheadMs += PAST_VISIBILITY_MS;
    expect(payloadsOf(await calls.take(topic))).toEqual(["1", "2", "3"]);
  });

  it("is trimmed step by step after maxLength was lowered", async ({ expect }) => {
    const topic = await calls.newTopic();
    for (let i = 0; i < 5; i += 1) await calls.produce(topic, numbered(100));
    const definition = { partitions: 1, maxLength: 10, retentionMs: null };
    expect((await putTopic(fixture.request(), topic, definition)).kind).toBe("changed");
    const lengths: number[] = [];
    for (let i = 0; i < 4; i += 1) {
      await calls.produce(topic, ["x"]);
      lengths.push(await lengthOf(topic));
    }
    expect(lengths).toEqual([301, 102, 10, 10]);
  });
});

describe("a topic with a retention", () => {
  it("deletes older messages, but none that are unacknowledged", async ({ expect }) => {
    const topic = await calls.newTopic({ retentionMs: 300 });
    await calls.produce(topic, ["old"]);
    await sleep(350);
    await calls.newGroup(topic, { from: "latest" });
    await calls.produce(topic, ["held"]);
    expect(await lengthOf(topic)).toBe(1);
    const held = await calls.take(topic);
    await sleep(350);
    await calls.produce(topic, ["new"]);
    expect(await lengthOf(topic)).toBe(2);
    await calls.settle(topic, held, ACK);
    // This isolate has paused its trimming.
    await createCalls(fixture.newIsolate()).produce(topic, ["newer"]);
    expect(await lengthOf(topic)).toBe(2);
  });
});

describe("a long topic", () => {
  it("costs no more than a short one", async ({ expect }) => {
    const timeOf = async (topic: string) => {
      await calls.produce(topic, numbered(10));
      const before = await usedCpuS();
      for (let i = 0; i < 50; i += 1) {
        await calls.produce(topic, ["x"]);
        await calls.settle(topic, await calls.take(topic, { max: 2 }), ACK);
      }
      return (await usedCpuS()) - before;
    };
    /** The CPU time of the Redis process. Unlike the durations of commands, it omits time spent waiting for a core. */
    const usedCpuS = async () => {
      const stats = await direct.info("cpu");
      const [, system, user] = /used_cpu_sys:([\d.]+)\s+used_cpu_user:([\d.]+)/.exec(stats) ?? [];
      return Number(system) + Number(user);
    };
    const [short, long] = [await calls.newTopic(), await calls.newTopic()];
    for (const topic of [short, long]) await calls.newGroup(topic);
    const fill = `for i = 1, tonumber(ARGV[1]) do redis.call('XADD', KEYS[1], '*', 'p', '"x"', 'k', '') end`;
    await direct.eval(fill, 1, fixture.keys(long).stream(0), 100_000);
    const [first, second] = [await timeOf(short), await timeOf(long)];
    expect(second / first).toBeLessThan(3);
  });
});

describe("a send from a cold isolate", () => {
  it("schedules the topic's retention, even if it only gets a stored result", async ({
    expect,
  }) => {
    const topic = await calls.newTopic({ retentionMs: 60_000 });
    const scheduled: number[] = [];
    const send = async (wrap: (port: RedisPort) => RedisPort) => {
      const context = fixture.newIsolate().request();
      const watch = async (_: string, inMs = 0) => void scheduled.push(inMs);
      const afterReply: StreamsContext["afterReply"] = (work) =>
        void work({ ...context, monitor: { ...context.monitor, watch } });
      const messages = [{ key: null, payload: "1" }];
      await produce(
        { ...context, redis: wrap(context.redis), afterReply },
        topic,
        messages,
        "order-1",
      );
    };
    const losingFirstResponse = (port: RedisPort): RedisPort => ({
      command: (...request) => port.command(...request),
      script: (...request) => port.script(...request).then(() => port.script(...request)),
    });
    await send(losingFirstResponse);
    await send((port) => port);
    expect([scheduled, await lengthOf(topic)]).toEqual([[60_000, 60_000], 1]);
  });

  it("has an unknown outcome if the topic was deleted after a lost response", async ({
    expect,
  }) => {
    const topic = await calls.newTopic();
    const context = fixture.newIsolate().request();
    const redis: RedisPort = {
      command: (...request) => context.redis.command(...request),
      async script(...request) {
        const reply = await context.redis.script(...request);
        if (list(reply)[0] !== "result") return reply;
        const [, keys] = request;
        await context.redis.command(["DEL", ...keys]);
        throw new UpstreamError({ dependency: "redis", fault: "unreachable", outcome: "unknown" });
      },
    };
    const definition = {
      partitions: 1,
      maxLength: null,
      retentionMs: null,
      revision: 1,
      mustMatch: false,
    };
    const sending = produce(
      { ...context, redis, definition },
      topic,
      [{ key: null, payload: "1" }],
      null,
    );
    await expect(sending).rejects.toMatchObject({ outcome: "unknown" });
  });
});
