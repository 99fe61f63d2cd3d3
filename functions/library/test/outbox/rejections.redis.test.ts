/** The batches with messages that are rejected before anything is written. */
import { describe, expect, inject, it } from "vitest";
import { useStarted } from "../../../../local/testing/stores/use-test-stores.ts";
import type { BatchMessage } from "../../../../shared/client/index.ts";
import { type App, messagesTo, numbers, startApp, uniqueName } from "./fixture.ts";

const ROW = [{ put: { key: "row", value: 1 } }];
const DAY_MS = 86_400_000;
const redis = inject("redis");

const app = useStarted(
  () => startApp({ redis }),
  (started) => started.stop(),
);

describe("a batch with messages", () => {
  const valid = { topic: "orders", payload: 1 };

  it.for<[string, unknown]>([
    ["a payload above 64 KiB", [valid, { ...valid, payload: "é".repeat(32_768) }]],
    ["no topic", [{ payload: 1 }]],
    ["an empty topic", [{ ...valid, topic: "" }]],
    ["an empty key", [{ ...valid, key: "" }]],
    ["two due times", [{ ...valid, delayMs: 1, deliverAt: new Date() }]],
    ["a due time in two years", [{ ...valid, deliverAt: Date.now() + 730 * DAY_MS }]],
    ["a due time in seconds", [{ ...valid, deliverAt: 1_800_000_000 }]],
    ["101 messages", numbers(101).map(() => valid)],
    ["a message instead of a list", valid],
  ])("is rejected for %s", async ([, send]) => {
    const { db } = app.openStore();
    await expect(db.batch(ROW, { send: send as BatchMessage[] })).rejects.toMatchObject({
      code: expect.stringMatching(/^bad_(?:body|name|query)$/),
    });
    expect(await db.get("row")).toBeNull();
  });

  it("is a mistake of the program if a message has an unknown field", async () => {
    const { db } = app.openStore();
    const send = [{ ...valid, delay: 5 }];
    await expect(db.batch(ROW, { send })).rejects.toMatchObject({ code: "usage_error" });
    expect(await db.get("row")).toBeNull();
  });

  it("is rejected if it writes nothing", async () => {
    await expect(app.openStore().db.batch([], { send: [valid] })).rejects.toMatchObject({
      code: "bad_body",
    });
  });

  it("needs a payload over HTTP, and keeps its numbers exact", async () => {
    const topic = uniqueName();
    const headers = { Authorization: "Bearer operator", "Content-Type": "application/json" };
    const post = (fields: string) =>
      fetch(`${app.origin}/_kv/bloom-sstable/stores/exact/batch`, {
        method: "POST",
        headers,
        body: `{"operations":${JSON.stringify(ROW)},"send":[{"topic":"${topic}"${fields}}]}`,
      });
    expect((await post("")).status).toBe(400);
    expect((await post(',"payload":[9007199254740993,1.0]')).status).toBe(200);
    await app.settle();
    const listed = await fetch(`${app.origin}/_kv/line-streams/topics/${topic}/messages`, {
      headers,
    });
    expect(await listed.text()).toContain("[9007199254740993,1.0]");
  });

  it("does not share its idempotency key with one that sends something else", async () => {
    const { db } = app.openStore();
    const batch = (payloads: number[]) =>
      db.batch(ROW, { idempotencyKey: "once", send: messagesTo("orders", payloads) });
    await batch([1]);
    for (const payloads of [[2], []])
      await expect(batch(payloads)).rejects.toMatchObject({ code: "idempotency_mismatch" });
  });
});

describe("a caller that may write the store", () => {
  it.for([
    ["a key without the topics' scope", () => app.client({ key: "store-only" })],
    ["a mounted route", () => app.client({ url: `${app.origin}/mounted` })],
  ] as const)("cannot send through %s", async ([, createClient]) => {
    const [db, topic] = [createClient().store(uniqueName()), uniqueName()];
    await expect(db.batch(ROW, { send: messagesTo(topic, [1]) })).rejects.toMatchObject({
      code: "missing_scope",
    });
    expect(await db.get("row")).toBeNull();
    await db.batch(ROW);
    await expect(app.client().topic(topic).stats()).rejects.toMatchObject({
      code: "no_such_topic",
    });
  });

  it("can send with both scopes", async () => {
    const topic = uniqueName();
    await app
      .client({ key: "store-and-topics" })
      .store(uniqueName())
      .batch(ROW, { send: messagesTo(topic, [1]) });
    await app.settle();
    expect(await app.openStore().payloads(topic)).toEqual([1]);
  });
});

describe("the Worker that owns the store", { tags: "exhaustive" }, () => {
  const notConfigured = (cause: string) => ({
    code: "not_configured",
    outcome: "not_applied",
    message: expect.stringMatching(
      `exports SstableStore needs Redis and consumers\\(\\).*${cause}`,
    ),
  });
  const send = (to: App) => to.openStore().db.batch(ROW, { send: messagesTo("handled", [1]) });

  it.for([
    ["Redis", { redis: null }, "UPSTASH_REDIS_REST_URL"],
    ["StreamMonitor", { redis, hasMonitor: false }, "STREAM_MONITOR is not bound"],
    ["the caller's INSTANCE", { redis, owner: { instance: "other" } }, "INSTANCE differs"],
  ] as const)(
    "needs %s, or the store is not even created",
    async ([, options, cause], { onTestFinished }) => {
      const lacking = await startApp(options);
      onTestFinished(lacking.stop);
      await expect(send(lacking)).rejects.toMatchObject(notConfigured(cause));
      expect((await lacking.client().stores()).stores).toEqual([]);
    },
  );

  it("needs consumers(), except for the retry of an applied batch", async ({ onTestFinished }) => {
    const { db } = app.openStore();
    const batch = () => db.batch(ROW, { idempotencyKey: "once", send: messagesTo("orders", [1]) });
    const written = await batch();
    await app.control("setSender", false);
    onTestFinished(async () => void (await app.control("setSender", true)));
    await expect(send(app)).rejects.toMatchObject(
      notConfigured("does not call consumers.*If another Worker has the handlers, import"),
    );
    expect(await batch()).toEqual(written);
  });

  it("sends for a Worker that has no Redis", async ({ onTestFinished }) => {
    const split = await startApp({ redis, owner: {} });
    onTestFinished(split.stop);
    const store = split.openStore();
    await store.db.batch(ROW, { send: messagesTo("orders", [1]) });
    await expect.poll(store.outbox).toEqual([]);
  });
});
