import { beforeEach, describe, inject, it } from "vitest";
import { withStoreClock } from "../../../../local/testing/stores/store-clock.ts";
import { deleteTopic } from "../../delete.ts";
import { produce } from "../../produce.ts";
import { putTopic, readTopic } from "../../topics.ts";
import { type Calls, createCalls, GROUP, payloadsOf } from "../calls.ts";
import { createFixture, type Fixture } from "../fixture.ts";

const MINUTE_MS = 60_000;

let fixture: Fixture;
let calls: Calls;
let storeAheadMs = 0;

beforeEach(() => {
  storeAheadMs = 0;
  const wrap = (port: Parameters<typeof withStoreClock>[0]) =>
    withStoreClock(port, () => storeAheadMs);
  fixture = createFixture(inject("redis"), { wrap });
  calls = createCalls(fixture);
});

const store = (...command: [string, ...(string | number)[]]) => fixture.inspect().command(command);

/** One message for each of many keys, so that every partition has some. */
function delay(topic: string, delayMs = 20_000) {
  const messages = Array.from({ length: 50 }, (_, n) => ({
    key: `k${n}`,
    payload: `${n}`,
    delayMs,
  }));
  return produce(fixture.request(), topic, messages, null);
}

/** Deletes the topic as version 35b6d7b0 does, which does not support delayed messages. */
async function deleteAsBefore(topic: string): Promise<void> {
  const keys = [fixture.keys(topic).delayed, fixture.keys(topic).delayedMessages];
  for (const key of keys) await store("RENAME", key, `${key}-kept`);
  await deleteTopic(fixture.request(), topic);
  for (const key of keys) await store("RENAME", `${key}-kept`, key);
}

describe("alongside a version without delayed messages", () => {
  it("delayed messages reach a group that it has created", async ({ expect }) => {
    const topic = await calls.newTopic();
    await delay(topic);
    await calls.newGroup(topic);
    // That version writes no such field.
    await store("HDEL", fixture.keys(topic).group(GROUP).group, "delayed");
    await delay(topic, 30_000);
    storeAheadMs += MINUTE_MS;
    expect((await calls.take(topic)).length).toBe(100);
  });

  it("delayed messages of a topic that it has deleted are gone when the topic is recreated", async ({
    expect,
  }) => {
    const topic = await calls.newTopic({ partitions: 4 });
    await delay(topic);
    await deleteAsBefore(topic);
    await putTopic(fixture.request(), topic, { partitions: 1, maxLength: null, retentionMs: null });
    expect(await readTopic(fixture.request(), topic)).toMatchObject({ delayed: 0 });
  });

  it("delayed messages of a deleted topic do not remain forever if it has also recreated the topic", async ({
    expect,
  }) => {
    const [topic, next] = [await calls.newTopic({ partitions: 4 }), await calls.newTopic()];
    await delay(topic);
    await calls.newGroup(next);
    await store("HDEL", fixture.keys(next).group(GROUP).group, "delayed");
    const [from, to] = [fixture.keys(topic), fixture.keys(next)];
    await store("RENAME", from.delayed, to.delayed);
    await store("RENAME", from.delayedMessages, to.delayedMessages);
    storeAheadMs += MINUTE_MS;
    await calls.take(next);
    expect(await readTopic(fixture.request(), next)).toMatchObject({ delayed: 0 });
  });
});

describe("alongside version a39bb405", () => {
  it("messages for a partition that was full are received, even if that version appended the first", async ({
    expect,
  }) => {
    const topic = await calls.newTopic();
    await calls.newGroup(topic);
    await delay(topic);
    const { delayed } = fixture.keys(topic);
    const ids = (await store("ZRANGE", delayed, 0, -1)) as string[];
    const dueMs = Number(await store("ZSCORE", delayed, ids[0] ?? ""));
    // Where the current version keeps the messages behind the first, and what the old version then records about the
    // next.
    for (const id of ids) await store("ZADD", delayed, 1e13 + dueMs, id);
    await store("HSET", fixture.keys(topic).group(GROUP).group, "delayed", 1e13 + dueMs);
    storeAheadMs += MINUTE_MS;
    const received = payloadsOf(await calls.take(topic));
    expect(received).toEqual(ids.map((_, n) => `${n}`));
  });
});
