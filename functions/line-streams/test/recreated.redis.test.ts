import { setTimeout as sleep } from "node:timers/promises";
import { beforeEach, describe, inject, it } from "vitest";
import { withStoreClock } from "../../../local/testing/stores/store-clock.ts";
import { readLetters, redriveAll } from "../dead-letters.ts";
import { deleteGroup, deleteTopic } from "../delete.ts";
import { streamEvents } from "../http/subscribe.ts";
import { decodeCursor } from "../identifiers/cursor.ts";
import { encodeReceipt } from "../identifiers/receipt.ts";
import { readPending } from "../pending.ts";
import {
  ACK,
  type Calls,
  createCalls,
  formatDeliveries,
  GROUP,
  PAST_VISIBILITY_MS,
  payloadsOf,
} from "./calls.ts";
import { createFixture, type Fixture } from "./fixture.ts";

let fixture: Fixture;
let calls: Calls;
/** Offset of both the Worker's and the store's clock, so that time can pass without waiting. */
let aheadMs = 0;

beforeEach(() => {
  aheadMs = 0;
  fixture = createFixture(inject("redis"), {
    clock: () => Date.now() + aheadMs,
    wrap: (port) => withStoreClock(port, () => aheadMs),
  });
  calls = createCalls(fixture);
});

const OF = { group: GROUP };

describe("an idempotency key that was used for a deleted topic", () => {
  it("is new for a topic created later with the same name", async ({ expect }) => {
    const topic = await calls.newTopic();
    const first = await calls.produce(topic, ["a"], { key: "k" });
    const other = createCalls(fixture.newIsolate());
    expect(await other.produce(topic, ["a"], { key: "k" })).toMatchObject({ isReplay: true });
    await deleteTopic(fixture.request(), topic);
    for (const isReplay of [false, true]) {
      const again = await other.produce(topic, ["a"], { key: "k" });
      expect(again).toMatchObject({ kind: "appended", isReplay });
      expect(again).not.toMatchObject({
        positions: first.kind === "appended" ? first.positions : [],
      });
    }
    await calls.newGroup(topic);
    expect(payloadsOf(await calls.take(topic))).toEqual(["a"]);
    await deleteTopic(fixture.request(), topic);
    expect(await calls.produce(topic, ["b"], { key: "k" })).toMatchObject({ isReplay: false });
  });

  it("is evaluated by the age of its result if the first version stored it", async ({ expect }) => {
    const topic = await calls.newTopic();
    const redis = fixture.inspect();
    const key = fixture.keys(topic).operation("caller-messages-k");
    const first = await calls.produce(topic, ["a"], { key: "k" });
    const answer = String(await redis.command(["GET", key]));
    // `<fingerprint> <nonce> <partition> <stream id>`
    const old = answer.split(" ").slice(0, 4).join(" ");
    expect(answer.length).toBeGreaterThan(old.length);
    await redis.command(["SET", key, old]);
    const replayed = await calls.produce(topic, ["a"], { key: "k" });
    expect(replayed).toEqual({ ...first, isReplay: true, isAwaited: true });
    await deleteTopic(fixture.request(), topic);
    await sleep(2);
    expect(await calls.produce(topic, ["a"], { key: "k" })).toMatchObject({ isReplay: false });
  });
});

