import { runInDurableObject } from "cloudflare:test";
import { afterEach, describe, it, onTestFinished, vi } from "vitest";
import { KvError } from "../../../../shared/client/problem.ts";
import { BATCH_BYTES_MAX, batchMemory } from "../../consumers/batch-memory.ts";
import { CrashIsolation } from "../../consumers/crash-isolation.ts";
import {
  type ConsumedBatchMessage,
  consumers,
  PermanentError,
  RetryAfterError,
} from "../../consumers/index.ts";
import type { Delivery } from "../../poll.ts";
import { createBatchedTopic, limitSubrequests, numbered, skipWaits } from "./batch-fixture.ts";
import { collectLog, gate, redis, until } from "./fixture.ts";

const HOUR_MS = 3_600_000;

const logged = collectLog();
afterEach(() => void vi.restoreAllMocks());

const hang = () => new Promise(() => {});
const has = (messages: readonly ConsumedBatchMessage[], wanted: unknown) =>
  messages.some(({ payload }) => payload === wanted);

/** When each pending message is due, earliest first. */
async function dueTimes({ groupKeys }: ReturnType<typeof createBatchedTopic>): Promise<number[]> {
  const keys = [0, 1, 2, 3].map(groupKeys.due);
  const flat: string[] = Object(
    await redis("ZUNION", 4, ...keys, "AGGREGATE", "MAX", "WITHSCORES"),
  );
  return flat.filter((_, at) => at % 2 === 1).map(Number);
}

