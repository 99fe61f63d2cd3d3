import { describe, expect, it } from "vitest";
import { useDirectRedis } from "../../../../local/testing/stores/use-test-stores.ts";
import { FAULTS, withFault } from "../../../../local/testing/write-contract.ts";
import { deleteTopic } from "../../delete.ts";
import { cancel } from "../../produce.ts";
import { removeConsumer } from "../../reassignments.ts";
import { deliverNow, retryNow } from "../../skip-wait.ts";
import { putTopic } from "../../topics.ts";
import { ACK, createCalls, nack, payloadsOf } from "../calls.ts";
import { createFixture } from "../fixture.ts";
import { withRejectedCommands, withScripts } from "../injected-bugs.ts";
import { HOUR_MS, openQueue } from "./queue.ts";

const redis = useDirectRedis();

async function open(group?: Parameters<typeof openQueue>[1]) {
  const queue = await openQueue(redis, group);
  const { fixture, topic, of } = queue;
  const outcome = (result: { kind: string; isApplied?: boolean }) =>
    result.isApplied ?? result.kind;
  return {
    ...queue,
    retry: (seen: Parameters<typeof retryNow>[2]) =>
      retryNow(fixture.request(), of, seen).then(outcome),
    deliver: (seen: Parameters<typeof deliverNow>[2], from = fixture) =>
      deliverNow(from.request(), topic, seen).then(outcome),
  };
}

describe("retrying now", () => {
  it("causes one attempt for 20 calls, and leaves a running message alone", async () => {
    const { calls, topic, send, failFirst, inFlight, retry, take } = await open();
    await send("failing", "running");
    const running = await failFirst();
    const seen = await inFlight();
    const results = await Promise.all(Array.from({ length: 20 }, () => retry(seen)));
    expect(results.filter(Boolean)).toEqual([true]);
    expect(await retry(await inFlight(1))).toBe(false);
    expect(await take()).toEqual(["failing 2"]);
    expect(await calls.settle(topic, running, ACK)).toEqual(["ok"]);
  });

  it("ends neither a later backoff nor another message's", async () => {
    const { calls, topic, send, failFirst, inFlight, retry, take } = await open();
    await send("a", "b");
    await calls.settle(topic, await failFirst(), nack(HOUR_MS));
    const { id, deliveries } = await inFlight();
    expect(await retry({ id, deliveries })).toBe(true);
    expect(await failFirst()).toEqual([]);
    expect([await retry({ id, deliveries }), await take()]).toEqual([false, []]);
  });

  it("continues an ordered partition, without another refund for its followers", async () => {
    const { send, failFirst, inFlight, retry, take } = await open({ ordered: true });
    await send("a", "b", "c");
    await failFirst();
    expect(await retry(await inFlight(1))).toBe(false);
    expect(await retry(await inFlight())).toBe(true);
    expect(await take()).toEqual(["a 2", "b 1", "c 1"]);
  });

  it("applies once for an ordered follower, although a refund repeats its deliveries", async () => {
    const { calls, topic, send, failFirst, inFlight, retry, take } = await open({ ordered: true });
    await send("head", "follower");
    await calls.settle(topic, await calls.take(topic), nack(HOUR_MS));
    const seen = await inFlight(1);
    expect(await retry(seen)).toBe(true);
    await failFirst(2 * HOUR_MS);
    expect(await inFlight(1)).toMatchObject({ deliveries: seen.deliveries, state: "retrying" });
    expect([await retry(seen), await retry({ ...seen, nextAttemptAt: undefined })]).toEqual([
      false,
      false,
    ]);
    expect(await take()).toEqual([]);
  });

  it("does not dead-letter a message that has no deliveries left", async () => {
    const { send, failFirst, inFlight, retry, take, stats } = await open({ maxDeliveries: 1 });
    await send("a");
    await failFirst();
    expect([await retry(await inFlight()), await take()]).toEqual([false, []]);
    expect(await stats()).toMatchObject({ dead: 0, pending: 1 });
  });

  it("does not revive a removed consumer", async () => {
    const { fixture, of, send, failFirst, inFlight, retry } = await open();
    await send("a");
    await failFirst();
    await removeConsumer(fixture.request(), of, "ann", "remove");
    expect(await retry(await inFlight())).toBe(true);
    const { group } = fixture.keys(of.topic).group(of.group);
    expect(await redis.command(["HKEYS", group])).not.toContainEqual(expect.stringMatching(/^s /));
  });
});

