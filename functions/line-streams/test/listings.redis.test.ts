import { beforeEach, describe, inject, it } from "vitest";
import { withStoreClock } from "../../../local/testing/stores/store-clock.ts";
import type { RedisPort } from "../../../shared/redis/port.ts";
import type { Settlement } from "../acknowledge.ts";
import { redriveAll } from "../dead-letters.ts";
import { decodeCursor } from "../identifiers/cursor.ts";
import { listDelayed, listInFlight, listWaiting } from "../listings.ts";
import { produce } from "../produce.ts";
import { readStats } from "../stats.ts";
import {
  ACK,
  type Calls,
  createCalls,
  GROUP,
  PAST_VISIBILITY_MS,
  payloadsOf,
  readPages,
} from "./calls.ts";
import { createFixture, type Fixture } from "./fixture.ts";
import { withRejectedCommands } from "./injected-bugs.ts";

const HOUR_MS = 3_600_000;

let fixture: Fixture;
let calls: Calls;
let aheadMs: number;

const withClock = (port: RedisPort) => withStoreClock(port, () => aheadMs);

beforeEach(() => {
  aheadMs = 0;
  fixture = createFixture(inject("redis"), { wrap: withClock });
  calls = createCalls(fixture);
});

const numbers = (length: number) => Array.from({ length }, (_, n) => `${n}`);
const keyed = (length: number) => numbers(length).map((text) => [text, text] as const);
const failure = (error: string, permanent = false): Settlement => ({
  kind: "nack",
  delayMs: HOUR_MS,
  failure: { error, permanent },
});

const delayed = (topic: string, limit: number) =>
  readPages((after) => listDelayed(fixture.request(), topic, { limit, after }));
const waiting = (topic: string, limit: number, group = GROUP) =>
  readPages((after) => listWaiting(fixture.request(), { topic, group }, { limit, after }));
const inFlight = (topic: string, limit = 100) =>
  readPages((after) => listInFlight(fixture.request(), { topic, group: GROUP }, { limit, after }));

async function newQueue(partitions: number): Promise<string> {
  const topic = await calls.newTopic({ partitions });
  await calls.newGroup(topic, { maxDeliveries: 2 });
  return topic;
}

/** Sends the messages "0", "1" and so on. */
function delay(topic: string, hours: readonly number[]) {
  const messages = hours.map((count, n) => ({
    key: `${n}`,
    payload: `"${n}"`,
    delayMs: count * HOUR_MS,
  }));
  return produce(fixture.request(), topic, messages, null);
}

function cursorOf(page: { readonly kind: string; readonly cursor?: string | null }) {
  const cursor = decodeCursor(page.cursor ?? "");
  if (cursor === null) throw new Error("The page has no cursor.");
  return cursor;
}

describe("delayed messages", () => {
  it("are listed by due time, then in the order they were sent", async ({ expect }) => {
    const topic = await newQueue(4);
    expect(await delayed(topic, 4)).toEqual([[]]);
    await delay(topic, [3, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 1]);
    const pages = await delayed(topic, 4);
    expect(pages.map((page) => payloadsOf(page).join())).toEqual([
      "11,1,2,3",
      "4,5,6,7",
      "8,9,10,0",
    ]);
  });

  it("continue after a message that is gone", async ({ expect }) => {
    const topic = await newQueue(1);
    await delay(topic, [1, 1, 1, 1]);
    const after = cursorOf(await listDelayed(fixture.request(), topic, { limit: 2 }));
    await fixture.inspect().command(["ZREMRANGEBYRANK", fixture.keys(topic).delayed, 1, 1]);
    expect(await listDelayed(fixture.request(), topic, { limit: 2, after })).toMatchObject({
      messages: [{ key: "2" }, { key: "3" }],
      cursor: null,
    });
  });

  it("keep their place and due time when they are due, and when their partitions are full", async ({
    expect,
  }) => {
    const topic = await newQueue(3);
    await delay(topic, [1, 2, 3, 4, 5, 6, 7, 8, 20, 21]);
    const before = await delayed(topic, 1);
    expect(payloadsOf(before.flat())).toEqual(numbers(10));
    aheadMs = 10 * HOUR_MS;
    expect(await waiting(topic, 1)).toEqual([[]]);
    expect(await delayed(topic, 1)).toEqual(before);

    const full = createFixture(inject("redis"), {
      instance: fixture.instance,
      wrap: (port) => withRejectedCommands(withClock(port), "name == 'XADD'"),
    });
    expect(await createCalls(full).take(topic)).toEqual([]);
    const parked = await fixture
      .inspect()
      .command(["ZCOUNT", fixture.keys(topic).delayed, 1e13, "+inf"]);
    expect(parked).toBeGreaterThanOrEqual(5);
    expect(await delayed(topic, 1)).toEqual(before);
  });
});