describe("a call of handleAll", () => {
  it("has failed if it returns a failed response", async ({ expect }) => {
    const statuses = [503, 200];
    const { topic, sizes, drained } = createBatchedTopic({
      handleAll: () => new Response(null, { status: statuses.shift() ?? 200 }),
    });
    await topic.send(1);
    await drained();
    expect(sizes()).toEqual([1, 1]);
  });

  it("gets what is there, up to batchSize, and nothing while its group is paused", async ({
    expect,
  }) => {
    const { topic, group, calls, sizes, drained } = createBatchedTopic({ batchSize: 40 });
    await topic.send("alone", { key: "ada" });
    await drained();
    expect(calls).toMatchObject([
      [{ payload: "alone", key: "ada", deliveries: 1, tenant: "test" }],
    ]);
    await group.pause();
    await topic.sendAll(numbered(50));
    await topic.sendAll(numbered(50, 50));
    expect(calls).toHaveLength(1);
    await group.resume();
    await drained();
    expect(sizes()).toEqual([1, 40, 40, 20]);
  });

  it("gets a bounded number of bytes, which costs the other messages no delivery", async ({
    expect,
  }) => {
    const { topic, calls, sizes, drained } = createBatchedTopic();
    await topic.sendAll(Array(40).fill({ payload: "é".repeat(30_000) }));
    await drained();
    expect(Math.max(...sizes())).toBe(Math.floor(BATCH_BYTES_MAX / 60_000));
    expect(calls.flat().map(({ deliveries }) => deliveries)).toEqual(Array(40).fill(1));
  });

  it("waits for the memory that other groups hold, and then holds only its own payloads", async ({
    expect,
  }) => {
    const { topic, object, calls, drained } = createBatchedTopic();
    const objectId = object().id.toString();
    const grant = batchMemory.reserve.bind(batchMemory);
    let isFull = true;
    const reserve = vi
      .spyOn(batchMemory, "reserve")
      .mockImplementation((id, nowMs) => (isFull && id === objectId ? 0 : grant(id, nowMs)));
    const [shrink, renew] = [vi.spyOn(batchMemory, "shrink"), vi.spyOn(batchMemory, "renew")];
    const own = (spy: { mock: { calls: [string, number][] } }) =>
      spy.mock.calls.filter(([id]) => id === objectId).map(([, value]) => value);
    await topic.send("12é");
    await until(() => own(reserve).length >= 2);
    expect([calls, own(renew).length > 0]).toEqual([[], true]);
    isFull = false;
    await drained();
    await until(() => own(shrink).join().includes("6,0"));
  });

  it("acknowledges all but the messages that it fails", async ({ expect }) => {
    const errors: unknown[] = [];
    const letters: unknown[] = [];
    const { topic, calls, drained } = createBatchedTopic({
      handleAll(messages) {
        for (const { payload, deliveries, fail } of messages) {
          if (payload === 1 && deliveries === 1) fail(new Error("Again"));
          if (payload === 2 || payload === 3) fail(new PermanentError(`Never ${payload}`));
        }
      },
      onError: (error, { payload }) => errors.push(`${payload} ${error}`),
      onDeadLetter: ({ payload, lastError }) => letters.push(`${payload} ${lastError}`),
    });
    await topic.sendAll(numbered(10));
    await drained();
    await until(() => letters.length === 2);
    const dead = ["2 PermanentError: Never 2", "3 PermanentError: Never 3"];
    expect([errors.toSorted(), letters.toSorted()]).toEqual([["1 Error: Again", ...dead], dead]);
    expect(calls.slice(1)).toMatchObject([[{ payload: 1, deliveries: 2 }]]);
  });

  it("logs a failure that is reported after it has returned", async ({ expect }) => {
    const { topic, calls, drained } = createBatchedTopic();
    await topic.send("late");
    await drained();
    for (const _twice of [1, 2]) calls[0]?.[0]?.fail(new Error("Not saved"));
    expect(logged).toEqual([expect.stringMatching(/handleAll had returned.*Not saved/)]);
  });

  it("has one timeout and one signal, and what it changes does not reach the next call", async ({
    expect,
  }) => {
    const signals: AbortSignal[] = [];
    const { topic, calls, drained, deadPayloads } = createBatchedTopic({
      timeoutMs: 20,
      maxDeliveries: 1,
      handleAll(messages, _env, signal) {
        if (signals.push(signal) > 1) return;
        for (const { payload, fail } of messages.splice(0)) {
          Object(payload).push("changed");
          fail(new PermanentError("Ignored, because the call fails"));
        }
        return hang();
      },
    });
    await topic.sendAll(Array(5).fill({ payload: [] }));
    await drained();
    expect(signals.map(({ reason }) => reason?.name)).toEqual(["TimeoutError", ...Array(3)]);
    expect(calls.slice(1).flatMap((call) => call.map(({ payload }) => payload))).toEqual(
      Array(5).fill([]),
    );
    expect(await deadPayloads()).toEqual([]);
    await until(() => logged.join().includes("lower batchSize. TimeoutError: The handler"));
  });

  it("keeps its messages while it runs, and is aborted only when it has lost all of them", async ({
    expect,
  }) => {
    const { open, pass } = gate();
    onTestFinished(open);
    const signals: AbortSignal[] = [];
    const batched = createBatchedTopic({
      visibilityMs: 3_000,
      handleAll: (_messages, _env, signal) => signals.push(signal) && pass(),
    });
    await batched.topic.sendAll(numbered(2));
    await until(() => signals.length === 1);
    const [first, second] = batched.calls.flat();
    const lose = ({ partition = 0, id = "" } = {}) =>
      redis("HDEL", batched.groupKeys.held(partition), id.slice(0, id.lastIndexOf("-")));
    expect(await lose(first)).toBe(1);
    for (const _extension of [1, 2]) {
      const before = (await dueTimes(batched)).at(-1);
      await until(async () => (await dueTimes(batched)).at(-1) !== before);
    }
    expect(signals[0]?.aborted).toBe(false);
    await lose(second);
    await until(() => signals[0]?.reason?.name === "MessageLost");
    open();
    await until(() => logged.join().includes("The same goes for 1 more of its batch"));
  });
});

