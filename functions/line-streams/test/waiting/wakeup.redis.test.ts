import { beforeEach, describe, expect, it } from "vitest";
import { FaultyLink } from "../../../../local/testing/faults/faulty-link.ts";
import { useDirectRedis } from "../../../../local/testing/stores/use-test-stores.ts";
import { deleteTopic } from "../../delete.ts";
import { ACK, type Calls, createCalls, payloadsOf } from "../calls.ts";
import { createFixture, type Fixture } from "../fixture.ts";

const redis = useDirectRedis();
let link: FaultyLink;
let fixture: Fixture;
let calls: Calls;

beforeEach(() => {
  link = new FaultyLink();
  fixture = createFixture(link.redis(redis), link);
  calls = createCalls(fixture);
});

const WAIT_MS = 5_000;

/** The link's clock advances only when every poll has fetched and is waiting. */
const allWait = () => link.sleep(1);

/** Runs a test in which no poll waits until its last fetch, which would find the messages even without a wake-up. */
const atOnce = (test: () => Promise<void>) => async () => {
  await link.run(test);
  expect(link.tookMs).toBe(1);
};

const GROUP = { visibilityMs: 60_000 };

describe("a waiting poll is woken", () => {
  it(
    "by an acknowledgement that frees the next message of an ordered group",
    atOnce(async () => {
      const topic = await calls.newTopic();
      await calls.newGroup(topic, { ...GROUP, ordered: true });
      await calls.produce(topic, ["a", "b"]);
      const first = await calls.take(topic, { max: 1 });
      const waiting = calls.take(topic, { consumer: "bob", waitMs: WAIT_MS });
      await allWait();
      await calls.settle(topic, first, ACK);
      expect(payloadsOf(await waiting)).toEqual(["b"]);
    }),
  );

  it(
    "for messages in partitions that the first poll did not reach",
    atOnce(async () => {
      const topic = await calls.newTopic({ partitions: 64 });
      await calls.newGroup(topic, GROUP);
      const waits = ["ann", "bob"].map((consumer) =>
        calls.take(topic, { consumer, waitMs: WAIT_MS }),
      );
      await allWait();
      const keys = Array.from({ length: 40 }, (_, i) => [`key ${i}`, `${i}`] as const);
      await calls.produce(topic, keys);
      for (const messages of await Promise.all(waits)) expect(messages.length).toBeGreaterThan(0);
    }),
  );

  it(
    "for messages that the first poll may not hold",
    atOnce(async () => {
      const topic = await calls.newTopic();
      await calls.newGroup(topic, GROUP);
      const waits = ["ann", "bob"].map((consumer) =>
        calls.take(topic, { consumer, waitMs: WAIT_MS }),
      );
      await allWait();
      // Goes through the link, whose clock would otherwise advance in the meantime.
      await link
        .redis(redis)
        .command(["HSET", fixture.keys(topic).group("group").group, "c ann", 999]);
      await calls.produce(topic, ["a", "b", "c"]);
      const lengths = (await Promise.all(waits)).map((messages) => messages.length);
      expect(lengths).toEqual([1, 2]);
    }),
  );

  it(
    "after its topic and group were deleted and created again",
    atOnce(async () => {
      const topic = await calls.newTopic();
      await calls.newGroup(topic, GROUP);
      const waiting = calls.take(topic, { waitMs: WAIT_MS });
      await allWait();
      await deleteTopic(fixture.request(), topic);
      await calls.produce(topic, ["old"]);
      await calls.newGroup(topic, { ...GROUP, from: "latest" });
      await calls.produce(topic, ["new"]);
      expect(payloadsOf(await waiting)).toEqual(["new"]);
    }),
  );
});

it("a poll lets a slow store finish its last fetch after the wait", async () => {
  const topic = await calls.newTopic();
  await calls.newGroup(topic, GROUP);
  link.faults.add({ target: "*", kind: "delay", delayMs: 950 });
  expect(await link.run(() => calls.take(topic, { waitMs: 700 }))).toEqual([]);
});
