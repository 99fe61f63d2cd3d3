/** Limits of Cloudflare and Upstash. The local runtime does not enforce Cloudflare's, so these tests imitate them. */

import { runInDurableObject } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { afterEach, beforeEach, describe, inject, it, vi } from "vitest";
import { claimLinesAbout, spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { readSubrequestLimit } from "../../../../shared/config/subrequest-limit.ts";
import { topicKeys } from "../../../../shared/protocols/line-streams/keys.ts";
import { PARTITION_PENDING_MAX } from "../../../../shared/protocols/line-streams/limits.ts";
import { depsFor } from "../../../runtime/deps.ts";
import { consumers, RetryAfterError } from "../../consumers/index.ts";
import { PushConsumer } from "../../consumers/push-consumer.ts";
import { SubrequestBudget } from "../../consumers/subrequest-budget.ts";
import { call, createConsumedTopic, gate, redis, until } from "./fixture.ts";

let logged: unknown[] = [];
let warned: string[] = [];
beforeEach(() => {
  logged = [];
  spyOnLog("error").mockImplementation((line) => logged.push(line));
  warned = [];
  spyOnLog("warn").mockImplementation((line) => warned.push(String(line)));
});
afterEach(() => void vi.restoreAllMocks());

const numbered = (length: number) => Array.from({ length }, (_, payload) => ({ payload }));

/** The groups that this test has sent to. Those of earlier tests can still have alarms. */
const ownGroups = new Set<PushConsumer>();
beforeEach(() => {
  ownGroups.clear();
  const announce = PushConsumer.prototype.expect;
  vi.spyOn(PushConsumer.prototype, "expect").mockImplementation(function (
    this: PushConsumer,
    ...given
  ) {
    ownGroups.add(this);
    return announce.apply(this, given);
  });
});

/** Calls `listen` whenever the object of such a group receives this event. */
function onEvent(event: "alarm" | "wake", listen: () => void): void {
  const original = PushConsumer.prototype[event];
  vi.spyOn(PushConsumer.prototype, event).mockImplementation(function (this: PushConsumer) {
    if (ownGroups.has(this)) listen();
    return original.call(this);
  });
}

/** The Free plan: 50 requests after each alarm. */
function onFreePlan() {
  const original = globalThis.fetch;
  const counts = { sent: 0, rejected: 0 };
  onEvent("alarm", () => {
    counts.sent = 0;
  });
  const spy = vi.spyOn(globalThis, "fetch").mockImplementation((...given) => {
    counts.sent += 1;
    if (counts.sent <= 50) return original(...given);
    counts.rejected += 1;
    return Promise.reject(new Error("Too many subrequests by single Worker invocation."));
  });
  return { counts, end: () => spy.mockRestore() };
}

async function makeRequests(count: number): Promise<void> {
  const { url } = inject("redis");
  for (let n = 0; n < count; n += 1) await (await fetch(url)).text();
}

describe("a backlog on the Free plan", () => {
  it("interrupts no handler that makes six requests", async ({ expect }) => {
    const { counts } = onFreePlan();
    let done = 0;
    const { topic } = createConsumedTopic({
      async handle() {
        await makeRequests(6);
        done += 1;
      },
    });
    await topic.sendAll(numbered(15));
    await until(() => done === 15);
    expect(counts.rejected).toBe(0);
  });

  it.for([
    ["passes the error on", (error: unknown) => error],
    ["throws an error of its own", () => new Error("The mail was not sent.")],
    [
      "makes it the cause of a delay",
      (cause: unknown) => new RetryAfterError("Later", 3_600_000, { cause }),
    ],
  ] as const)(
    "does not count the delivery for a handler that needs more and %s",
    async ([, wrap], { expect }) => {
      const { counts, end } = onFreePlan();
      const done = new Set<unknown>();
      const { topic, seen, stats } = createConsumedTopic({
        maxDeliveries: 1,
        async handle({ payload }) {
          await makeRequests(20).catch((error) => Promise.reject(wrap(error)));
          done.add(payload);
        },
      });
      await topic.sendAll(numbered(5));
      await until(() => done.size === 5);
      end();
      await until(async () => (await stats()).pending === 0);
      expect(counts.rejected).toBeGreaterThan(0);
      expect(seen.filter(({ deliveries }) => deliveries !== 1)).toEqual([]);
      expect(await stats()).toMatchObject({ dead: 0 });
    },
  );

  it("honors a RetryAfterError that hides the limit, and still runs fewer calls", async ({
    expect,
  }) => {
    const { end } = onFreePlan();
    const lower = vi.spyOn(SubrequestBudget.prototype, "lowerAfter");
    const { topic, seen, stats } = createConsumedTopic({
      handle: () =>
        makeRequests(1_000).catch(() =>
          Promise.reject(new RetryAfterError("Unreachable", 3_600_000)),
        ),
    });
    await topic.send(1);
    await until(() => lower.mock.calls.length > 0);
    end();
    await until(async () => (await stats()).failing === 1);
    expect([seen.length, lower.mock.calls.length]).toEqual([1, 1]);
  });

  it("dead-letters a message that needs too many requests on its own, and explains why", async ({
    expect,
  }) => {
    const { end } = onFreePlan();
    const { topic, seen, stats } = createConsumedTopic({
      maxDeliveries: 1,
      handle: () => makeRequests(1_000),
    });
    await topic.send(1);
    await until(() => logged.join().includes("needs more subrequests than the Workers plan"));
    end();
    await until(async () => (await stats()).dead === 1);
    // With a limit of five calls per alarm, then two, then one.
    expect(seen).toHaveLength(3);
  });
});

describe("an acknowledgement that finds no subrequests left", () => {
  it("is repeated after the next alarm", async ({ expect }) => {
    const { counts, end } = onFreePlan();
    const { topic, stats, seen } = createConsumedTopic({
      visibilityMs: 3_600_000,
      handle() {
        counts.sent = 50;
      },
    });
    await topic.send(1);
    await until(() => counts.rejected > 0);
    end();
    await until(async () => (await stats()).pending === 0);
    expect(seen).toHaveLength(1);
  });
});

describe("SUBREQUEST_LIMIT", () => {
  /** Sends a backlog to a group whose object has this setting, and returns how many alarms it takes from then on. */
  async function drain(limit: unknown, length: number, work = async () => {}) {
    const { open, pass } = gate();
    const done = new Set<unknown>();
    const consumed = createConsumedTopic({
      maxDeliveries: 1,
      async handle({ payload }) {
        await pass();
        await work();
        done.add(payload);
      },
    });
    // All objects of this isolate share their configuration, and a group reads the setting once.
    const setLimit = (value: unknown) =>
      runInDurableObject(consumed.object(), (object) => {
        const scope = { deadlineMs: 1, waitUntil() {} };
        const subrequestLimit = readSubrequestLimit({ SUBREQUEST_LIMIT: value });
        Object.assign(depsFor(Reflect.get(object, "env"), scope).config, { subrequestLimit });
      });
    await setLimit(limit);
    for (let sent = 0; sent < length; sent += 100)
      await consumed.topic.sendAll(numbered(length).slice(sent, sent + 100));
    await until(() => consumed.seen.length === 5);
    await setLimit(undefined);
    const readAlarms = () =>
      runInDurableObject(consumed.object(), (_, state) => alarms.get(state.id.toString()) ?? 0);
    const before = await readAlarms();
    open();
    await until(() => done.size === length);
    return { ...consumed, alarms: (await readAlarms()) - before };
  }

  const alarms = new Map<string, number>();
  beforeEach(() => {
    const prototype = consumers({}).prototype;
    const original = prototype.alarm;
    vi.spyOn(prototype, "alarm").mockImplementation(function (this: object) {
      const id = Reflect.get(this, "ctx").id.toString();
      alarms.set(id, (alarms.get(id) ?? 0) + 1);
      return original.call(this);
    });
  });

  it("drops the alarm after every five calls", async ({ expect }) => {
    expect((await drain(10_000, 100)).alarms).toBeLessThan(5);
  });

  it("keeps that alarm if it is malformed, and says so", async ({ expect }) => {
    claimLinesAbout("SUBREQUEST_LIMIT is malformed");
    expect((await drain("many", 50)).alarms).toBeGreaterThanOrEqual(9);
    expect(warned).toContainEqual(expect.stringContaining("SUBREQUEST_LIMIT is malformed"));
  });

  it.for([
    ["the object's own requests", 300, async () => {}],
    ["a handler", 30, () => makeRequests(6)],
    [
      "a handler that hides the cause",
      30,
      () => makeRequests(6).catch(() => Promise.reject("No.")),
    ],
  ] as const)(
    "costs no delivery if it is wrong, as found by %s",
    async ([, length, work], { expect }) => {
      let plan: ReturnType<typeof onFreePlan> | undefined;
      const { name, seen, stats } = await drain("10000", length, () => {
        plan ??= onFreePlan();
        return work();
      });
      plan?.end();
      await until(async () => (await stats()).pending === 0);
      expect(await stats()).toMatchObject({ dead: 0 });
      expect(seen.filter(({ deliveries }) => deliveries !== 1)).toEqual([]);
      expect(
        warned.filter((line) => line.includes(name) && line.includes("SUBREQUEST_LIMIT is 10000")),
      ).toHaveLength(1);
    },
  );
});

describe("a handler that sends to its own topic", () => {
  it("does not nest deeper with each message", async ({ expect }) => {
    let depth = 0;
    let deepest = 0;
    onEvent("alarm", () => {
      depth = 0;
    });
    onEvent("wake", () => {
      depth += 1;
      deepest = Math.max(deepest, depth);
    });
    const { open, pass } = gate();
    const { topic, seen } = createConsumedTopic({
      // The slow call keeps the run going, so no alarm is needed to start another one.
      parallel: 100,
      async handle({ payload }) {
        if (payload === "slow") await pass();
        else if (Number(payload) < 20) await topic.send(Number(payload) + 1);
      },
    });
    await topic.sendAll([{ payload: "slow" }, { payload: 1 }]);
    await until(() => seen.length === 21);
    open();
    expect(deepest).toBeLessThan(4);
  });
});

describe("more waiting messages than one consumer may hold", () => {
  it("hold up no other key, and all keep their redelivery time", async ({ expect }) => {
    const { open, pass } = gate();
    const { name, topic, payloads } = createConsumedTopic({
      perKey: 1,
      handle: ({ key }) => key === "busy" && pass(),
    });
    await call("PUT", name, { body: { partitions: 1 } });
    const busy = numbered(100).map((message) => ({ ...message, key: "busy" }));
    for (let batch = 0; batch < 11; batch += 1) await topic.sendAll(busy);
    await topic.send("other", { key: "other" });
    await until(() => payloads().includes("other"));
    const keys = topicKeys({ instance: env.INSTANCE, tenant: "test" }, name);
    const holders = async () => Object(await redis("XPENDING", keys.stream(0), "g"))[3];
    await until(async () => (await redis("ZCARD", keys.group("g").due(0))) === 1_100);
    expect(await holders()).toEqual([
      ["worker", `${PARTITION_PENDING_MAX}`],
      ["worker-2", "200"],
    ]);
    // Ends the run, which would otherwise work through the backlog.
    await call("DELETE", name);
    open();
    await until(() => logged.join().includes("has failed"));
  });
});
