import { beforeEach, describe, inject, it } from "vitest";
import { withStoreClock } from "../../../local/testing/stores/store-clock.ts";
import { putGroup } from "../groups.ts";
import { listInFlight } from "../listings.ts";
import { readStats } from "../stats.ts";
import {
  ACK,
  type Calls,
  createCalls,
  extend,
  formatDeliveries,
  GROUP,
  nack,
  PAST_VISIBILITY_MS,
  payloadsOf,
  VISIBILITY_MS,
} from "./calls.ts";
import { createFixture, type Fixture, TIMERS_THAT_NEVER_FIRE } from "./fixture.ts";

let fixture: Fixture;
let calls: Calls;
/** Offset of both the Worker's and the store's clock, so that time can pass without waiting. */
let aheadMs = 0;

beforeEach(() => {
  aheadMs = 0;
  fixture = createFixture(inject("redis"), {
    after: TIMERS_THAT_NEVER_FIRE,
    clock: () => Date.now() + aheadMs,
    wrap: (port) => withStoreClock(port, () => aheadMs),
  });
  calls = createCalls(fixture);
});

async function topicOf(messages: readonly string[], group = {}): Promise<string> {
  const topic = await calls.newTopic();
  await calls.newGroup(topic, group);
  if (messages.length > 0) await calls.produce(topic, messages);
  return topic;
}

describe("a message", () => {
  it("is delivered unchanged to one consumer only", async ({ expect }) => {
    const topic = await topicOf([]);
    const produced = await calls.produce(topic, [["k", "a"], "b"]);
    expect(produced).toMatchObject({ kind: "appended", isReplay: false, isAwaited: false });
    const messages = await calls.take(topic);
    expect(messages).toMatchObject([
      { partition: 0, key: "k", payload: '"a"', deliveries: 1 },
      { partition: 0, key: null, payload: '"b"', deliveries: 1 },
    ]);
    const positions = produced.kind === "appended" ? produced.positions : [];
    expect(messages.map(({ partition, streamId }) => ({ partition, streamId }))).toEqual(positions);
    expect(await calls.take(topic, { consumer: "bob" })).toEqual([]);
  });

  it("is gone after its acknowledgement, and its receipt is not valid any more", async ({
    expect,
  }) => {
    const topic = await topicOf(["a"]);
    const messages = await calls.take(topic);
    expect(await calls.settle(topic, messages, ACK)).toEqual(["ok"]);
    aheadMs += PAST_VISIBILITY_MS;
    expect(await calls.take(topic)).toEqual([]);
    expect(await calls.settle(topic, messages, nack())).toEqual(["gone"]);
  });

  it("is redelivered when its consumer is silent, which makes the first receipt stale", async ({
    expect,
  }) => {
    const topic = await topicOf(["a"]);
    const first = await calls.take(topic);
    aheadMs += PAST_VISIBILITY_MS;
    const second = await calls.take(topic, { consumer: "bob" });
    expect(formatDeliveries(second)).toEqual(["a 2"]);
    for (const settlement of [ACK, nack(), extend(5_000)]) {
      expect(await calls.settle(topic, first, settlement)).toEqual(["stale"]);
    }
    expect(await calls.settle(topic, second, ACK)).toEqual(["ok"]);
  });

  it("can be acknowledged after its visibility timeout if no other consumer has received it", async ({
    expect,
  }) => {
    const topic = await topicOf(["a"]);
    const messages = await calls.take(topic);
    aheadMs += PAST_VISIBILITY_MS;
    expect(await calls.settle(topic, messages, ACK)).toEqual(["ok"]);
  });

  it("is redelivered after a nack, immediately or after the delay", async ({ expect }) => {
    const topic = await topicOf(["a"]);
    const first = await calls.take(topic);
    expect(await calls.settle(topic, first, nack())).toEqual(["ok"]);
    expect(await calls.settle(topic, first, ACK)).toEqual(["stale"]);
    const second = await calls.take(topic);
    expect(formatDeliveries(second)).toEqual(["a 2"]);
    expect(await calls.settle(topic, second, nack(15_000))).toEqual(["ok"]);
    expect(await calls.take(topic)).toEqual([]);
    aheadMs += 15_000;
    expect(formatDeliveries(await calls.take(topic))).toEqual(["a 3"]);
  });

  it("stays with its consumer after an extend, with the same receipt", async ({ expect }) => {
    const topic = await topicOf(["a"]);
    const messages = await calls.take(topic);
    expect(await calls.settle(topic, messages, extend(2 * VISIBILITY_MS))).toEqual(["ok"]);
    aheadMs += PAST_VISIBILITY_MS;
    expect(await calls.take(topic, { consumer: "bob" })).toEqual([]);
    expect(await calls.settle(topic, messages, ACK)).toEqual(["ok"]);
  });

  it("is due when its extended timeout ends, even if that is earlier than before", async ({
    expect,
  }) => {
    const topic = await topicOf(["a"], { visibilityMs: 60_000 });
    const messages = await calls.take(topic);
    expect(await calls.take(topic, { consumer: "bob" })).toEqual([]);
    expect(await calls.settle(topic, messages, extend(1_000))).toEqual(["ok"]);
    aheadMs += PAST_VISIBILITY_MS;
    expect(formatDeliveries(await calls.take(topic, { consumer: "bob" }))).toEqual(["a 2"]);
  });

  it("goes to every group", async ({ expect }) => {
    const topic = await topicOf([]);
    await calls.newGroup(topic, { name: "other" });
    await calls.produce(topic, ["a"]);
    const messages = await calls.take(topic);
    await calls.settle(topic, messages, ACK);
    expect(formatDeliveries(await calls.take(topic, { group: "other" }))).toEqual(["a 1"]);
  });

  it("becomes a dead letter when it has no deliveries left", async ({ expect }) => {
    const topic = await topicOf(["a", "b"], { maxDeliveries: 2 });
    for (const round of [1, 2]) {
      const messages = await calls.take(topic);
      expect(formatDeliveries(messages)).toEqual([`a ${round}`, `b ${round}`]);
      await calls.settle(topic, messages.slice(0, 1), nack());
      await calls.settle(topic, messages.slice(1), round === 1 ? nack() : ACK);
    }
    expect(await calls.take(topic)).toEqual([]);
    const keys = fixture.keys(topic).group("group");
    const redis = fixture.inspect();
    const letters = await redis.command(["HVALS", keys.letters]);
    expect(JSON.parse(String((letters as string[])[0]))).toMatchObject([
      2,
      expect.any(Number),
      "ann",
      "",
      '"a"',
      "",
      0,
    ]);
  });
});

