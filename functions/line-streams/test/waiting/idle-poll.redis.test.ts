import { beforeEach, describe, expect, it } from "vitest";
import { FaultyLink } from "../../../../local/testing/faults/faulty-link.ts";
import { countCommands } from "../../../../local/testing/stores/store-costs.ts";
import { useDirectRedis, useTestStores } from "../../../../local/testing/stores/use-test-stores.ts";
import { consume } from "../../consume.ts";
import { deleteGroup } from "../../delete.ts";
import { putGroup, readGroup } from "../../groups.ts";
import { streamEvents } from "../../http/subscribe.ts";
import { IDLE_PERIOD_MS } from "../../idle-poll.ts";
import { WAIT_MS_MAX } from "../../poll.ts";
import { produce } from "../../produce.ts";
import { type Calls, createCalls, GROUP, payloadsOf } from "../calls.ts";
import { createFixture, type Fixture } from "../fixture.ts";

const { redis, direct } = useTestStores("redis");
const port = useDirectRedis(redis);
let link: FaultyLink;
let fixture: Fixture;
let calls: Calls;
/** Another Worker with the same Redis. It wakes no poll. */
let elsewhere: Fixture;

beforeEach(() => {
  link = new FaultyLink();
  fixture = createFixture(link.redis(port), link);
  calls = createCalls(fixture);
  elsewhere = createFixture(port, { instance: fixture.instance });
});

const wait = (topic: string, consumer = "ann") =>
  calls.take(topic, { consumer, waitMs: WAIT_MS_MAX });

async function newTopic(partitions = 4, ordered = false): Promise<string> {
  const topic = await calls.newTopic({ partitions });
  await calls.newGroup(topic, { visibilityMs: 60_000, ordered });
  return topic;
}

async function restingTopic(partitions?: number, ordered?: boolean): Promise<string> {
  const topic = await newTopic(partitions, ordered);
  await wait(topic);
  // Loads the script into Redis.
  await wait(topic);
  return topic;
}

/** A test that runs on the link's clock. */
const onLink = (name: string, test: () => Promise<void>) => it(name, () => link.run(test));

async function spentOn<Result>(work: () => Promise<Result>) {
  const [startedAtMs, { requests }] = [link.clock(), link.spent];
  const commands = await countCommands(direct, work);
  return { commands, requests: link.spent.requests - requests, ms: link.clock() - startedAtMs };
}

const fieldOf = async (topic: string, field: string) =>
  Number(await direct.hget(fixture.keys(topic).group(GROUP).group, field));