describe("delivering now", () => {
  it("reaches every group, ahead of the key's earlier delayed messages", async () => {
    const { calls, topic, delay, deliver, take, passHours } = await open();
    await calls.newGroup(topic, { name: "other" });
    await delay("sooner");
    const later = await delay("later", 2);
    expect([await take(), await deliver(later), await deliver(later)]).toEqual([[], true, false]);
    expect(await calls.take(topic)).toMatchObject([{ key: "k", payload: '"later"' }]);
    passHours(3);
    expect(payloadsOf(await calls.take(topic, { group: "other" }))).toEqual(["later", "sooner"]);
  });

  it("and canceling have exactly one winner, in either order", async () => {
    const { fixture, topic, delay, deliver, take } = await open();
    const [a, b] = [await delay("a"), await delay("b")];
    expect(await deliver(a)).toBe(true);
    expect(await cancel(fixture.request(), topic, "a")).toMatchObject({ cancelled: 0, tooLate: 1 });
    expect(await cancel(fixture.request(), topic, "b")).toMatchObject({ cancelled: 1 });
    expect([await deliver(b), await take()]).toEqual([false, ["a 1"]]);
  });

  it("ignores the message that has the same id in a recreated topic", async () => {
    const { fixture, topic, delay, deliver } = await open();
    const old = await delay("old");
    await deleteTopic(fixture.request(), topic);
    await putTopic(fixture.request(), topic, { partitions: 1, maxLength: null, retentionMs: null });
    expect([(await delay("new", 2)).id, await deliver(old)]).toEqual([old.id, false]);
  });

  it("loses nothing in a full partition, and leaves its parked messages in order", async () => {
    const { fixture, port, topic, delay, deliver, take, passHours } = await open();
    const [a, b] = [await delay("a"), await delay("b")];
    const ofOneKey = withScripts(port, (source) =>
      source.replace("DB capacity quota", "max single record size"),
    );
    const full = createFixture(withRejectedCommands(ofOneKey, "name == 'XADD'"), {
      instance: fixture.instance,
    });
    expect(await deliver(b, full)).toBe("partition_full");
    passHours(2);
    await createCalls(full).take(topic);
    expect([await deliver(b), await deliver(a)]).toEqual([false, false]);
    passHours(1);
    expect(await take()).toEqual(["a 1", "b 1"]);
  });
});

it.for(["retry", "deliver"] as const)("%s wakes a waiting poll", async (action) => {
  const { link, calls, topic, send, failFirst, inFlight, delay, ...queue } = await open();
  await send("retry");
  await failFirst();
  const [failed, delayed] = [await inFlight(), await delay("deliver")];
  await link.run(async () => {
    const startedAtMs = link.clock();
    const waiting = calls.take(topic, { waitMs: 20_000 });
    await link.sleep(1);
    await (action === "retry" ? queue.retry(failed) : queue.deliver(delayed));
    expect([payloadsOf(await waiting), link.clock() - startedAtMs]).toEqual([[action], 1]);
  });
});

it.for(Object.entries(FAULTS))("both apply once when the first attempt %s", async ([, fault]) => {
  const { link, send, failFirst, inFlight, delay, retry, deliver, take } = await open();
  await send("a");
  await failFirst();
  const [failed, delayed] = [await inFlight(), await delay("b")];
  expect(await withFault(link, fault, () => retry(failed))).toBe(true);
  await link.deliverLate();
  expect(await withFault(link, fault, () => deliver(delayed))).toBe(true);
  await link.deliverLate();
  expect(await take()).toEqual(["a 2", "b 1"]);
});
