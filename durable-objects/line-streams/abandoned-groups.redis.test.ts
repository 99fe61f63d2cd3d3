import { beforeEach, describe, inject, it } from "vitest";
import { produce } from "../../functions/line-streams/produce.ts";
import { removeConsumer } from "../../functions/line-streams/reassignments.ts";
import {
  ACK,
  type Calls,
  createCalls,
  GROUP,
  nack,
} from "../../functions/line-streams/test/calls.ts";
import { createFixture, type Fixture } from "../../functions/line-streams/test/fixture.ts";
import { spyOnLog } from "../../local/testing/spy-on-log.ts";
import { withStoreClock } from "../../local/testing/stores/store-clock.ts";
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
  spyOnLog("warn").mockImplementation((line) => void warnings.push(line));
});

function roundAt(minutes: number, earlier?: MaintenanceResult | null, isDeclared = false) {
  aheadMs = minutes * MINUTE_MS;
  const context = { ...fixture.request(), ...earlier, isDeclared: () => isDeclared };
  return maintainTopic(context, { ...fixture.space, topic });
}

/** The round that suspects a group with the default visibility timeout, and the one that confirms it. */
const twoRoundsAt = async (minutes: number, earlier?: MaintenanceResult | null) =>
  await roundAt(minutes + 1, await roundAt(minutes, earlier));

describe("a group that holds expired messages", () => {
  it("is logged once an hour after it has stopped, and keeps them", async ({ expect }) => {
    const first = await twoRoundsAt(10);
    expect(first?.nextInMs).toBe(null);
    await twoRoundsAt(20, first);
    expect(warnings).toEqual([expect.stringMatching(/"group".*DELETE.*: 3 unacknowledged/)]);
    await twoRoundsAt(80, first);
    expect(warnings).toHaveLength(2);
    expect(await calls.take(topic)).toHaveLength(3);
  });

  it("is logged with a command that deletes it in its own tenant", async ({ expect }) => {
    await twoRoundsAt(10);
    const { tenant } = fixture.space;
    expect(tenant).not.toBe("main");
    expect(warnings[0]).toContain(`(tenant "${tenant}")`);
    expect(warnings[0]).toContain(`: patterns(env, { tenant: "${tenant}" }).request("DELETE `);
  });

  it("is not logged while it is only behind or new, and hides no other", async ({ expect }) => {
    for (const [group, max] of [
      ["stopped", 1],
      ["done", 3],
    ] as const) {
      await calls.newGroup(topic, { name: group });
      await calls.settle(topic, await calls.take(topic, { group, max }), ACK, group);
    }
    const first = await roundAt(10);
    await calls.newGroup(topic, { name: "new" });
    await calls.settle(topic, await calls.take(topic, { max: 1 }), ACK);
    await roundAt(11, first);
    expect(warnings).toEqual([expect.stringMatching(/"stopped".*: 2 unacknowledged/)]);
  });

  it("may sleep until its next retry, and is checked again then", async ({ expect }) => {
    await calls.settle(topic, await calls.take(topic, { max: 1 }), nack(15 * MINUTE_MS));
    expect((await twoRoundsAt(10))?.nextInMs).toBeLessThan(5 * MINUTE_MS);
    expect(warnings).toEqual([]);
    await twoRoundsAt(20);
    expect(warnings).toHaveLength(1);
  });

  it("gets the time of a handler's longest backoff, however long an outage has kept it waiting", async ({
    expect,
  }) => {
    const first = await roundAt(600, null, true);
    expect(first?.nextInMs).toBe(30_000);
    const second = await roundAt(605, first, true);
    expect(warnings).toEqual([]);
    await roundAt(606, second, true);
    expect(warnings).toEqual([expect.stringContaining("This Worker declares it")]);
    expect(warnings[0]).not.toContain("DELETE");
  });

  it("is not logged while a scheduled job makes progress within its visibilityMs", async ({
    expect,
  }) => {
    topic = await calls.newTopic({ retentionMs: MINUTE_MS });
    await calls.newGroup(topic, { visibilityMs: 60 * MINUTE_MS });
    const add = ["1000-0", "2000-0"].map(
      (id) => ["XADD", fixture.keys(topic).stream(0), id, "p", 1, "k", ""] as const,
    );
    for (const command of add) await fixture.inspect().command(command);
    const waiting = await roundAt(59, await roundAt(10));
    await calls.settle(topic, await calls.take(topic, { max: 1 }), ACK);
    await removeConsumer(fixture.request(), { topic, group: GROUP }, "ann", "leave");
    const progressed = await roundAt(100, waiting);
    expect(warnings).toEqual([]);
    await roundAt(161, progressed);
    expect(warnings).toHaveLength(1);
  });
});

it("a stopped group is named if delayed messages pass maxLength, and loses none", async ({
  expect,
}) => {
  topic = await calls.newTopic({ maxLength: 2 });
  for (const name of ["live", "retired"]) await calls.newGroup(topic, { name });
  const messages = Array(5).fill({ key: null, payload: "1", delayMs: 20_000 });
  await produce(fixture.request(), topic, messages, null);
  aheadMs = MINUTE_MS;
  await calls.settle(topic, await calls.take(topic, { group: "live" }), ACK, "live");
  await twoRoundsAt(10);
  expect(warnings).toEqual([expect.stringMatching(/"retired".*maxLength.*: 5 unacknowledged/)]);
  expect(await calls.take(topic, { group: "retired" })).toHaveLength(5);
});

it("a delayed message is not overdue while a scheduled job may still come", async ({ expect }) => {
  topic = await calls.newTopic();
  await calls.newGroup(topic, { visibilityMs: 60 * MINUTE_MS });
  await produce(fixture.request(), topic, [{ key: null, payload: "1", delayMs: 1 }], null);
  expect((await roundAt(60))?.nextInMs).toBeLessThanOrEqual(MINUTE_MS);
  expect(warnings).toEqual([]);
  await roundAt(61);
  expect(warnings).toEqual([expect.stringContaining("overdue delayed messages")]);
});

it("a group in a later version's format is skipped, and hides no other", async ({ expect }) => {
  await calls.newGroup(topic, { name: "a-later" });
  const { group } = fixture.keys(topic).group("a-later");
  await fixture.inspect().command(["HSET", group, "config", "2 unknown"]);
  await twoRoundsAt(10);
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
  expect((await roundAt(10, empty))?.nextInMs).toBeLessThan(7 * MINUTE_MS);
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
