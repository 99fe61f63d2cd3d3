import { beforeEach, describe, inject, it, vi } from "vitest";
import { produce } from "../../functions/line-streams/produce.ts";
import {
  ACK,
  type Calls,
  createCalls,
  GROUP,
  nack,
} from "../../functions/line-streams/test/calls.ts";
import { createFixture, type Fixture } from "../../functions/line-streams/test/fixture.ts";
import { withStoreClock } from "../../local/testing/store-clock.ts";
import { warnIfStranded } from "./abandoned-groups.ts";
import { type MaintenanceResult, maintainTopic } from "./topic-maintenance.ts";

const MINUTE_MS = 60_000;
let fixture: Fixture;
let calls: Calls;
let topic: string;
let aheadMs: number;
let warnings: string[];

beforeEach(async () => {
  [aheadMs, warnings] = [0, []];
  fixture = createFixture(inject("redis"), {
    wrap: (port) => withStoreClock(port, () => aheadMs),
    clock: () => Date.now() + aheadMs,
  });
  calls = createCalls(fixture);
  topic = await calls.newTopic({ retentionMs: MINUTE_MS });
  await calls.newGroup(topic, { ordered: true });
  await calls.produce(topic, ["a", "b", "c"]);
  const spy = vi.spyOn(console, "warn").mockImplementation((line) => void warnings.push(line));
  return () => spy.mockRestore();
});

function roundAt(minutes: number, earlier?: MaintenanceResult | null) {
  aheadMs = minutes * MINUTE_MS;
  return maintainTopic(
    {
      ...fixture.request(),
      warnedAtMs: earlier?.warnedAtMs,
      undelayedUntilMs: earlier?.undelayedUntilMs,
    },
    { ...fixture.space, topic },
  );
}

describe("a group that holds expired messages", () => {
  it("is logged once an hour after it has stopped, and keeps them", async ({ expect }) => {
    const first = await roundAt(10);
    expect(first?.nextInMs).toBe(null);
    await roundAt(20, first);
    expect(warnings).toEqual([expect.stringMatching(/"group".*DELETE.*: 3 unacknowledged/)]);
    await roundAt(80, first);
    expect(warnings).toHaveLength(2);
    expect(await calls.take(topic)).toHaveLength(3);
  });

  it("is not logged while it is only behind or new, and hides no other", async ({ expect }) => {
    for (const [group, max] of [
      ["stopped", 1],
      ["done", 3],
    ] as const) {
      await calls.newGroup(topic, { name: group });
      await calls.settle(topic, await calls.take(topic, { group, max }), ACK, group);
    }
    aheadMs = 10 * MINUTE_MS;
    await calls.newGroup(topic, { name: "new" });
    await calls.settle(topic, await calls.take(topic, { max: 1 }), ACK);
    await roundAt(10);
    expect(warnings).toEqual([expect.stringMatching(/"stopped".*: 2 unacknowledged/)]);
  });

  it("may sleep until its next retry, and is checked again then", async ({ expect }) => {
    await calls.settle(topic, await calls.take(topic, { max: 1 }), nack(15 * MINUTE_MS));
    expect((await roundAt(10))?.nextInMs).toBeLessThan(6 * MINUTE_MS);
    expect(warnings).toEqual([]);
    await roundAt(20);
    expect(warnings).toHaveLength(1);
  });
});

it("a group in a later version's format is skipped, and hides no other", async ({ expect }) => {
  await calls.newGroup(topic, { name: "a-later" });
  const { group } = fixture.keys(topic).group("a-later");
  await fixture.inspect().command(["HSET", group, "config", "2 unknown"]);
  await roundAt(11, await roundAt(10));
  expect(warnings).toEqual([expect.stringMatching(/"group".*: 3 unacknowledged/)]);
});

it("a delayed message is logged when it is overdue and nobody polls", async ({ expect }) => {
  topic = await calls.newTopic();
  await calls.newGroup(topic);
  const empty = await roundAt(0);
  expect(empty?.undelayedUntilMs).toBeDefined();
  expect((await roundAt(0, empty))?.undelayedUntilMs).toBeUndefined();
  const message = { key: null, payload: "1", delayMs: 15 * MINUTE_MS };
  await produce(fixture.request(), topic, [message], null);
  expect((await roundAt(10, empty))?.nextInMs).toBeLessThan(6 * MINUTE_MS);
  expect(warnings).toEqual([]);
  expect((await roundAt(30, await roundAt(20)))?.nextInMs).toBe(null);
  expect(warnings).toEqual([expect.stringContaining("overdue delayed messages")]);
});

it("a delay of over a week is logged too, although it changes no group", async ({ expect }) => {
  topic = await calls.newTopic();
  await calls.newGroup(topic);
  const empty = await roundAt(0);
  const minutes = 14 * 24 * 60;
  const message = { key: null, payload: "1", delayMs: minutes * MINUTE_MS };
  await produce(fixture.request(), topic, [message], null);
  await roundAt(minutes + 10, empty);
  expect(warnings).toEqual([expect.stringContaining("overdue delayed messages")]);
});

describe("a group that is no longer declared", () => {
  const check = (connect = () => fixture.request()) =>
    warnIfStranded(connect, { ...fixture.space, topic, group: GROUP });

  it("is not logged once an external consumer has taken over", async ({ expect }) => {
    await calls.take(topic, { consumer: "worker-2" });
    expect(await check()).toBe(true);
    await calls.take(topic, { consumer: "ann" });
    expect(await check()).toBe(false);
  });

  it("is logged if its messages cannot be counted", async ({ expect }) => {
    await check(() => {
      throw new Error("Redis is not configured");
    });
    expect(warnings).toEqual([expect.stringContaining("could not be counted")]);
  });
});