describe("no delivery is used up", () => {
  it("by a crash between the fetch and the call", async ({ expect }) => {
    const { admit } = CrashIsolation.prototype;
    let isInterrupted = false;
    vi.spyOn(CrashIsolation.prototype, "admit").mockImplementation(function (
      this: CrashIsolation,
      ...given
    ) {
      if (isInterrupted || given[0].length !== 37) return admit.apply(this, given);
      isInterrupted = true;
      return new Promise(() => {});
    });
    const { topic, object, sizes, restart, drained, deadPayloads } = createBatchedTopic({
      maxDeliveries: 1,
    });
    await topic.sendAll(numbered(37));
    await until(() => isInterrupted);
    await runInDurableObject(object(), (_, state) => state.abort()).catch(() => {});
    await restart();
    await drained();
    expect([sizes(), await deadPayloads()]).toEqual([[37], []]);
  });

  it("by a pause, which ends a search", async ({ expect }) => {
    const { open, pass } = gate();
    const { topic, group, calls, sizes, drained, deadPayloads } = createBatchedTopic({
      maxDeliveries: 1,
      handleAll: () => calls.length === 1 && pass().then(() => Promise.reject(new Error("Down"))),
    });
    const release = vi.spyOn(CrashIsolation.prototype, "release");
    await topic.sendAll(numbered(31));
    await until(() => calls.length === 1);
    await group.pause();
    open();
    await until(() => release.mock.calls.some(({ length }) => length === 31));
    expect(sizes()).toEqual([31]);
    await group.resume();
    await drained();
    expect([sizes(), await deadPayloads()]).toEqual([[31, 31], []]);
  });

  it("by a RetryAfterError for last deliveries, which wait for it", async ({ expect }) => {
    const handleAll = () => Promise.reject(new RetryAfterError("Later", HOUR_MS));
    const batched = createBatchedTopic({ maxDeliveries: 1, handleAll });
    const sentAtMs = Date.now();
    await batched.topic.sendAll(numbered(30));
    await until(() => logged.join().includes("30 messages is postponed"));
    expect([batched.sizes(), await batched.deadPayloads()]).toEqual([[30], []]);
    expect((await dueTimes(batched))[0]).toBeGreaterThanOrEqual(sentAtMs + HOUR_MS);
  });

  /** Makes every request fail while `isDown` is set. */
  function failingRedis() {
    const original = globalThis.fetch;
    const outage = { isDown: false };
    vi.spyOn(globalThis, "fetch").mockImplementation((...given) =>
      outage.isDown
        ? Promise.reject(new TypeError("Network connection lost."))
        : original(...given),
    );
    return outage;
  }

  it.for(["returns", "throws"])(
    "by a handler that %s when it is aborted in a Redis outage",
    async (ending, { expect }) => {
      const outage = failingRedis();
      const { topic, calls, sizes, drained, deadPayloads } = createBatchedTopic({
        visibilityMs: 3_000,
        maxDeliveries: 1,
        async handleAll(_messages, _env, signal) {
          outage.isDown = calls.length === 1;
          while (outage.isDown && !signal.aborted) await scheduler.wait(10);
          outage.isDown = false;
          if (ending === "throws") signal.throwIfAborted();
        },
      });
      await topic.sendAll(numbered(4));
      await until(() => calls.length > 1);
      await drained();
      // Alone, the delivery counts, so a batch that always loses its messages does not return forever.
      expect([sizes(), await deadPayloads()]).toEqual([[4, 1, 1, 1, 1], []]);
    },
  );

  it("if Redis is still down when the aborted handler's messages are given back", async ({
    expect,
  }) => {
    const outage = failingRedis();
    const { release } = CrashIsolation.prototype;
    const refund = vi.spyOn(CrashIsolation.prototype, "refundAtNextFetch");
    vi.spyOn(CrashIsolation.prototype, "release").mockImplementation(function (
      this: CrashIsolation,
      ...given: readonly Delivery[]
    ) {
      if (given.length === 3) outage.isDown = false;
      release.call(this, ...given);
    });
    const { topic, calls, sizes, drained, deadPayloads } = createBatchedTopic({
      visibilityMs: 3_000,
      maxDeliveries: 1,
      async handleAll(_messages, _env, signal) {
        outage.isDown = calls.length === 1;
        while (outage.isDown && !signal.aborted) await scheduler.wait(10);
      },
    });
    await topic.sendAll(numbered(3));
    await until(() => refund.mock.calls.length > 0);
    await drained();
    expect([sizes(), await deadPayloads()]).toEqual([[3, 1, 1, 1], []]);
  });
});

it("keeps the text of a batch's error out of the log if there is an onError", async ({
  expect,
}) => {
  const { topic } = createBatchedTopic({
    handleAll: ({ length }) => length > 1 && Promise.reject(new RangeError("ada@example.com")),
    onError() {},
  });
  await topic.sendAll(numbered(2));
  await until(() => logged.join().includes("lower batchSize. RangeError"));
  expect(logged.join()).not.toContain("ada@");
});