describe("a group that is recreated under the name of a deleted one", () => {
  async function withLetters(payloads: readonly string[]): Promise<string> {
    const topic = await calls.newTopic();
    await calls.newGroup(topic, { maxDeliveries: 1 });
    await calls.produce(topic, payloads);
    await calls.take(topic);
    aheadMs += PAST_VISIBILITY_MS;
    await calls.take(topic);
    return topic;
  }

  it("does not receive what was redriven for the old one", async ({ expect }) => {
    const topic = await withLetters(["a", "b"]);
    await redriveAll(fixture.request(), { ...OF, topic });
    await deleteGroup(fixture.request(), topic, GROUP);
    await calls.newGroup(topic);
    expect(formatDeliveries(await calls.take(topic))).toEqual(["a 1", "b 1"]);
  });

  it("accepts no receipt of the old one, even if it was acknowledged there", async ({ expect }) => {
    const topic = await calls.newTopic();
    await calls.newGroup(topic);
    await calls.produce(topic, ["a", "b"]);
    const held = await calls.take(topic);
    const [a, b] = held;
    if (!a || !b) throw new Error("two messages");
    for (const some of [[a], [a, b]]) {
      await calls.settle(topic, some, ACK);
      await deleteGroup(fixture.request(), topic, GROUP);
      await calls.newGroup(topic);
      expect(new Set(await calls.settle(topic, some, ACK))).toEqual(new Set(["gone"]));
    }
    expect(formatDeliveries(await calls.take(topic))).toEqual(["a 1", "b 1"]);
  });

  it("still has the results that the first version stored", async ({ expect }) => {
    const topic = await calls.newTopic();
    await calls.newGroup(topic);
    await calls.produce(topic, ["a"]);
    const held = await calls.take(topic);
    await calls.settle(topic, held, ACK);
    const redis = fixture.inspect();
    const { revision } = await groupOf(topic);
    const receipt = held.map(encodeReceipt).join();
    const nameFor = (group: string) =>
      fixture.keys(topic).operation(`settle-${group} ack 0 ${receipt}`);
    await redis.command(["RENAME", nameFor(revision), nameFor(GROUP)]);
    expect(await calls.settle(topic, held, ACK)).toEqual(["ok"]);
  });

  it("receives what the first version has redriven for it", async ({ expect }) => {
    const topic = await calls.newTopic();
    await calls.newGroup(topic);
    const redis = fixture.inspect();
    const entry = ["p", '"a"', "k", "", "g", GROUP];
    await redis.command(["XADD", fixture.keys(topic).stream(0), "*", ...entry]);
    expect(formatDeliveries(await calls.take(topic))).toEqual(["a 1"]);
  });

  it("rejects the cursors of the old one", async ({ expect }) => {
    const topic = await withLetters(["a", "b"]);
    const of = { ...OF, topic };
    await redriveAll(fixture.request(), of);
    await calls.produce(topic, ["c"]);
    await calls.take(topic);
    const pendingAfter = (cursor: string | null) => {
      const after = cursor === null ? null : decodeCursor(cursor);
      return readPending(fixture.request(), of, { consumer: null, limit: 1, after });
    };
    const page = await pendingAfter(null);
    const cursor = page.kind === "pending" ? (page.cursor ?? "") : "";
    expect(await pendingAfter(cursor)).toMatchObject({ kind: "pending", pending: [{}] });
    await deleteGroup(fixture.request(), topic, GROUP);
    await calls.newGroup(topic);
    expect(await pendingAfter(cursor)).toEqual({ kind: "bad_cursor" });
    const letters = { limit: 1, after: decodeCursor(cursor) };
    expect(await readLetters(fixture.request(), of, letters)).toEqual({ kind: "bad_cursor" });
  });

  it("delivers nothing to a subscription to the old one", async ({ expect }) => {
    const topic = await calls.newTopic();
    await calls.newGroup(topic);
    const { revision } = await groupOf(topic);
    const subscription = { ...OF, topic, consumer: "ann", revision };
    const events = streamEvents(
      subscription,
      (deadlineMs) => fixture.request({ deadlineMs }),
      new AbortController().signal,
    );
    expect((await events.next()).value).toBe("retry: 1000\n\n");
    const next = events.next();
    await sleep(300);
    await deleteGroup(fixture.request(), topic, GROUP);
    await calls.newGroup(topic);
    await calls.produce(topic, ["a"]);
    expect((await next).done).toBe(true);
    expect(formatDeliveries(await calls.take(topic, { consumer: "bob" }))).toEqual(["a 1"]);
  });

  async function groupOf(topic: string) {
    const { group } = fixture.keys(topic).group(GROUP);
    const config = await fixture.inspect().command(["HGET", group, "config"]);
    return { revision: String(config).split(" ")[1] ?? "" };
  }
});
