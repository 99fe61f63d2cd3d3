import { afterEach, it, vi } from "vitest";
import {
  ALL_BATCHES_BYTES_MAX,
  BATCH_BYTES_MAX,
  batchMemory,
} from "../../consumers/batch-memory.ts";
import { RetryAfterError } from "../../consumers/index.ts";
import { MessageFetcher } from "../../consumers/message-fetcher.ts";
import {
  FALLBACK_DELAY_MS,
  RateLimitWait,
  WAITED_MS_MAX,
} from "../../consumers/rate-limit-wait.ts";
import { createBatchedTopic, limitSubrequests, numbered, skipWaits } from "./batch-fixture.ts";
import { collectLog, createConsumedTopic, gate, until } from "./fixture.ts";

const logged = collectLog();
afterEach(() => void vi.restoreAllMocks());

const limited = (delay: number | string) => Promise.reject(new RetryAfterError("Too many", delay));

it("waits from the first call on, at no delivery's cost, and logs that once", async ({
  expect,
}) => {
  const onError = vi.fn();
  const { topic, calls, drained, deadPayloads } = createBatchedTopic({
    batchSize: 10,
    maxDeliveries: 1,
    handleAll: () => calls.length % 3 !== 0 && limited(1),
    onError,
  });
  await topic.sendAll(numbered(30));
  await drained();
  const ids = calls.map((call) => call.map(({ id }) => id).join());
  expect(ids).toEqual([...new Set(ids)].flatMap((batch) => [batch, batch, batch]));
  expect([calls.length, await deadPayloads(), onError.mock.calls]).toEqual([9, [], []]);
  expect(logged).toEqual([expect.stringContaining("the group waits")]);
});

it("keeps its place in a search, which waits for longer than it would in a row", async ({
  expect,
}) => {
  const clock = skipWaits();
  const { topic, calls, drained, deadPayloads } = createBatchedTopic({
    maxDeliveries: 1,
    handleAll(messages) {
      if (calls.length % 2 === 0) return limited(20_000);
      if (messages.some(({ payload }) => payload !== 0)) throw new Error("Bad row");
      return undefined;
    },
  });
  await topic.sendAll(numbered(30));
  await drained();
  expect(await deadPayloads()).toEqual(numbered(29, 1).map(({ payload }) => payload));
  expect(clock()).toBeGreaterThan(WAITED_MS_MAX);
  // Each limited call is repeated unchanged.
  const sizes = calls.map(({ length }) => length);
  expect(sizes.filter((_, at) => at % 2 === 1)).toEqual(
    sizes.filter((_, at) => at > 0 && at % 2 === 0),
  );
});

it("stops waiting for a destination that only asks for delays, until it accepts a call", async ({
  expect,
}) => {
  const clock = skipWaits();
  let acceptsFrom = Infinity;
  const { topic, calls, drained, deadPayloads } = createBatchedTopic({
    maxDeliveries: 3,
    handleAll: () => (calls.length < acceptsFrom || calls.length === acceptsFrom + 1) && limited(1),
  });
  await topic.send(0);
  await drained();
  expect(await deadPayloads()).toEqual([0]);
  expect(
    calls
      .flat()
      .map(({ deliveries }) => deliveries)
      .slice(-4),
  ).toEqual([1, 1, 2, 3]);
  expect(calls.length).toBeLessThan(50);
  expect(clock()).toBeGreaterThanOrEqual(300_000);
  expect(clock()).toBeLessThanOrEqual(WAITED_MS_MAX);
  acceptsFrom = calls.length + 1;
  for (const payload of [1, 2]) {
    await topic.send(payload);
    await drained();
  }
  expect(calls.slice(-3).flat()).toMatchObject(
    [1, 2, 2].map((payload) => ({ payload, deliveries: 1 })),
  );
});

it("is not hurried by a send, but by retryNow, and bounds the total of its waits", async ({
  expect,
}) => {
  const onError = vi.fn();
  const wait = vi.spyOn(RateLimitWait.prototype, "start");
  const skip = vi.spyOn(RateLimitWait.prototype, "skip");
  const delayMs = 0.6 * WAITED_MS_MAX;
  const { topic, group, object, calls } = createBatchedTopic({
    handleAll: () => limited(delayMs),
    onError,
  });
  await topic.send("first");
  await until(() => wait.mock.calls.some(([ms]) => ms >= delayMs));
  await topic.send("second");
  await Object(object()).wake();
  const [running] = (await group.inFlight()).messages;
  expect([running?.state, calls.length, skip.mock.calls]).toEqual(["running", 1, []]);
  if (running) await group.retryNow(running);
  await until(() => onError.mock.calls.length === 2);
  expect(calls.flat().map(({ payload }) => payload)).toEqual(["first", "first", "second"]);
});

it.for(["0", "soon", Number.NaN])(
  "does not run through its waits if the delay is %s",
  async (delay, { expect }) => {
    const startedAtMs: number[] = [];
    const { topic, drained } = createBatchedTopic({
      handleAll: () => startedAtMs.push(Date.now()) === 1 && limited(delay),
    });
    await topic.send(0);
    await drained();
    const [first = 0, second = 0] = startedAtMs;
    expect(second - first).toBeGreaterThan(0.9 * FALLBACK_DELAY_MS);
  },
);

it("leaves a pause in force that began during the wait", async ({ expect }) => {
  const { topic, group, calls, drained, deadPayloads } = createBatchedTopic({
    maxDeliveries: 1,
    handleAll: () => calls.length === 1 && limited(60_000),
  });
  await topic.sendAll(numbered(5));
  await until(() => logged.length > 0);
  await group.pause();
  const [running] = (await group.inFlight()).messages;
  if (running) await group.retryNow(running);
  await until(async () =>
    (await group.inFlight()).messages.every(({ state }) => state !== "running"),
  );
  expect(calls).toHaveLength(1);
  await group.resume();
  await drained();
  expect([calls.length, await deadPayloads()]).toEqual([2, []]);
});

