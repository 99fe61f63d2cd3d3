import { beforeEach, describe, inject, it } from "vitest";
import { createTap } from "../../../../local/testing/faults/redis-interceptor.ts";
import { withStoreClock } from "../../../../local/testing/stores/store-clock.ts";
import { callerOperationId, MINUTE_KEY_PREFIX } from "../../../../shared/kernel/idempotency.ts";
import type { RedisPort } from "../../../../shared/redis/port.ts";
import { routeCommand } from "../../../../shared/redis/routing.ts";
import { DELAYED_MS_MAX } from "../../../http/request/message.ts";
import { deleteTopic } from "../../delete.ts";
import { fetchMessages, REPORT_NEXT_DUE } from "../../poll.ts";
import { cancel, produce } from "../../produce.ts";
import { readNextDueAtMs } from "../../stats.ts";
import { ACK, type Calls, createCalls, GROUP, payloadsOf } from "../calls.ts";
import { createFixture, type Fixture } from "../fixture.ts";
import { withRejectedCommands } from "../injected-bugs.ts";

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
const UNKNOWN = { kind: "no_such_message" };
const REJECTED = { kind: "already_cancelled" };

let fixture: Fixture;
let calls: Calls;
let topic: string;
let storeAheadMs = 0;

const withClock = (port: RedisPort) => withStoreClock(port, () => storeAheadMs);
const clock = () => Date.now() + storeAheadMs;

beforeEach(async () => {
  storeAheadMs = 0;
  fixture = createFixture(inject("redis"), { wrap: withClock, clock });
  calls = createCalls(fixture);
  topic = await calls.newTopic();
  await calls.newGroup(topic, { visibilityMs: 60 * MINUTE_MS });
});

/** The same deployment, with a proxy in front of its store. */
const through = (wrap: (port: RedisPort) => RedisPort) =>
  createFixture(inject("redis"), {
    instance: fixture.instance,
    clock,
    wrap: (port) => wrap(withClock(port)),
  });
const refusing = (name: string) =>
  through((port) => withRejectedCommands(port, `name == '${name}'`));

/** Sends texts, each with its delay. */
function send(idempotencyKey: string, texts: Readonly<Record<string, number>>) {
  const messages = Object.entries(texts).map(([text, delayMs]) => ({
    key: "k",
    payload: JSON.stringify(text),
    delayMs,
  }));
  return produce(fixture.request(), topic, messages, idempotencyKey);
}

const takeBack = (key: string, of = fixture) => cancel(of.request(), topic, key);
const counts = (cancelled: number, tooLate: number) => ({ kind: "cancelled", cancelled, tooLate });
const store = (...command: [string, ...(string | number)[]]) => fixture.inspect().command(command);
const answerOf = (key: string) => fixture.keys(topic).operation(callerOperationId("messages", key));

async function takeLater(from = calls): Promise<string[]> {
  storeAheadMs += MINUTE_MS;
  return payloadsOf(await from.take(topic));
}

