import { beforeEach, describe, inject, it } from "vitest";
import { createTap } from "../../../local/testing/faults/redis-interceptor.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import type { RedisPort } from "../../../shared/redis/port.ts";
import { discardIds, readLetters, redriveAll } from "../dead-letters.ts";
import { deleteTopic } from "../delete.ts";
import { ACK, type Calls, createCalls, nack, payloadsOf } from "./calls.ts";
import { createFixture, type Fixture, virtualTime } from "./fixture.ts";

let fixture: Fixture;
let calls: Calls;

beforeEach(() => {
  fixture = createFixture(inject("redis"));
  calls = createCalls(fixture);
});

const OF = (topic: string) => ({ topic, group: "group" });

async function bury(topic: string, messages: readonly string[]): Promise<void> {
  for (let from = 0; from < messages.length; from += 100) {
    await calls.produce(topic, messages.slice(from, from + 100));
    await calls.settle(topic, await calls.take(topic), nack());
    await calls.take(topic);
  }
}

/** The same topics, over a store that rejects every call after the first `calls`. */
function failingBehind(calls: number): Fixture {
  let left = calls;
  const refused = () =>
    new UpstreamError({ dependency: "redis", fault: "refused", outcome: "not_applied" });
  const wrap = (port: RedisPort): RedisPort => ({
    ...port,
    command: async (...args) => {
      left -= 1;
      if (left < 0) throw refused();
      return await port.command(...args);
    },
    script: async (...args) => {
      left -= 1;
      if (left < 0) throw refused();
      return await port.script(...args);
    },
  });
  return createFixture(inject("redis"), { ...virtualTime(), wrap, instance: fixture.instance });
}

const outcomeOf = (work: Promise<unknown>) =>
  work.then(
    () => null,
    (error: unknown) => (error instanceof UpstreamError ? error.outcome : error),
  );

it.for([
  ["five", '[3,1798294192330,"ann","k","7"]'],
  ["seven", '[3,1798294192330,"ann","k","7","Status 500",0]'],
])(
  "a dead letter of an earlier release, with %s elements, keeps its first id through redrives",
  async ([, letter = ""], { expect }) => {
    const topic = await calls.newTopic();
    await calls.newGroup(topic, { maxDeliveries: 1 });
    const keys = fixture.keys(topic).group("group");
    await fixture.inspect().command(["HSET", keys.letters, "1-0-0", letter]);
    await fixture.inspect().command(["ZADD", keys.dead, 1, "1-0-0"]);
    for (const _redrive of [1, 2]) {
      await redriveAll(fixture.request(), OF(topic));
      const messages = await calls.take(topic);
      expect(messages).toMatchObject([{ id: "1-0-0", key: "k", payload: "7" }]);
      await calls.settle(topic, messages, nack());
      await calls.take(topic);
    }
  },
);

describe("the messages that one group redrives", () => {
  it("do not delay the messages of another group", async ({ expect }) => {
    const topic = await calls.newTopic();
    await calls.newGroup(topic, { maxDeliveries: 1 });
    await bury(topic, ["a", "b", "c"]);
    await calls.newGroup(topic, { name: "other", from: "latest" });
    await calls.newGroup(topic, { name: "line", from: "latest", ordered: true, maxDeliveries: 1 });
    expect(await redriveAll(fixture.request(), OF(topic))).toMatchObject({ redriven: 3 });
    await calls.produce(topic, ["d", "e"]);
    for (const group of ["other", "line"]) {
      const [first] = await calls.take(topic, { group, max: 1 });
      if (!first) throw new Error("a message");
      expect(payloadsOf([first])).toEqual(["d"]);
      await calls.settle(topic, [first], ACK, group);
      expect(payloadsOf(await calls.take(topic, { group, max: 1 }))).toEqual(["e"]);
    }
    expect(payloadsOf(await calls.take(topic))).toEqual(["a", "b", "c", "d", "e"]);
  });

  it("are skipped by another group, a thousand at a time", async ({ expect }) => {
    const topic = await calls.newTopic();
    await calls.newGroup(topic, { name: "other" });
    const redis = fixture.inspect();
    const add = `for i = 1, tonumber(ARGV[1]) do redis.call('XADD', KEYS[1], '*', 'p', '1', 'k', '', 'g', 'group') end`;
    await redis.command(["EVAL", add, 1, fixture.keys(topic).stream(0), 1_500]);
    await calls.produce(topic, ["a"]);
    // A poll that waited until its timeout would find it too, with its last fetch.
    const startedAtMs = Date.now();
    const found = await calls.take(topic, { group: "other", max: 1, waitMs: 20_000 });
    expect(payloadsOf(found)).toEqual(["a"]);
    expect(Date.now() - startedAtMs).toBeLessThan(10_000);
  });
});