it("counts no delivery and suspects no message if deploys interrupt its waits", async ({
  expect,
}) => {
  let deploys = 0;
  skipWaits(() => async () => {
    await plan.state?.storage.sync();
    deploys += 1;
    plan.state?.abort();
  });
  const { topic, object, calls, restart, drained } = createBatchedTopic({
    handleAll(messages) {
      if (calls.length === 1) for (const { fail } of messages) fail(outage);
      return calls.length > 1 && deploys < 2 && limited(20_000);
    },
  });
  const outage = new Error("Down");
  const plan = limitSubrequests(object());
  await topic.sendAll(numbered(5).map((message) => ({ ...message, key: "one partition" })));
  for (const count of [1, 2]) {
    await until(() => deploys === count);
    plan.sent = -Infinity;
    await restart();
  }
  plan.end();
  await drained();
  expect(calls.map((call) => call.map(({ deliveries }) => deliveries))).toEqual(
    [1, 2, 2, 2].map((deliveries) => Array(5).fill(deliveries)),
  );
});

it.for([
  { during: "wait", isRecreated: false },
  { during: "wait", isRecreated: true },
  { during: "search", isRecreated: false },
])(
  "starts no call with the messages of a destroyed topic: %j",
  async ({ during, isRecreated }, { expect }) => {
    const destroyed = gate();
    const { topic, calls, drained } = createBatchedTopic({
      async handleAll() {
        if (calls.length > 1) return;
        await destroyed.pass();
        await (during === "wait" ? limited(1) : Promise.reject(new Error("Bad row")));
      },
    });
    const stopped = vi.spyOn(MessageFetcher.prototype, "isStopped");
    await topic.sendAll(numbered(5));
    await until(() => calls.length === 1);
    await topic.destroy();
    if (isRecreated) await topic.send("new");
    destroyed.open();
    await until(() => stopped.mock.settledResults[0]?.type === "fulfilled");
    if (!isRecreated) await topic.send("new");
    await until(() => calls.length > 1);
    await drained();
    expect(calls.slice(1).flat()).toMatchObject([{ payload: "new" }]);
  },
);

it("delays only the message that was passed to fail, or that handle threw for", async ({
  expect,
}) => {
  const error = new RetryAfterError("Too many", 60_000);
  const batched = createBatchedTopic({
    handleAll: (messages) => messages.find(({ payload }) => payload === 0)?.fail(error),
  });
  const single = createConsumedTopic({
    parallel: 1,
    handle: ({ payload }) => payload === 0 && Promise.reject(error),
  });
  for (const { topic } of [batched, single]) {
    const readInFlight = async () => (await topic.group("g").inFlight()).messages;
    await topic.send(0);
    await until(async () => (await readInFlight())[0]?.state === "retrying");
    await topic.send(1);
  }
  await until(() => batched.calls.length === 2 && single.seen.length === 2);
  expect([batched.calls.flat().map(({ payload }) => payload), single.payloads()]).toEqual([
    [0, 1],
    [0, 1],
  ]);
});

it.for([{ failures: 0 }, { failures: 1 }])(
  "leaves memory for other groups during long waits, and loses no delivery over that: %j",
  async ({ failures }, { expect }) => {
    let isLimited = true;
    function createWaiting() {
      let callCount = 0;
      function handleAll() {
        callCount += 1;
        if (callCount <= failures) throw new Error("Status 500");
        return isLimited && limited(240_000);
      }
      return createBatchedTopic({ maxDeliveries: 1, handleAll });
    }
    // A fetch gets only a share of the free memory, so it takes this many groups to use it up.
    const groupCount = (3 * ALL_BATCHES_BYTES_MAX) / BATCH_BYTES_MAX;
    const waiting = Array.from({ length: groupCount }, createWaiting);
    for (const { topic, calls } of waiting) {
      await topic.sendAll(Array(15).fill({ payload: "x".repeat(60_000) }));
      await until(() => calls.length > failures);
    }
    const healthy = createBatchedTopic();
    await healthy.topic.send("unaffected");
    await healthy.drained();
    expect(waiting.map(({ calls }) => calls.length)).toEqual(Array(groupCount).fill(failures + 1));
    isLimited = false;
    for (const { group, drained, deadPayloads } of waiting) {
      await group.retryNow({ id: "0-0-0", deliveries: 1, nextAttemptAt: null });
      await drained();
      expect(await deadPayloads()).toEqual([]);
    }
  },
);

it("keeps its place in a search while other groups hold most of the memory", async ({
  expect,
  onTestFinished,
}) => {
  const others = ["a", "b", "c", "d", "e"];
  for (const id of others) batchMemory.reserve(id, Date.now());
  onTestFinished(() => {
    for (const id of others) batchMemory.shrink(id, 0);
  });
  const { topic, group, calls, stats, deadPayloads } = createBatchedTopic({
    maxDeliveries: 1,
    handleAll(messages) {
      if (calls.length % 2 === 0) return limited(60_000);
      if (messages.some(({ payload }) => payload === 0)) throw new Error("Bad row");
      return undefined;
    },
  });
  await topic.sendAll(numbered(4));
  await until(async () => {
    await group.retryNow({ id: "0-0-0", deliveries: 1, nextAttemptAt: null });
    const { lag, pending } = await stats();
    return calls.length > 20 || lag + pending === 0;
  });
  expect(await deadPayloads()).toEqual([0]);
  expect(calls.filter(({ length }) => length === 4)).toHaveLength(1);
});
