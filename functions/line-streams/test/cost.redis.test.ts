import { beforeEach, describe, it } from "vitest";
import { FaultyLink } from "../../../local/testing/faults/faulty-link.ts";
import { clockedRedis } from "../../../local/testing/stores/store-clock.ts";
import { countCommands, countRoundTrips } from "../../../local/testing/stores/store-costs.ts";
import { useDirectRedis, useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { discardAll, discardIds, readLetters, redriveIds } from "../dead-letters.ts";
import { resume } from "../http/subscribe.ts";
import { readPending } from "../pending.ts";
import { type Delivery, fetchMessages, REPORT_NEXT_DUE } from "../poll.ts";
import { produce } from "../produce.ts";
import { reassign, removeConsumer } from "../reassignments.ts";
import { readStats } from "../stats.ts";
import { listTopics } from "../topics.ts";
import { ACK, type Calls, createCalls, extend, nack } from "./calls.ts";
import { createFixture, type Fixture } from "./fixture.ts";
import { storedKeys } from "./stored-keys.ts";

const { redis, direct } = useTestStores("redis");
let fixture: Fixture;
let calls: Calls;

beforeEach(() => {
  fixture = createFixture(redis);
  calls = createCalls(fixture);
});

const OF = { group: "group" };

const roundTrips = (work: () => Promise<unknown>) => countRoundTrips(redis, work);

const commands = (work: () => Promise<unknown>) => countCommands(direct, work);

async function topicOf(partitions: number, messages = 3): Promise<string> {
  const topic = await calls.newTopic({ partitions });
  await calls.newGroup(topic);
  const sent = Array.from({ length: messages }, (_, i) => ["k", `${i}`] as const);
  if (messages > 0) await calls.produce(topic, sent);
  return topic;
}

describe("with a cached configuration, one round trip is enough for", () => {
  const page = { consumer: null, limit: 10, after: null };
  const heard = { claimedAtMs: 0, nonce: "n".repeat(22), unsent: [] };
  const all: Readonly<Record<string, (topic: string) => Promise<unknown>>> = {
    produce: (topic) => calls.produce(topic, ["x"]),
    "produce with a key": (topic) => calls.produce(topic, ["x"], { key: "k" }),
    "produce to eight partitions": (topic) =>
      calls.produce(
        topic,
        Array.from({ length: 100 }, (_, i) => [`k${i}`, "x"] as const),
      ),
    poll: (topic) => calls.take(topic),
    pending: (topic) => readPending(fixture.request(), { ...OF, topic }, page),
    reassign: (topic) =>
      reassign(fixture.request(), { ...OF, topic }, { from: "ann", to: "bob", minIdleMs: 0 }),
    "a consumer's removal": (topic) => removeConsumer(fixture.request(), { ...OF, topic }, "ann"),
    "dead letters": (topic) =>
      readLetters(fixture.request(), { ...OF, topic }, { limit: 10, after: null }),
    redrive: (topic) => redriveIds(fixture.request(), { ...OF, topic }, ["1-1-1"]),
    discard: (topic) => discardIds(fixture.request(), { ...OF, topic }, ["1-1-1"]),
    "discard all": (topic) => discardAll(fixture.request(), { ...OF, topic }),
    "the list of topics": () => listTopics(fixture.request(), { prefix: "", limit: 1, after: "" }),
    resume: (topic) => resume(fixture.request(), { ...OF, topic, consumer: "ann" }, heard),
  };
  for (const [name, call] of Object.entries(all)) {
    it(name, async ({ expect }) => {
      // The first call of a script sends its source.
      await call(await topicOf(8));
      const topic = await topicOf(8);
      await calls.take(topic, { max: 1 });
      expect(await roundTrips(() => call(topic))).toBe(1);
    });
  }

  it("ack, nack and extend", async ({ expect }) => {
    const topic = await topicOf(8);
    const held = await calls.take(topic);
    await calls.settle(topic, held.slice(0, 1), extend(2_000));
    for (const [which, settlement] of [extend(2_000), nack(), ACK].entries()) {
      const some = held.slice(which, which + 1);
      expect(await roundTrips(() => calls.settle(topic, some, settlement))).toBe(1);
    }
  });

  it("a delayed message needs a second one to learn the groups, once", async ({ expect }) => {
    const delay = (topic: string, delayMs: number) =>
      produce(fixture.request(), topic, [{ key: null, payload: "1", delayMs }], null);
    await delay(await topicOf(8), 60_000);
    const topic = await topicOf(8);
    expect(await roundTrips(() => delay(topic, 120_000))).toBe(2);
    for (const delayMs of [180_000, 60_000]) {
      expect(await roundTrips(() => delay(topic, delayMs))).toBe(1);
    }
  });

  it("stats need two: the first lists the groups", async ({ expect }) => {
    const topic = await topicOf(8);
    await readStats(fixture.request(), topic);
    expect(await roundTrips(() => readStats(fixture.request(), topic))).toBe(2);
  });

  it("an empty poll needs one per eight partitions", async ({ expect }) => {
    const topic = await calls.newTopic({ partitions: 20 });
    await calls.newGroup(topic);
    await calls.take(topic);
    expect(await roundTrips(() => calls.take(topic))).toBe(3);
  });
});

describe("the commands that Redis runs", () => {
  it("match docs/costs.md", async ({ expect }) => {
    const topic = await calls.newTopic({ partitions: 4 });
    // Long enough that the second round need not check for redeliveries.
    await calls.newGroup(topic, { visibilityMs: 60_000 });
    const round = async () => {
      const spent: Record<string, number> = {};
      spent["produce"] = await commands(() => calls.produce(topic, [["k", "x"]]));
      let held: Awaited<ReturnType<Calls["take"]>> = [];
      spent["poll"] = await commands(async () => {
        held = await calls.take(topic);
      });
      spent["ack"] = await commands(() => calls.settle(topic, held, ACK));
      spent["empty poll"] = await commands(() => calls.take(topic));
      return spent;
    };
    // Simulates a group created by an earlier version, whose first poll discovers that there are no delayed messages.
    await direct.hdel(fixture.keys(topic).group(OF.group).group, "delayed");
    await round();
    expect(await round()).toEqual({ produce: 5, poll: 8, ack: 9, "empty poll": 6 });
  });

  it("are 8 to fetch a batch from a backlog, and 9 to acknowledge it", async ({ expect }) => {
    const topic = await calls.newTopic({ partitions: 4 });
    await calls.newGroup(topic);
    await calls.produce(
      topic,
      Array.from({ length: 100 }, (_, n) => [`k${n}`, "x"] as const),
    );
    // A fixed clock keeps the group quiet, however slow the machine is.
    const nowMs = Date.now();
    const stopped = createFixture(redis, {
      instance: fixture.instance,
      wrap: (port) => clockedRedis(port, () => nowMs),
    });
    const options = { ...OF, topic, consumer: "worker", max: 5, waitMs: REPORT_NEXT_DUE };
    const batches: (readonly Delivery[])[] = [];
    async function fetchBatch() {
      const context = stopped.request();
      const fetched = await fetchMessages(
        context,
        { ...options, backlogTurn: batches.length },
        context.attempts,
      );
      if (fetched.kind === "messages") batches.push(fetched.messages);
    }
    const acknowledge = () => calls.settle(topic, batches.shift() ?? [], ACK);
    await fetchBatch();
    await fetchBatch();
    await acknowledge();
    // That clock takes the place of `TIME`.
    expect([(await commands(fetchBatch)) + 1, await commands(acknowledge)]).toEqual([8, 9]);
  });

  it("are a few more for delayed messages, and for polls only when one is due", async ({
    expect,
  }) => {
    const topic = await calls.newTopic({ partitions: 4 });
    await calls.newGroup(topic, { visibilityMs: 60_000 });
    const delay = (delayMs: number) =>
      produce(fixture.request(), topic, [{ key: "k", payload: "1", delayMs }], null);
    const spent: Record<string, number> = {};
    // Loads the scripts, and learns the names of the groups.
    await delay(60_000);
    await calls.take(topic);
    spent["delayed behind another"] = await commands(() => delay(120_000));
    spent["empty poll before"] = await commands(() => calls.take(topic));
    spent["delayed before all others"] = await commands(() => delay(1));
    await new Promise((resolve) => setTimeout(resolve, 5));
    spent["poll when it is due"] = await commands(() => calls.take(topic));
    spent["empty poll after"] = await commands(() => calls.take(topic));
    expect(spent).toEqual({
      "delayed behind another": 9,
      "empty poll before": 6,
      "delayed before all others": 11,
      "poll when it is due": 13,
      "empty poll after": 6,
    });
  });
});

describe("a page of topics", () => {
  it("costs the same however many topics there are", async ({ expect }) => {
    const { topics, topicNames } = fixture.keys("x");
    const page = () => listTopics(fixture.request(), { prefix: "", limit: 10, after: "" });
    await calls.newTopic();
    await page();
    const few = await commands(page);
    const redis = fixture.inspect();
    const names = Array.from({ length: 5_000 }, (_, i) => `other-${i}`);
    await redis.command(["SADD", topics, ...names]);
    await redis.command(["ZADD", topicNames, ...names.flatMap((name) => [0, name])]);
    expect([few, await commands(page)]).toEqual([5, 5]);
    expect((await page()).topics.length).toBe(10);
  });
});

describe("a stored key", () => {
  it("has a TTL only if it is a result, which is retained until no copy of its call can arrive", async ({
    expect,
  }) => {
    const topic = await calls.newTopic();
    await calls.newGroup(topic, { maxDeliveries: 1 });
    await calls.produce(topic, ["a", "b"], { key: "k" });
    const [a, b] = await calls.take(topic);
    if (!a || !b) throw new Error("two messages");
    await calls.settle(topic, [a], extend(2_000));
    await calls.settle(topic, [a], ACK);
    await calls.settle(topic, [b], nack());
    await calls.take(topic);
    await removeConsumer(fixture.request(), { ...OF, topic }, "ann");
    await redriveIds(fixture.request(), { ...OF, topic }, ["1-1-0"]);
    await discardIds(fixture.request(), { ...OF, topic }, ["1-1-0"]);
    for (const [key, ttlMs] of await storedKeys(fixture)) {
      if (key.includes(":operation:caller-")) expect(ttlMs, key).toBeGreaterThan(86_000_000);
      else if (key.includes(":operation:settle-")) expect(ttlMs, key).toBeGreaterThan(25_000);
      else if (key.includes(":operation:worker-")) expect(ttlMs, key).toBeGreaterThan(0);
      else expect(ttlMs, key).toBe(-1);
      expect(ttlMs, key).toBeLessThan(86_410_000);
    }
  });
});

// Uses the link's clock. On the real clock, a fetch that is held up for half a second would be retried and counted
// twice.
describe("waiting without messages", () => {
  const port = useDirectRedis(redis);
  const WAIT_MS = 12_000;
  let link: FaultyLink;

  beforeEach(() => {
    link = new FaultyLink();
    fixture = createFixture(link.redis(port), link);
    calls = createCalls(fixture);
  });

  it("takes two round trips, also after the monitor restarted", async ({ expect }) => {
    const topic = await topicOf(4, 0);
    await calls.take(topic);
    fixture.forgetWaiters();
    await link.run(() => calls.take(topic, { waitMs: WAIT_MS }));
    expect(link.spent).toEqual({ roundTrips: 2, requests: 2 });
    expect(link.tookMs).toBe(WAIT_MS);
  });

  it("takes no round trip between fetches and little memory, for 200 polls", async ({ expect }) => {
    const topic = await calls.newTopic({ partitions: 4 });
    await calls.newGroup(topic, { visibilityMs: 60_000 });
    await calls.take(topic);
    globalThis.gc?.();
    const beforeBytes = process.memoryUsage().heapUsed;
    await link.run(async () => {
      const waits = Array.from({ length: 200 }, (_, i) =>
        calls.take(topic, { consumer: `c${i}`, waitMs: WAIT_MS, deadlineMs: 60_000 }),
      );
      // Each poll fetches once when it starts, and once more in its last two seconds.
      await link.sleep(WAIT_MS - 2_001);
      expect(link.spent.requests).toBe(200);
      expect(process.memoryUsage().heapUsed - beforeBytes).toBeLessThan(40 * 2 ** 20);
      await calls.produce(topic, ["x"]);
      expect((await Promise.all(waits)).flat().length).toBe(1);
    });
  });
});

describe("a send to a topic that is older than its retention", () => {
  const HOUR_MS = 3_600_000;

  /** Returns the commands of three sends, and the topic's length afterwards. */
  async function sendTo({ expired = 3, overdueMs = HOUR_MS, hasGroup = false }) {
    // Loads the script.
    await topicOf(1);
    // A stopped clock never ends a pause.
    const nowMs = Date.now();
    const isolate = createFixture(redis, { clock: () => nowMs });
    const { newTopic, newGroup, produce: send } = createCalls(isolate);
    const topic = await newTopic({ partitions: 1, retentionMs: HOUR_MS });
    const stream = isolate.keys(topic).stream(0);
    const ids = Array.from({ length: expired }, (_, n) => `${nowMs - HOUR_MS - overdueMs}-${n}`);
    await Promise.all(ids.map((id) => direct.xadd(stream, id, "p", "1", "k", "")));
    if (hasGroup) await newGroup(topic);
    const spent: number[] = [];
    for (let n = 0; n < 3; n += 1) spent.push(await commands(() => send(topic, ["x"])));
    return [spent, await direct.xlen(stream)];
  }

  it.for([
    ["leaves messages that have only just expired", { overdueMs: 1_000 }, [8, 5, 5], 6],
    ["trims overdue messages, and then pauses", {}, [10, 5, 5], 3],
    ["trims many with the same commands", { expired: 250 }, [10, 5, 5], 3],
    ["pauses if a group still needs them", { hasGroup: true }, [9, 5, 5], 6],
  ] as const)("%s", async ([, topic, ...expected], { expect }) => {
    expect(await sendTo(topic)).toEqual(expected);
  });
});

it("a send takes more commands near a topic's maxLength, which is exact", async ({ expect }) => {
  const topic = await calls.newTopic({ partitions: 1, maxLength: 2, retentionMs: 3_600_000 });
  const send = () => calls.produce(topic, ["x"]);
  await send();
  expect([await commands(send), await commands(send)]).toEqual([8, 10]);
});