describe("a call with several receipts", () => {
  it("has a result for each", async ({ expect }) => {
    const topic = await topicOf(["a", "b", "c"]);
    const messages = await calls.take(topic);
    const [a, b, c] = messages;
    if (!a || !b || !c) throw new Error("three messages");
    await calls.settle(topic, [a], ACK);
    const stale = { ...b, nonce: "0".repeat(32) };
    expect(await calls.settle(topic, [a, stale, c, c], ACK)).toEqual(["gone", "stale", "ok", "ok"]);
    const { group } = fixture.keys(topic).group("group");
    expect(await fixture.inspect().command(["HGET", group, "c ann"])).toBe("1");
  });
});

describe("an ordered group", () => {
  it("delivers no message behind an unacknowledged one of its partition", async ({ expect }) => {
    const topic = await topicOf(["a", "b", "c"], { ordered: true, maxDeliveries: 5 });
    const first = await calls.take(topic, { max: 2 });
    expect(payloadsOf(first)).toEqual(["a", "b"]);
    expect(await calls.take(topic, { consumer: "bob" })).toEqual([]);
    await calls.settle(topic, first.slice(0, 1), ACK);
    expect(await calls.take(topic, { consumer: "bob" })).toEqual([]);
    await calls.settle(topic, first.slice(1), ACK);
    expect(payloadsOf(await calls.take(topic, { consumer: "bob" }))).toEqual(["c"]);
  });

  it("returns the messages behind a returned one, and delivers them after it", async ({
    expect,
  }) => {
    const topic = await topicOf(["a", "b", "c", "d"], { ordered: true, maxDeliveries: 5 });
    const first = await calls.take(topic, { max: 3 });
    expect(await calls.settle(topic, first.slice(1, 2), nack(15_000))).toEqual(["ok"]);
    expect(await calls.settle(topic, first.slice(2), ACK)).toEqual(["stale"]);
    expect(await calls.settle(topic, first.slice(0, 1), ACK)).toEqual(["ok"]);
    expect(await calls.take(topic)).toEqual([]);
    aheadMs += 15_000;
    expect(formatDeliveries(await calls.take(topic))).toEqual(["b 2", "c 1"]);
  });

  it("refunds a message behind a failing one once per delivery", async ({ expect }) => {
    const topic = await topicOf(["a", "b", "c"], { ordered: true, maxDeliveries: 4 });
    const batches: string[] = [];
    for (const max of [3, 2, 1, 3, 3]) {
      const batch = await calls.take(topic, { max });
      batches.push(formatDeliveries(batch).join(", "));
      const fail = () => calls.settle(topic, batch.slice(0, 1), nack());
      expect([await fail(), await fail()]).toEqual([["ok"], ["ok"]]);
    }
    expect(batches).toEqual(["a 1, b 1, c 1", "a 2, b 1", "a 3", "a 4", "b 1, c 1"]);
  });

  it("counts the delivery of every message that a nack names", async ({ expect }) => {
    const topic = await topicOf(["a", "b", "c", "d", "e"], { ordered: true });
    const batch = await calls.take(topic);
    await calls.settle(topic, [...batch.slice(3, 4), ...batch.slice(1, 2)], nack());
    await calls.settle(topic, batch.slice(0, 1), nack());
    expect(formatDeliveries(await calls.take(topic))).toEqual(["a 2", "b 2", "c 1", "d 2", "e 1"]);
  });

  it("does not list a message behind a failing one as failing", async ({ expect }) => {
    const topic = await topicOf(["a", "b"], { ordered: true });
    const batch = await calls.take(topic);
    const failure = { error: "busy", permanent: false };
    await calls.settle(topic, batch.slice(0, 1), { kind: "nack", delayMs: 60_000, failure });
    expect(await readStats(fixture.request(), topic, { countsFailing: true })).toMatchObject({
      groups: [{ pending: 2, failing: 1 }],
    });
    expect(
      await listInFlight(fixture.request(), { topic, group: GROUP }, { limit: 9 }),
    ).toMatchObject({
      messages: [
        { state: "retrying", deliveries: 1, lastError: "busy" },
        { state: "waiting", deliveries: 0, lastError: undefined, nextAttemptAt: null },
      ],
    });
  });

  it("counts a timeout for the whole batch, and runs each last attempt alone", async ({
    expect,
  }) => {
    const topic = await topicOf(["a", "b", "c"], { ordered: true, maxDeliveries: 2 });
    const first = await calls.take(topic);
    expect(formatDeliveries(first)).toEqual(["a 1", "b 1", "c 1"]);
    aheadMs += PAST_VISIBILITY_MS;
    const last = await calls.take(topic);
    expect(formatDeliveries(last)).toEqual(["a 2"]);
    await calls.settle(topic, last, nack());
    const next = await calls.take(topic);
    expect(formatDeliveries(next)).toEqual(["b 2"]);
    await calls.settle(topic, next, ACK);
    expect(formatDeliveries(await calls.take(topic))).toEqual(["c 2"]);
  });
});

