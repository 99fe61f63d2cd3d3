import { describe, expect, it, vi } from "vitest";
import { maintainTopic } from "../../../../durable-objects/line-streams/topic-maintenance.ts";
import { useDirectRedis } from "../../../../local/testing/stores/use-test-stores.ts";
import { FAULTS, withFault } from "../../../../local/testing/write-contract.ts";
import { deleteGroup } from "../../delete.ts";
import { putGroup } from "../../groups.ts";
import { setPaused } from "../../pause.ts";
import { fetchMessages, WAIT_MS_MAX } from "../../poll.ts";
import { ACK, GROUP, payloadsOf } from "../calls.ts";
import { createFixture } from "../fixture.ts";
import { withRejectedCommands } from "../injected-bugs.ts";
import { openQueue } from "./queue.ts";

const redis = useDirectRedis();

describe("a paused group", () => {
  it.for([false, true])(
    "fetches nothing and uses up no delivery (ordered: %s)",
    async (ordered) => {
      const { send, delay, take, failFirst, pause, resume, stats, passHours } = await openQueue(
        redis,
        { ordered },
      );
      await send("failed");
      await failFirst();
      await delay("delayed");
      expect(await pause()).toMatchObject({ isPaused: true });
      const { pausedAt } = (await stats()) ?? {};
      passHours(2);
      expect(await take()).toEqual([]);
      await send("later");
      await pause();
      expect(await take()).toEqual([]);
      expect(await stats()).toMatchObject({ pausedAt: Number(pausedAt), lag: 2, pending: 1 });
      expect(await resume()).toMatchObject({ isPaused: false });
      expect(await stats()).not.toHaveProperty("pausedAt");
      expect(await take()).toEqual(ordered ? ["failed 2"] : ["failed 2", "delayed 1", "later 1"]);
    },
  );

  it("settles what it has fetched, and holds up other groups only at maxLength", async () => {
    const { calls, topic, send, pause } = await openQueue(redis, {}, { maxLength: 2 });
    await send("a");
    const running = await calls.take(topic);
    await pause();
    expect(await calls.settle(topic, running, ACK)).toEqual(["ok"]);
    await calls.newGroup(topic, { name: "other", from: "latest" });
    await send("b", "c");
    const received = await calls.take(topic, { group: "other" });
    expect(await calls.settle(topic, received, ACK, "other")).toEqual(["ok", "ok"]);
    expect(await send("d")).toMatchObject({ kind: "backlog_full", groups: [GROUP] });
  });

  it("rejects no poll of a consumer at its limit, and tells monitoring of the pause", async () => {
    const { fixture, of, pause } = await openQueue(redis);
    await pause();
    await redis.command(["HSET", fixture.keys(of.topic).group(GROUP).group, "c ann", 1_000]);
    const context = { ...fixture.request(), note: vi.fn() };
    const options = { ...of, consumer: "ann", max: 1, waitMs: 0 };
    expect(await fetchMessages(context, options, context.attempts)).toMatchObject({ messages: [] });
    expect(context.note.mock.calls).toMatchObject([
      [of.topic, { isPaused: true, isFromPoll: true }],
    ]);
  });

  it("stays paused with new settings, but not when it is recreated", async () => {
    const { fixture, calls, topic, send, pause, take } = await openQueue(redis);
    await send("a");
    await pause();
    const settings = { from: "earliest", visibilityMs: 5_000, maxDeliveries: 9, ordered: true };
    expect(await putGroup(fixture.request(), topic, GROUP, settings, 2)).toMatchObject({
      kind: "changed",
    });
    expect(await take()).toEqual([]);
    await deleteGroup(fixture.request(), topic, GROUP);
    expect(await pause()).toEqual({ kind: "no_such_group" });
    await calls.newGroup(topic);
    expect(await take()).toEqual(["a 1"]);
  });

  it("needs no maintenance for its retries, delays and expired messages", async () => {
    const queue = await openQueue(redis, { visibilityMs: 30_000 }, { retentionMs: 1 });
    const { fixture, topic } = queue;
    await queue.send("failed");
    await queue.failFirst(86_400_000);
    await queue.delay("delayed", 5);
    await queue.pause();
    await redis.command(["HSET", fixture.keys(topic).group(GROUP).group, "s ann", 1]);
    queue.passHours(1);
    expect(await maintainTopic(fixture.request(), { ...fixture.space, topic })).toMatchObject({
      nextInMs: null,
      warnedAtMs: undefined,
    });
  });
});

describe("resuming", () => {
  it.for(["during", "before"])("%s an idle consumer's poll ends its wait", async (when) => {
    const { link, calls, topic, send, failFirst, pause, resume, passHours } =
      await openQueue(redis);
    await send("a");
    await failFirst();
    await pause();
    passHours(2);
    const wait = () => calls.poll(topic, { consumer: "bob", waitMs: WAIT_MS_MAX });
    await link.run(async () => {
      await wait();
      expect(await wait()).toMatchObject({ idlePeriod: "ongoing" });
      if (when === "before") await resume();
      const waiting = calls.take(topic, { consumer: "bob", waitMs: WAIT_MS_MAX });
      if (when === "during") await link.sleep(1).then(() => resume());
      expect(payloadsOf(await waiting)).toEqual(["a"]);
    });
  });

  it("works on a full store", async () => {
    const { fixture, of, send, pause, take } = await openQueue(redis);
    await send("a");
    await pause();
    const full = createFixture(withRejectedCommands(redis, "name == 'HSET' or name == 'SET'"), {
      instance: fixture.instance,
    });
    await setPaused(full.request(), of, "resume");
    expect(await take()).toEqual(["a 1"]);
  });

  it("is not undone by the replay of a pause, even one that changed nothing", async () => {
    const { pause, resume } = await openQueue(redis);
    for (const key of ["first", "second"]) await pause(key);
    expect(await resume("first")).toEqual({ kind: "idempotency_mismatch" });
    await resume();
    for (const key of ["first", "second"])
      expect(await pause(key)).toMatchObject({ isPaused: false });
  });

  it.for(Object.entries(FAULTS))("lasts if the first attempt to pause %s", async ([, fault]) => {
    const { link, pause, resume, stats } = await openQueue(redis);
    expect(await withFault(link, fault, pause)).toMatchObject({ isPaused: true });
    await resume();
    await link.deliverLate();
    expect(await stats()).not.toHaveProperty("pausedAt");
  });
});