describe("a bad message", () => {
  it.for([
    ["an error", new Error("Bad row")],
    ["a PermanentError", new PermanentError("Bad row")],
    ["a RetryAfterError", new RetryAfterError("Bad row", 1)],
  ] as const)(
    "that causes %s is the only dead letter, even on a last delivery",
    async ([, error], { expect }) => {
      skipWaits();
      const { topic, drained, deadPayloads } = createBatchedTopic({
        maxDeliveries: 1,
        handleAll: (messages) => has(messages, 7) && Promise.reject(error),
      });
      await topic.sendAll(numbered(20));
      await drained();
      expect(await deadPayloads()).toEqual([7]);
    },
  );

  it.for([1, 2, 3])(
    "that crashes the object is the only dead letter with maxDeliveries %i",
    async (maxDeliveries, { expect }) => {
      const { topic, object, calls, restart, drained, deadPayloads } = createBatchedTopic({
        maxDeliveries,
        handleAll: (messages) => has(messages, 3) && hang(),
      });
      await topic.sendAll(numbered(8));
      // The crash of a batch on its last delivery does not count.
      const sizes =
        [
          [8, 1],
          [8, 8, 1],
          [8, 8, 1],
        ][maxDeliveries - 1] ?? [];
      const crashes = () => calls.filter((call) => has(call, 3)).map(({ length }) => length);
      for (const [index] of sizes.entries()) {
        await until(() => crashes().length > index);
        await runInDurableObject(object(), (_, state) => state.abort()).catch(() => {});
        await restart();
      }
      await drained();
      expect([await deadPayloads(), crashes()]).toEqual([[3], sizes]);
      const readKeys = () =>
        runInDurableObject(object(), (_, { storage }) =>
          [...storage.kv.list()].map(([key]) => key),
        );
      await until(async () => !/deliveries|refund/.test((await readKeys()).join()));
    },
  );
});

describe("an outage of the destination", () => {
  it("costs two calls and one log line for a batch, which returns as a whole", async ({
    expect,
  }) => {
    const { topic, sizes, drained } = createBatchedTopic({
      handleAll: ([first]) => first?.deliveries !== 3 && Promise.reject(new Error("Down")),
    });
    await topic.sendAll(numbered(100));
    await drained();
    expect(sizes()).toEqual([100, 1, 100, 1, 100]);
    expect(logged).toEqual(Array(2).fill(expect.stringContaining("The same goes for 99 more")));
  });

  it("makes messages that failed at different times due together", async ({ expect }) => {
    const onError = vi.fn();
    const batched = createBatchedTopic({
      retryMs: HOUR_MS / 4,
      handleAll: () => Promise.reject("Down"),
      onError,
    });
    for (const count of [1, 2, 3, 4]) {
      await batched.topic.send(count, { key: "one partition" });
      await until(() => onError.mock.calls.length === count);
    }
    // Each is due at the group's age of two backoffs, plus the latency of its request.
    const dues = (await dueTimes(batched)).map((atMs) => Math.round((atMs - Date.now()) / 60_000));
    expect(dues).toEqual(Array(4).fill(30));
  });

  it("makes messages that got a RetryAfterError of their own due together", async ({ expect }) => {
    const onError = vi.fn();
    const atMs = Date.now() + 20 * HOUR_MS;
    const batched = createBatchedTopic({
      handleAll: (all) => all.map(({ fail }) => fail(new RetryAfterError("Later", new Date(atMs)))),
      onError,
    });
    await batched.topic.sendAll(numbered(8));
    await until(() => onError.mock.calls.length === 8);
    const dues = await dueTimes(batched);
    expect(Math.min(...dues)).toBeGreaterThanOrEqual(atMs);
    // They differ by the latency of their requests. Random jitter would spread them over two hours.
    expect(Math.max(...dues) - Math.min(...dues)).toBeLessThan(60_000);
  });

  const storeDown = {
    code: "postgres_unavailable",
    detail: "",
    status: 503,
    retryable: true,
    storeDown: true,
  };
  it("takes one call for each batch if it throws a RetryAfterError", async ({ expect }) => {
    const onError = vi.fn();
    const handleAll = () => Promise.reject(new RetryAfterError("Later", HOUR_MS));
    const batched = createBatchedTopic({ batchSize: 10, handleAll, onError });
    const sentAtMs = Date.now();
    await batched.topic.sendAll(numbered(20));
    await until(() => onError.mock.calls.length === 20);
    expect(batched.sizes()).toEqual([10, 10]);
    expect((await dueTimes(batched))[0]).toBeGreaterThanOrEqual(sentAtMs + HOUR_MS);
  });

  it("takes one call, and holds up the backlog, if it is a store's known outage", async ({
    expect,
  }) => {
    const onError = vi.fn();
    const handleAll = () =>
      Promise.reject(new Error("Cannot save", { cause: new KvError(storeDown) }));
    const batched = createBatchedTopic({ batchSize: 10, handleAll, onError });
    const sentAtMs = Date.now();
    await batched.topic.sendAll(numbered(20));
    await until(() => onError.mock.calls.length >= 10);
    expect((await dueTimes(batched))[0]).toBeGreaterThanOrEqual(sentAtMs + 10_000);
    await batched.group.pause();
    expect([batched.sizes(), (await batched.stats()).lag]).toEqual([[10], 10]);
  });
});

