import { setTimeout as sleep } from "node:timers/promises";
import { beforeEach, describe, inject, it, vi } from "vitest";
import { UpstreamError } from "../../../../shared/kernel/errors.ts";
import type { Monitor } from "../../../../shared/protocols/waiting/monitor.ts";
import { type ConsumeResult, consume } from "../../consume.ts";
import type { StreamsContext } from "../../context.ts";
import { produce } from "../../produce.ts";
import { type Calls, createCalls, GROUP, payloadsOf } from "../calls.ts";
import { createFixture, type Fixture, TIMERS_THAT_NEVER_FIRE } from "../fixture.ts";

let fixture: Fixture;
let calls: Calls;

beforeEach(() => {
  fixture = createFixture(inject("redis"));
  calls = createCalls(fixture);
});

const unreachable = new UpstreamError({
  dependency: "durable-object",
  fault: "unreachable",
  outcome: "unknown",
});

async function newTopic(): Promise<string> {
  const topic = await calls.newTopic();
  await calls.newGroup(topic);
  return topic;
}

/** A poll with a monitor supplied by the test. A message is produced when the poll waits for the second time. */
async function pollWith(change: (monitor: Monitor) => Partial<Monitor>) {
  fixture = createFixture(inject("redis"), { after: TIMERS_THAT_NEVER_FIRE });
  calls = createCalls(fixture);
  const topic = await newTopic();
  const context = fixture.request({ deadlineMs: 30_000 });
  const monitor = { ...context.monitor, ...change(context.monitor) };
  const next = vi.spyOn(monitor, "next");
  const pollRequest = { topic, group: GROUP, consumer: "ann", max: 1, waitMs: 20_000 };
  const waiting = consume({ ...context, monitor }, pollRequest, new AbortController().signal);
  await vi.waitUntil(() => next.mock.calls.length === 2, 10_000);
  await calls.produce(topic, ["a"]);
  return payloadsIn(await waiting);
}

function payloadsIn(found: ConsumeResult): string[] {
  if (found.kind !== "messages") throw new Error(`cannot poll: ${found.kind}`);
  return payloadsOf(found.messages);
}

describe("a waiting poll", () => {
  it("registers again when the monitor restarts, and is woken", async ({ expect }) => {
    let restarts = 0;
    const found = await pollWith((monitor) => ({
      async next(waiter, waitMs, dueInMs) {
        if (restarts > 0) return await monitor.next(waiter, waitMs, dueInMs);
        restarts += 1;
        fixture.forgetWaiters();
        throw unreachable;
      },
    }));
    expect([found, restarts]).toEqual([["a"], 1]);
  });

  it("registers again when the monitor has forgotten it", async ({ expect }) => {
    let registrations = 0;
    const found = await pollWith((monitor) => ({
      async register(waiter, consumer) {
        const registered = await monitor.register(waiter, consumer);
        registrations += 1;
        if (registrations === 1) fixture.forgetWaiters();
        return registered;
      },
    }));
    expect([found, registrations]).toEqual([["a"], 2]);
  });

  it("reports when the monitor is full or unreachable", async ({ expect }) => {
    const topic = await newTopic();
    const pollOf = (register: Monitor["register"]) => {
      const context = fixture.request();
      const pollRequest = { topic, group: GROUP, consumer: "ann", max: 1, waitMs: 3_000 };
      const monitor = { ...context.monitor, register };
      return consume({ ...context, monitor }, pollRequest, new AbortController().signal);
    };
    expect(await pollOf(async () => "too_many_waiters")).toEqual({ kind: "too_many_waiters" });
    await expect(pollOf(() => Promise.reject(unreachable))).rejects.toBe(unreachable);
  });
});

describe("a produce", () => {
  it("succeeds without the monitor, and retries the notification after the response", async ({
    expect,
  }) => {
    const topic = await newTopic();
    await calls.take(topic, { waitMs: 50 });
    const context = fixture.request();
    const later: ((context: StreamsContext) => Promise<unknown>)[] = [];
    const deaf = { ...context.monitor, appended: () => Promise.reject(unreachable) };
    const told: string[] = [];
    const asked = {
      ...context,
      monitor: deaf,
      afterReply: (work: (typeof later)[0]) => later.push(work),
    };
    const produced = await produce(asked, topic, [{ key: null, payload: "1" }], null);
    expect(produced).toMatchObject({ kind: "appended", isAwaited: true });
    const hearing = {
      ...context.monitor,
      appended: async (topic: string) => {
        told.push(topic);
      },
    };
    for (const work of later) await work({ ...context, monitor: hearing });
    expect(told).toEqual([topic]);
  });

  it("does not call the monitor when no poll can be waiting", async ({ expect }) => {
    const topic = await newTopic();
    expect(await calls.produce(topic, ["a"])).toMatchObject({ isAwaited: false });
    await calls.take(topic, { waitMs: 1 });
    await calls.take(topic, { waitMs: 1 });
    expect(await calls.produce(topic, ["b"])).toMatchObject({ isAwaited: true });
  });
});

describe("a topic of many partitions", () => {
  it("is polled in parts, and a poll waits for all of them", async ({ expect }) => {
    calls = createCalls(createFixture(inject("redis"), { after: TIMERS_THAT_NEVER_FIRE }));
    const topic = await calls.newTopic({ partitions: 64 });
    await calls.newGroup(topic, { visibilityMs: 60_000 });
    const keys = Array.from({ length: 100 }, (_, i) => [`key-${i}`, `${i}`] as const);
    const waiting = calls.take(topic, { consumer: "bob", waitMs: 20_000 });
    await sleep(300);
    await calls.produce(topic, keys.slice(0, 1));
    expect(payloadsOf(await waiting)).toEqual(["0"]);
    await calls.produce(topic, keys.slice(1));
    const rest: string[] = [];
    for (let polls = 0; polls < 20 && rest.length < 99; polls += 1) {
      rest.push(...payloadsOf(await calls.take(topic)));
    }
    expect(rest.map(Number).sort((a, b) => a - b)).toEqual(
      Array.from({ length: 99 }, (_, i) => i + 1),
    );
  });
});
