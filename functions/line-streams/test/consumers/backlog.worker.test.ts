/** How a handler works through a backlog: its next fetch overlaps the acknowledgement. */

import { runDurableObjectAlarm, runInDurableObject } from "cloudflare:test";
import { afterEach, beforeEach, describe, it, vi } from "vitest";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { partitionOfKey } from "../../../../shared/protocols/line-streams/topic-config.ts";
import { KeyLimit } from "../../consumers/key-concurrency.ts";
import { MessageFetcher } from "../../consumers/message-fetcher.ts";
import { call, createConsumedTopic, gate, until } from "./fixture.ts";

beforeEach(() => void spyOnLog("warn"));
afterEach(() => void vi.restoreAllMocks());

type Consumed = ReturnType<typeof createConsumedTopic>;

const hang = () => new Promise(() => {});
const keyOf = (partition: number, partitions: number) =>
  [..."abcdefghijklmnopqrstuvwxyz"].find((key) => partitionOfKey(key, partitions) === partition) ??
  "";

/** Holds back the group's acknowledgements, or only their responses, and returns a function that releases them. */
function holdAcks({ name }: Consumed, held: "request" | "response") {
  // A fetch in the same tick would share the request.
  const { take } = MessageFetcher.prototype;
  vi.spyOn(MessageFetcher.prototype, "take").mockImplementation(async function (
    this: MessageFetcher,
    ...given
  ) {
    await scheduler.wait(1);
    return await take.apply(this, given);
  });
  const { open, pass } = gate();
  const original = globalThis.fetch;
  vi.spyOn(globalThis, "fetch").mockImplementation(async (input, init) => {
    const isAck = String(init?.body).includes(name) && String(init?.body).includes('"ack"');
    if (isAck && held === "request") await pass();
    const response = await original(input, init);
    if (isAck) await pass();
    return response;
  });
  return open;
}

async function crash({ object, expireDeliveries }: Consumed) {
  await runInDurableObject(object(), (_, state) => state.abort()).catch(() => {});
  await expireDeliveries();
  await runDurableObjectAlarm(object());
}

const callsOf = ({ seen }: Consumed) => seen.map((one) => `${one.payload} ${one.deliveries}`);
const messagesOf = (...payloads: string[]) => payloads.map((payload) => ({ payload, key: "k" }));

describe("with `parallel: 1`", () => {
  it("fetches while an acknowledgement hangs, and calls the handler only afterwards", async ({
    expect,
  }) => {
    const consumed = createConsumedTopic({ parallel: 1 });
    const release = holdAcks(consumed, "request");
    await consumed.topic.sendAll(messagesOf("a", "b", "c"));
    await until(async () => (await consumed.stats()).pending === 2);
    expect(callsOf(consumed)).toEqual(["a 1"]);
    release();
    await until(() => consumed.seen.length === 3);
    expect(callsOf(consumed)).toEqual(["a 1", "b 1", "c 1"]);
  });

  it("a handler that crashes costs no other message a delivery", async ({ expect }) => {
    const consumed = createConsumedTopic({
      parallel: 1,
      maxDeliveries: 1,
      handle: ({ payload }) => payload === "poison" && hang(),
    });
    await consumed.topic.sendAll(messagesOf("before", "poison", "after"));
    await until(() => consumed.seen.length === 2);
    expect(await consumed.stats()).toMatchObject({ pending: 1, lag: 1 });
    await crash(consumed);
    await until(async () => (await consumed.stats()).pending === 0 && consumed.seen.length === 3);
    expect(callsOf(consumed)).toEqual(["before 1", "poison 1", "after 1"]);
    expect(await consumed.stats()).toMatchObject({ dead: 1 });
  });

  it.for([
    ["request", ["a 1", "a 2", "b 2"]],
    ["response", ["a 1", "b 2"]],
  ] as const)(
    "a crash while an acknowledgement's %s is on its way loses nothing",
    async ([held, calls], { expect }) => {
      const consumed = createConsumedTopic({ parallel: 1 });
      holdAcks(consumed, held);
      await consumed.topic.sendAll(messagesOf("a", "b"));
      await until(async () => {
        const { lag, pending } = await consumed.stats();
        return lag === 0 && pending === calls.length - 1;
      });
      await runInDurableObject(consumed.object(), (_, state) => state.abort()).catch(() => {});
      vi.mocked(globalThis.fetch).mockRestore();
      await crash(consumed);
      await until(async () => (await consumed.stats()).pending === 0);
      expect(callsOf(consumed)).toEqual(calls);
    },
  );
});

it("`perKey` counts the messages that wait for a slot", async ({ expect }) => {
  const { open, pass } = gate();
  const consumed = createConsumedTopic({
    parallel: 2,
    perKey: 1,
    handle: ({ key }) => key === "k" && pass(),
  });
  await call("PUT", consumed.name, { body: { partitions: 1 } });
  const release = holdAcks(consumed, "request");
  const others = ["x", "y"].map((key) => ({ key, payload: key }));
  await consumed.topic.sendAll([
    ...others,
    ...messagesOf("k1", "k2", "k3"),
    { key: "z", payload: "z" },
  ]);
  await until(async () => (await consumed.stats()).pending >= 4);
  release();
  await until(() => consumed.payloads().includes("z"));
  expect(consumed.payloads()).toEqual(["x", "y", "k1", "z"]);
  open();
  await until(() => consumed.seen.length === 6);
});

it("an ordered partition waits for its acknowledgement, while the others go on", async ({
  expect,
}) => {
  const consumed = createConsumedTopic({ ordered: true });
  const release = holdAcks(consumed, "request");
  await consumed.topic.sendAll(["a1", "a2"].map((payload) => ({ payload, key: keyOf(0, 4) })));
  await until(() => consumed.seen.length === 1);
  await consumed.topic.send("b", { key: keyOf(1, 4) });
  await until(() => consumed.seen.length === 2);
  release();
  await until(() => consumed.seen.length === 3);
  expect(consumed.payloads()).toEqual(["a1", "b", "a2"]);
});

it("a backlog is read one partition at a time, and each gets its turn", async ({ expect }) => {
  const { topic, seen } = createConsumedTopic();
  await topic.sendAll(
    Array.from({ length: 100 }, (_, n) => ({ payload: n, key: keyOf(n % 4, 4) })),
  );
  await until(() => seen.length === 100);
  // The first fetch does not know of the backlog yet.
  const batches = [5, 10, 15, 20].map((from) => [
    ...new Set(seen.slice(from, from + 5).map(({ partition }) => partition)),
  ]);
  expect(batches.sort()).toEqual([[0], [1], [2], [3]]);
});

it("a backlog with `perKey` is read from all partitions, so that a batch has distinct keys", async ({
  expect,
}) => {
  const admit = vi.spyOn(KeyLimit.prototype, "admit");
  const { topic, seen } = createConsumedTopic({ perKey: 1, parallel: 4 });
  await topic.sendAll(Array.from({ length: 16 }, (_, n) => ({ payload: n, key: keyOf(n % 4, 4) })));
  await until(() => seen.length === 16);
  const [secondBatch = []] = admit.mock.calls[1] ?? [];
  expect(new Set(secondBatch.map(({ key }) => key)).size).toBe(4);
});