describe("waiting messages", () => {
  it.for([1, 5, 100])(
    "are those that the next poll gets, in pages of %i",
    async (limit, { expect }) => {
      const topic = await newQueue(4);
      await calls.produce(topic, keyed(20));
      await calls.take(topic, { max: 5 });
      const pages = await waiting(topic, limit);
      expect(pages).toHaveLength(Math.ceil(15 / limit));
      const polled = (await calls.take(topic)).toSorted((a, b) => a.partition - b.partition);
      expect(payloadsOf(pages.flat())).toEqual(payloadsOf(polled));
    },
  );

  it("omit those that were delivered since the previous page", async ({ expect }) => {
    const topic = await newQueue(1);
    await calls.produce(topic, keyed(4));
    const name = { topic, group: GROUP };
    const after = cursorOf(await listWaiting(fixture.request(), name, { limit: 1 }));
    await calls.take(topic, { max: 3 });
    expect(await listWaiting(fixture.request(), name, { limit: 9, after })).toMatchObject({
      messages: [{ key: "3" }],
    });
  });

  it("include a redriven message only for its own group", async ({ expect }) => {
    const topic = await newQueue(1);
    await calls.produce(topic, ["redriven"]);
    await calls.newGroup(topic, { name: "other", from: "latest" });
    await calls.settle(topic, await calls.take(topic), failure("no", true));
    await redriveAll(fixture.request(), { topic, group: GROUP });
    await calls.produce(topic, ["new"]);
    expect((await waiting(topic, 1)).map(payloadsOf)).toEqual([["redriven"], ["new"]]);
    expect((await waiting(topic, 1, "other")).map(payloadsOf)).toEqual([["new"]]);
  });
});

describe("in-flight messages", () => {
  const failing = async (topic: string) =>
    (await readStats(fixture.request(), topic, { countsFailing: true }))?.groups.map(
      (group) => group.failing,
    );

  it("are listed oldest first, even if partitions have the same ids", async ({ expect }) => {
    const topic = await newQueue(3);
    const ids = ["9-0-2", "10-2-0", "10-2-1", "10-2-2", "10-10-1", "11-0-0"];
    for (const id of ids) {
      const stream = fixture.keys(topic).stream(Number(id.at(-1)));
      await fixture.inspect().command(["XADD", stream, id.slice(0, -2), "p", "1", "k", ""]);
    }
    await calls.take(topic);
    const pages = await inFlight(topic, 1);
    expect(pages.map((page) => page.map(({ id }) => id).join())).toEqual(ids);
  });

  it("show a failure, and count as failing, until they succeed", async ({ expect }) => {
    const topic = await newQueue(4);
    await calls.newGroup(topic, { name: "another" });
    await calls.produce(topic, ["a"]);
    await calls.take(topic, { group: "another" });
    const first = await calls.take(topic);
    expect(await inFlight(topic)).toMatchObject([[{ state: "running", lastError: undefined }]]);
    expect(await failing(topic)).toEqual([0, 0]);

    await calls.settle(topic, first, failure("Full"));
    const nextAttemptAt = expect.closeTo(Date.now() + HOUR_MS, -5);
    expect(await inFlight(topic)).toMatchObject([
      [{ state: "retrying", deliveries: 1, lastError: "Full", nextAttemptAt }],
    ]);
    expect(await failing(topic)).toEqual([0, 1]);

    aheadMs = 2 * HOUR_MS;
    const last = await calls.take(topic);
    expect(await inFlight(topic)).toMatchObject([
      [{ state: "running", deliveries: 2, lastError: "Full", nextAttemptAt: null }],
    ]);
    // By now, the other group's only delivery has timed out.
    expect(await failing(topic)).toEqual([1, 1]);
    expect(await calls.settle(topic, last, ACK)).toEqual(["ok"]);
    expect(await inFlight(topic)).toEqual([[]]);
    expect(await failing(topic)).toEqual([1, 0]);
  });

  it("count as failing after a crash, but not after being returned unseen", async ({ expect }) => {
    const topic = await newQueue(1);
    await calls.produce(topic, ["a"]);
    await calls.settle(topic, await calls.take(topic), { kind: "return" });
    expect(await failing(topic)).toEqual([0]);
    await calls.take(topic);
    aheadMs = PAST_VISIBILITY_MS;
    expect(await inFlight(topic)).toMatchObject([[{ state: "retrying", lastError: undefined }]]);
    expect(await failing(topic)).toEqual([1]);
    await calls.take(topic);
    expect(await failing(topic)).toEqual([1]);
  });

  it("are waiting, and never failing, while they are parked for their key", async ({ expect }) => {
    const topic = await newQueue(64);
    await calls.produce(
      topic,
      numbers(40).map((text) => ["same key", text]),
    );
    await calls.settle(topic, await calls.take(topic), { kind: "return", delayMs: HOUR_MS });
    const parked = { state: "waiting", deliveries: 0, nextAttemptAt: null };
    for (aheadMs of [0, 2 * HOUR_MS]) {
      expect(await inFlight(topic)).toMatchObject([Array(40).fill(parked)]);
      expect(await failing(topic)).toEqual([0]);
    }
  });

  it("count as failing behind more running messages than the stats examine", async ({ expect }) => {
    const topic = await newQueue(64);
    await calls.produce(
      topic,
      numbers(40).map((text) => ["same key", text]),
    );
    await calls.settle(topic, (await calls.take(topic)).slice(37), failure("Full"));
    expect(await failing(topic)).toEqual([3]);
  });
});