describe("cancelling", () => {
  it("permanently removes the messages of one call, and returns the same result on a retry", async ({
    expect,
  }) => {
    await send("order-1", { a: 20_000 });
    await send("order-2", { b: 20_000 });
    expect(await takeBack("order-1")).toEqual(counts(1, 0));
    expect(await send("order-1", { a: 20_000 })).toEqual(REJECTED);
    expect(await send("order-1", { a: 30_000 })).toEqual({ kind: "idempotency_mismatch" });
    expect(await takeLater()).toEqual(["b"]);
    expect(await takeBack("order-1")).toEqual(counts(1, 0));
    expect(await store("HKEYS", fixture.keys(topic).delayedMessages)).toEqual(["last"]);
  });

  it("wins or loses against the poll that finds a message due, and reports which", async ({
    expect,
  }) => {
    await send("early", { a: 20_000 });
    await send("late", { b: 20_000 });
    storeAheadMs += MINUTE_MS;
    expect(await takeBack("early")).toEqual(counts(1, 0));
    expect(await takeLater()).toEqual(["b"]);
    expect([await takeBack("late"), await takeBack("late")]).toEqual([counts(0, 1), counts(0, 1)]);
  });

  it("removes the remaining messages of a batch", async ({ expect }) => {
    const texts = { a: 20_000, b: 1.5 * MINUTE_MS, c: 1.5 * MINUTE_MS };
    await send("order", texts);
    expect(await takeLater()).toEqual(["a"]);
    expect(await takeBack("order")).toEqual(counts(2, 1));
    expect(await send("order", texts)).toEqual(REJECTED);
    expect(await takeLater()).toEqual([]);
    expect(await takeBack("order")).toEqual(counts(2, 1));
  });

  it("too late leaves the send valid, so its replay succeeds", async ({ expect }) => {
    const sent = await send("order", { a: 20_000 });
    expect(await takeLater()).toEqual(["a"]);
    expect(await takeBack("order")).toEqual(counts(0, 1));
    expect(await send("order", { a: 20_000 })).toEqual({ ...sent, isReplay: true });
  });

  it.for([
    ["a day has passed", () => store("PEXPIRE", answerOf("order"), 30_000)],
    [
      "the topic was recreated",
      async () => {
        await deleteTopic(fixture.request(), topic);
        await calls.newGroup(topic);
      },
    ],
  ] as const)(
    "frees the key once %s, and a late copy spares the new send",
    async ([, freeKey], { expect }) => {
      const tap = createTap(() => fixture.inspect());
      await send("order", { a: 30_000 });
      expect(await takeBack("order", through(tap.wrap))).toEqual(counts(1, 0));
      await freeKey();
      expect(await send("order", { a: 30_000 })).toMatchObject({ isReplay: false });
      await tap.again();
      expect(await takeLater()).toEqual(["a"]);
    },
  );

  it("is possible for as long as a message waits", async ({ expect }) => {
    await send("order", { a: 20_000, b: DELAYED_MS_MAX });
    await send(`${MINUTE_KEY_PREFIX}1`, { c: DELAYED_MS_MAX });
    expect(await store("PTTL", answerOf("order"))).toBeGreaterThan(DELAYED_MS_MAX);
    expect(await store("PTTL", answerOf(`${MINUTE_KEY_PREFIX}1`))).toBeLessThan(2 * MINUTE_MS);
  });

  it.for([
    ["this version", (stored: string) => stored],
    ["one that omits the longest delay", (stored: string) => stored.replace(/:\d+:/, ":")],
  ] as const)(
    "shortens the key of %s to two days, and rejects a retry during the first",
    async ([, asStored], { expect }) => {
      const key = answerOf("order");
      await send("order", { a: 300 * DAY_MS });
      await store("SET", key, asStored(`${await store("GET", key)}`), "KEEPTTL");
      expect([await takeBack("order"), await takeBack("order")]).toEqual([
        counts(1, 0),
        counts(1, 0),
      ]);
      expect(Number(await store("PTTL", key)) / DAY_MS).toBeCloseTo(2);
      await store("PEXPIRE", key, DAY_MS + MINUTE_MS);
      storeAheadMs += 10 * MINUTE_MS;
      for (const delayMs of [300 * DAY_MS, 300 * DAY_MS - 10 * MINUTE_MS])
        expect(await send("order", { a: delayMs })).toEqual(REJECTED);
      await store("PEXPIRE", key, DAY_MS);
      expect(await send("order", { a: DAY_MS })).toMatchObject({ isReplay: false });
    },
  );

  it("leaves a key for one more day if its deduplication has ended", async ({ expect }) => {
    await send("order", { a: 300 * DAY_MS });
    await store("PEXPIRE", answerOf("order"), 200 * DAY_MS);
    expect(await takeBack("order")).toEqual(counts(1, 0));
    expect(Number(await store("PTTL", answerOf("order"))) / DAY_MS).toBeCloseTo(1);
  });

  it("works in the last week of a year, after which another message arrives once", async ({
    expect,
  }) => {
    const DAY_MS = 86_400_000;
    await send("kept", { kept: 365 * DAY_MS });
    await send("dropped", { dropped: 365 * DAY_MS });
    const options = { topic, group: GROUP, consumer: "ann", max: 10, waitMs: REPORT_NEXT_DUE };
    const events: unknown[] = [];
    // Like a handler's object, this fetches only when the previous fetch says so.
    for (let wakeUps = 0; wakeUps < 60; wakeUps += 1) {
      const day = Math.round(storeAheadMs / DAY_MS);
      if (day === 364) {
        // Keys expire by the machine's clock.
        const ttlMs = Number(await store("PTTL", answerOf("dropped")));
        await store("PEXPIRE", answerOf("dropped"), ttlMs - storeAheadMs);
        events.push(await takeBack("dropped"));
      }
      const context = fixture.request();
      const fetched = await fetchMessages(context, options, context.attempts);
      if (fetched.kind !== "messages") throw new Error(fetched.kind);
      events.push(...payloadsOf(fetched.messages).map((text) => `${text} on day ${day}`));
      if (fetched.messages.length > 0) await calls.settle(topic, fetched.messages, ACK);
      if (fetched.dueInMs === null) break;
      expect(fetched.dueInMs).toBeLessThanOrEqual(7 * DAY_MS);
      storeAheadMs += 1_000 * Math.ceil(fetched.dueInMs / 1_000);
    }
    expect(events).toEqual([counts(1, 0), "kept on day 365"]);
    storeAheadMs += 30 * DAY_MS;
    expect(await takeLater()).toEqual([]);
  });

  it("leaves monitoring the next due time", async ({ expect }) => {
    const signals: object[] = [];
    const context = {
      ...fixture.request(),
      note: (_: string, signal: object) => signals.push(signal),
    };
    await produce(context, topic, [{ key: null, payload: "1", delayMs: MINUTE_MS }], "first");
    await fetchMessages(
      context,
      { topic, group: GROUP, consumer: "ann", max: 1, waitMs: 0 },
      context.attempts,
    );
    // A deployment's port rejects reads that it cannot route.
    const routed = through((port) => ({
      ...port,
      command: (args, options) =>
        port.command(routeCommand(args, options?.mayBeBehind ?? false).args, options),
    }));
    const dueAtMs = await readNextDueAtMs(routed.request(), topic, 0);
    expect(signals).toMatchObject([
      { kind: "delayed", dueAtMs },
      { kind: "read", dueAtMs },
    ]);
    await send("second", { b: 3 * MINUTE_MS });
    await takeBack("first");
    expect(await readNextDueAtMs(fixture.request(), topic, 0)).toBeGreaterThan(Number(dueAtMs));
  });

  it("does not reserve a key for longer than a day", async ({ expect }) => {
    const first = await send("daily", { a: MINUTE_MS });
    await store("PEXPIRE", answerOf("daily"), 10 * MINUTE_MS);
    expect(await send("daily", { a: MINUTE_MS })).toEqual({ ...first, isReplay: true });
    // The day has passed, and only the message's delay remains of the TTL.
    await store("PEXPIRE", answerOf("daily"), MINUTE_MS);
    expect(await send("daily", { b: MINUTE_MS })).toMatchObject({ isReplay: false });
    expect(await takeBack("daily")).toEqual(counts(1, 0));
    storeAheadMs += MINUTE_MS;
    expect(await takeLater()).toEqual(["a"]);
  });

  it("is too late for messages without a delay, whose send stays valid", async ({ expect }) => {
    const sent = await send("now", { a: 0, b: 0 });
    expect([await takeBack("now"), await takeBack("now")]).toEqual([counts(0, 2), counts(0, 2)]);
    expect(await send("now", { a: 0, b: 0 })).toMatchObject({
      ...sent,
      isReplay: true,
      isAwaited: true,
    });
    expect(await takeLater()).toEqual(["a", "b"]);
  });

  it("is too late for a send of an earlier version, and finds no key of a deleted topic", async ({
    expect,
  }) => {
    await send("at-once", { a: 0 });
    await send("deleted", { b: 20_000 });
    const sent = await send("earlier", { c: 20_000 });
    const answer = `${await store("GET", answerOf("earlier"))}`;
    await store("SET", answerOf("earlier"), answer.replace(/delayed:\d+:/, ""), "KEEPTTL");
    expect(await send("earlier", { c: 20_000 })).toEqual({ ...sent, isReplay: true });
    expect(await takeBack("earlier")).toEqual(counts(0, 1));
    await deleteTopic(fixture.request(), topic);
    await send("new", { d: 20_000 });
    expect([await takeBack("at-once"), await takeBack("deleted")]).toEqual([UNKNOWN, UNKNOWN]);
  });

  it("by a late copy does not affect what was sent after the rejection", async ({ expect }) => {
    const tap = createTap(() => fixture.inspect());
    expect(await takeBack("order", through(tap.wrap))).toEqual(UNKNOWN);
    await send("order", { a: 20_000 });
    await tap.again();
    // Simulates the expiry of the rejection.
    storeAheadMs += MINUTE_MS;
    const refusals = await store("KEYS", fixture.keys(topic).operation("worker-*"));
    await store("DEL", "none", ...(refusals as string[]));
    await tap.again();
    expect(await takeLater()).toEqual(["a"]);
  });

  it("is too late for messages that are queued for a full partition", async ({ expect }) => {
    await send("first", { a: 20_000 });
    await send("second", { b: 30_000 });
    expect(await takeLater(createCalls(refusing("XADD")))).toEqual([]);
    for (const key of ["first", "second"]) expect(await takeBack(key)).toEqual(counts(0, 1));
    expect(await takeLater()).toEqual(["a", "b"]);
  });

  it("does nothing if a full store cannot record its result", async ({ expect }) => {
    await send("order", { a: 20_000 });
    await expect(takeBack("order", refusing("SET"))).rejects.toMatchObject({
      outcome: "not_applied",
    });
    expect(await takeLater()).toEqual(["a"]);
  });
});