describe("the changed settings of a group", () => {
  const settings = {
    from: "earliest",
    visibilityMs: VISIBILITY_MS,
    maxDeliveries: 3,
    ordered: false,
  };
  const change = async (topic: string, changed: object) =>
    (await putGroup(fixture.request(), topic, GROUP, { ...settings, ...changed })).kind;

  it("apply from the next delivery, in every isolate", async ({ expect }) => {
    const topic = await topicOf(["a", "b"], { visibilityMs: 60_000 });
    const other = createCalls(fixture.newIsolate());
    const [held] = await other.take(topic, { max: 1 });
    expect([await change(topic, {}), await change(topic, {})]).toEqual(["changed", "unchanged"]);
    expect(formatDeliveries(await other.take(topic))).toEqual(["b 1"]);
    aheadMs += PAST_VISIBILITY_MS;
    expect(formatDeliveries(await other.take(topic))).toEqual(["b 2"]);
    expect(await other.settle(topic, held === undefined ? [] : [held], ACK)).toEqual(["ok"]);
  });

  it("apply to already delivered messages when they are redelivered", async ({ expect }) => {
    const topic = await topicOf(["a"], { maxDeliveries: 1 });
    await calls.take(topic);
    await change(topic, { maxDeliveries: 2 });
    aheadMs += PAST_VISIBILITY_MS;
    expect(formatDeliveries(await calls.take(topic))).toEqual(["a 2"]);
  });

  it("give a waiting poll the messages that ordering had held back", async ({ expect }) => {
    const topic = await topicOf(["a", "b"], { visibilityMs: 60_000, ordered: true });
    await calls.take(topic, { max: 1 });
    const waiting = calls.take(topic, { consumer: "bob", waitMs: 20_000 });
    await new Promise((resolve) => setTimeout(resolve, 300));
    expect(await change(topic, { visibilityMs: 60_000 })).toBe("changed");
    expect(formatDeliveries(await waiting)).toEqual(["b 1"]);
  });

  it("never include its start position", async ({ expect }) => {
    const topic = await topicOf(["a"], { visibilityMs: 60_000 });
    expect(await change(topic, { from: "latest" })).toBe("differs");
    await calls.take(topic);
    aheadMs += PAST_VISIBILITY_MS;
    expect(await calls.take(topic)).toEqual([]);
  });
});