describe("a consumer whose wait ended without messages", () => {
  for (const [partitions, ordered] of [
    [4, true],
    [64, false],
  ] as const) {
    onLink(`waits for three commands, with ${partitions} partitions`, async () => {
      const topic = await restingTopic(partitions, ordered);
      expect(await spentOn(() => wait(topic))).toEqual({ commands: 3, requests: 1, ms: 20_000 });
    });
  }

  onLink("begins its next rest with one look", async () => {
    const topic = await restingTopic();
    const polls = IDLE_PERIOD_MS / WAIT_MS_MAX;
    const { requests } = await spentOn(async () => {
      for (let poll = 0; poll < polls + 5; poll += 1) await wait(topic);
    });
    // One check per poll, plus the fetch, which may read the group's settings first.
    expect(requests - (polls + 5)).toBeOneOf([1, 2]);
  });

  onLink("sends one request in 20 s as a subscription", async () => {
    const topic = await restingTopic();
    const { revision = "" } = (await readGroup(fixture.request(), topic, GROUP)) ?? {};
    const subscription = { topic, group: GROUP, consumer: "ann", revision };
    const { signal } = new AbortController();
    const texts = streamEvents(
      subscription,
      (deadlineMs) => fixture.request({ deadlineMs }),
      signal,
    );
    const spent = await spentOn(async () => {
      for await (const _ of texts);
    });
    expect(spent).toEqual({ commands: 45, requests: 15, ms: 300_000 });
  });

  onLink("gives the metrics hub nothing to store until it looks again", async () => {
    const topic = await restingTopic();
    const isToldOfWait = async () => {
      const context = fixture.request({ deadlineMs: 30_000 });
      let isTold = false;
      const afterReply: typeof context.afterReply = (work, isIdle) => {
        isTold ||= !isIdle;
        context.afterReply(work);
      };
      const pollRequest = { topic, group: GROUP, consumer: "ann", max: 1, waitMs: WAIT_MS_MAX };
      await consume({ ...context, afterReply }, pollRequest, new AbortController().signal);
      return isTold;
    };
    expect(await isToldOfWait()).toBe(false);
    await calls.produce(topic, ["a"]);
    expect(await isToldOfWait()).toBe(true);
  });

  onLink("counts as alive and is told of messages until its rest ends", async () => {
    const restsUntilMs = Date.now() + IDLE_PERIOD_MS;
    const topic = await restingTopic();
    expect(await fieldOf(topic, "s ann")).toBeGreaterThanOrEqual(restsUntilMs);
    const marked = await direct.hget(fixture.keys(topic).mark(3), "waiting");
    expect(Number(marked)).toBeGreaterThanOrEqual(restsUntilMs);
  });

  onLink("is still told of messages after a consumer of another group has waited", async () => {
    const restsUntilMs = Date.now() + IDLE_PERIOD_MS;
    const topic = await restingTopic();
    const settings = { from: "earliest", visibilityMs: 5_000, maxDeliveries: 3, ordered: false };
    await putGroup(fixture.request(), topic, "other", settings);
    await calls.poll(topic, { group: "other", waitMs: 1_000 });
    const marked = await direct.hget(fixture.keys(topic).mark(3), "waiting");
    expect(Number(marked)).toBeGreaterThanOrEqual(restsUntilMs);
  });

  onLink("is woken at once, and can die from then on", async () => {
    const topic = await restingTopic();
    const startedAtMs = link.clock();
    const waiting = wait(topic);
    await link.sleep(1);
    await calls.produce(topic, ["a"]);
    expect(payloadsOf(await waiting)).toEqual(["a"]);
    expect(link.clock() - startedAtMs).toBe(1);
    expect(await fieldOf(topic, "s ann")).toBeLessThanOrEqual(Date.now());
  });

  onLink("is no reason for another consumer to stay unknown", async () => {
    const topic = await restingTopic();
    await wait(topic, "bob");
    expect(await fieldOf(topic, "consumers")).toBe(2);
  });

  onLink("does not rest while another one holds a message", async () => {
    const topic = await newTopic();
    await calls.produce(topic, ["a"]);
    await calls.take(topic, { consumer: "bob" });
    await wait(topic);
    expect(await fieldOf(topic, "s ann")).toBeLessThanOrEqual(Date.now());
    expect(fixture.request().idle.get(fixture.keys(topic).group(GROUP).group, link.clock())).toBe(
      undefined,
    );
  });
});

describe("the next poll of an idle consumer finds, without a wake-up,", () => {
  onLink("a new message in any partition", async () => {
    const topic = await restingTopic(64);
    await createCalls(elsewhere).produce(topic, [["key", "a"]]);
    expect(payloadsOf(await wait(topic))).toEqual(["a"]);
  });

  onLink("a delayed message that is due during its wait", async () => {
    const topic = await restingTopic();
    // The clock of the link is ahead of the store's by the two waits.
    const message = { key: null, payload: '"a"', delayMs: 30_000 };
    await produce(elsewhere.request(), topic, [message], null);
    expect((await spentOn(() => wait(topic))).requests).toBeGreaterThan(1);
  });

  onLink("that its group has other settings, or was deleted", async () => {
    const topic = await restingTopic();
    const settings = { from: "earliest", visibilityMs: 5_000, maxDeliveries: 3, ordered: false };
    await putGroup(elsewhere.request(), topic, GROUP, settings);
    expect(await calls.poll(topic, { waitMs: WAIT_MS_MAX })).toMatchObject({ visibilityMs: 5_000 });
    await deleteGroup(elsewhere.request(), topic, GROUP);
    expect(await calls.poll(topic, { waitMs: WAIT_MS_MAX })).toEqual({ kind: "no_such_group" });
  });
});
