import { afterEach, it, vi } from "vitest";
import {
  ALL_BATCHES_BYTES_MAX,
  BATCH_BYTES_MAX,
  batchMemory,
} from "../../consumers/batch-memory.ts";
import { RetryAfterError } from "../../consumers/index.ts";
import {
  FALLBACK_DELAY_MS,
  RateLimitWait,
  WAITED_MS_MAX,
  WAITS_MAX,
} from "../../consumers/rate-limit-wait.ts";
import { createBatchedTopic, numbered } from "./batch-fixture.ts";
import { collectLog, createConsumedTopic, until } from "./fixture.ts";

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

it("keeps its place in a search, which takes more waits than it would allow in a row", async ({
  expect,
}) => {
  const { topic, calls, drained, deadPayloads } = createBatchedTopic({
    maxDeliveries: 1,
    handleAll(messages) {
      if (calls.length % 2 === 0) return limited(1);
      if (messages.some(({ payload }) => payload !== 0)) throw new Error("Bad row");
      return undefined;
    },
  });
  await topic.sendAll(numbered(30));
  await drained();
  expect(await deadPayloads()).toEqual(numbered(29, 1).map(({ payload }) => payload));
  expect(calls.length).toBeGreaterThan(2 * WAITS_MAX);
  // Each limited call is repeated unchanged.
  const sizes = calls.map(({ length }) => length);
  expect(sizes.filter((_, at) => at % 2 === 1)).toEqual(
    sizes.filter((_, at) => at > 0 && at % 2 === 0),
  );
});

it("stops waiting for a destination that only asks for delays, until it accepts a call", async ({
  expect,
}) => {
  let acceptsFrom = Infinity;
  const { topic, calls, sizes, drained, deadPayloads } = createBatchedTopic({
    maxDeliveries: 3,
    handleAll: () => (calls.length < acceptsFrom || calls.length === acceptsFrom + 1) && limited(1),
  });
  await topic.send(0);
  await drained();
  expect([sizes(), await deadPayloads()]).toEqual([Array(WAITS_MAX + 3).fill(1), [0]]);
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

it("leaves memory for other groups during long waits, and loses no delivery over that", async ({
  expect,
}) => {
  let isLimited = true;
  const handleAll = () => isLimited && limited(240_000);
  // A fetch gets only a share of the free memory, so it takes this many groups to use it up.
  const groupCount = (3 * ALL_BATCHES_BYTES_MAX) / BATCH_BYTES_MAX;
  const waiting = Array.from({ length: groupCount }, () =>
    createBatchedTopic({ maxDeliveries: 1, handleAll }),
  );
  for (const { topic, calls } of waiting) {
    await topic.sendAll(Array(15).fill({ payload: "x".repeat(60_000) }));
    await until(() => calls.length > 0);
  }
  const healthy = createBatchedTopic();
  await healthy.topic.send("unaffected");
  await healthy.drained();
  expect(waiting.map(({ calls }) => calls.length)).toEqual(Array(groupCount).fill(1));
  isLimited = false;
  for (const { group, drained, deadPayloads } of waiting) {
    await group.retryNow({ id: "0-0-0", deliveries: 1, nextAttemptAt: null });
    await drained();
    expect(await deadPayloads()).toEqual([]);
  }
});

it("keeps its place in a search while other groups hold most of the memory", async ({
  expect,
  onTestFinished,
}) => {
  const others = ["a", "b", "c", "d", "e"];
  for (const id of others) batchMemory.reserve(id, Date.now());
  onTestFinished(() => {
    for (const id of others) batchMemory.shrink(id, 0);
  });
  expect(batchMemory.isScarce).toBe(true);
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