describe("on the Free plan", () => {
  it("a call counts once, however many messages it has", async ({ expect }) => {
    const { open, pass } = gate();
    const { topic, object, calls } = createBatchedTopic({
      batchSize: 10,
      handleAll: () => pass().then(() => plan.spend(6)),
    });
    await topic.sendAll(numbered(100));
    await topic.sendAll(numbered(100));
    await until(() => calls.length === 1);
    const plan = limitSubrequests(object());
    open();
    await until(() => calls.length === 20);
    expect(plan.rejected).toBe(0);
    expect(plan.alarms).toBeGreaterThanOrEqual(3);
    expect(plan.alarms).toBeLessThan(10);
  });

  it("a call may fail every message with an error of its own", async ({ expect }) => {
    const onError = vi.fn();
    const { topic, object } = createBatchedTopic({
      retryMs: HOUR_MS,
      handleAll: (messages) => messages.map(({ fail, id }) => fail(new Error(id))),
      onError,
    });
    const plan = limitSubrequests(object());
    await topic.sendAll(numbered(60));
    await until(() => onError.mock.calls.length === 60);
    expect(plan.rejected).toBe(0);
  });

  it.for(["throws", "hides", "fails", "fails and hides"] as const)(
    "a handler with a request per message that %s the limit's error loses nothing",
    async (style, { expect }) => {
      const done = new Set<unknown>();
      const { topic, object, drained, deadPayloads } = createBatchedTopic({
        maxDeliveries: 1,
        handleAll(messages) {
          for (const { payload, fail } of messages) {
            try {
              plan.spend(4);
              done.add(payload);
            } catch (error) {
              if (style === "fails") fail(error);
              else if (style === "fails and hides") fail(new Error("Not saved"));
              else throw style === "throws" ? error : new Error("Not saved");
            }
          }
        },
      });
      const plan = limitSubrequests(object());
      await topic.sendAll(numbered(50));
      await until(() => done.size === 50);
      plan.end();
      await drained();
      expect(plan.rejected).toBeGreaterThan(0);
      expect(await deadPayloads()).toEqual([]);
    },
  );
});

it.for([
  [{ ordered: true }, "ordered: with handleAll, later messages overtake"],
  [{ parallel: 2 }, "parallel: handleAll runs one call at a time"],
  [{ perKey: 1 }, "perKey: a call of handleAll mixes all keys"],
  [{ batchSize: 101 }, "batchSize: it must be an integer between 1 and 100"],
  [{ handle() {} }, "both handle and handleAll"],
  [{ handleAll: "insert" }, "handle or handleAll"],
  [{ handle() {}, handleAll: undefined, batchSize: 5 }, "batchSize needs handleAll"],
] as const)("consumers() rejects %j, and says why", ([settings, reason], { expect }) => {
  expect(() => consumers({ t: { g: Object({ handleAll() {}, ...settings }) } })).toThrow(reason);
});