async function letterIds(topic: string): Promise<string[]> {
  const page = await readLetters(fixture.request(), OF(topic), { limit: 100, after: null });
  return page.kind === "letters" ? page.letters.map(({ id }) => id) : [];
}

describe("the dead letters that are discarded", () => {
  it("are deleted permanently, and no others are", async ({ expect }) => {
    const topic = await calls.newTopic();
    await calls.newGroup(topic, { maxDeliveries: 1 });
    await bury(topic, ["a", "b", "c"]);
    const [a = "", b = "", c = ""] = await letterIds(topic);
    const discard = (ids: string[]) => discardIds(fixture.request(), OF(topic), ids);
    expect(await discard([a, c, "1-1-0"])).toEqual({ kind: "discarded", discarded: 2 });
    expect(await letterIds(topic)).toEqual([b]);
    expect(await discard([a, c])).toEqual({ kind: "discarded", discarded: 0 });
    expect(await redriveAll(fixture.request(), OF(topic))).toMatchObject({ redriven: 1 });
    expect(payloadsOf(await calls.take(topic))).toEqual(["b"]);
  });

  it("are also counted in the result of a duplicate call", async ({ expect }) => {
    const tap = createTap(() => fixture.inspect());
    const tapped = createFixture(inject("redis"), { wrap: tap.wrap, instance: fixture.instance });
    const topic = await calls.newTopic();
    await calls.newGroup(topic, { maxDeliveries: 1 });
    await bury(topic, ["a", "b"]);
    await discardIds(tapped.request(), OF(topic), await letterIds(topic));
    expect(await tap.again()).toEqual(["discarded", "2"]);
  });

  it("remain if the call arrives after its deadline", async ({ expect }) => {
    const tap = createTap(() => fixture.inspect());
    const tapped = createFixture(inject("redis"), {
      ...virtualTime(Date.now() - 60_000),
      wrap: tap.wrap,
      instance: fixture.instance,
    });
    const topic = await calls.newTopic();
    await calls.newGroup(topic, { maxDeliveries: 1 });
    await bury(topic, ["a"]);
    const ids = await letterIds(topic);
    await tap.holding(() => discardIds(tapped.request(), OF(topic), ids));
    expect(await tap.again()).toEqual(["expired", expect.any(Number)]);
    expect(await letterIds(topic)).toEqual(ids);
  });
});

describe("a call of several steps that fails after the first", () => {
  it("does not claim that nothing was applied", async ({ expect }) => {
    const topic = await calls.newTopic();
    await calls.newGroup(topic, { maxDeliveries: 1 });
    await bury(
      topic,
      Array.from({ length: 101 }, (_, i) => `${i}`),
    );
    expect(await outcomeOf(redriveAll(failingBehind(0).request(), OF(topic)))).toBe("not_applied");
    expect(await outcomeOf(redriveAll(failingBehind(3).request(), OF(topic)))).toBe("unknown");
    expect((await calls.take(topic)).length).toBe(100);
    expect(await outcomeOf(deleteTopic(failingBehind(3).request(), topic))).toBe("unknown");
  });
});
