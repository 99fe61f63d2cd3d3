import type { Miniflare } from "miniflare";
import { afterAll, beforeAll, describe, expect, inject, it, onTestFinished, vi } from "vitest";
import { type Client, createClient, RetryAfterError } from "../../../shared/client/index.ts";
import { GROUP } from "../../../shared/client/patterns/line-streams/list-messages.ts";
import { bundleSource, withLongFirstAttempt } from "../../testing/processes/bundle-source.ts";
import { moduleWorker, QUIET, startMiniflare } from "../../testing/processes/miniflare.ts";
import { drain } from "./drain.ts";

const DAY_MS = 86_400_000;
const FAST = { fastForward: true, timeoutMs: 60_000 };

/** Each test has its own tenant, which is its API key. The group `slow` cancels a send some time after it was asked to. */
const APP = `
  import { Hono } from "hono";
  import { patternsOf } from "../../../functions/library/patterns-of.ts";
  import { consumers, RetryAfterError } from "../../../functions/line-streams/consumers/index.ts";
  import { lineStreams } from "../../../functions/line-streams/index.ts";
  import { bloomSstable } from "../../../functions/bloom-sstable/index.ts";
  export { SstableStore } from "../../../durable-objects/index.ts";
  const writeAndSend = (env, tenant, send) =>
    patternsOf(bloomSstable)(env, { tenant }).store("shop").batch([{ put: { key: "row", value: 1 } }], { send });
  /** The message waits in the store behind those for ten other topics. */
  const countDown = (env, tenant, payload) => writeAndSend(env, tenant, [
    ...Array.from({ length: 10 }, (_, at) => ({ topic: "other-" + at, payload })),
    { topic: "countdown", key: "k", payload },
  ]);
  export const StreamMonitor = consumers({
    countdown: { next: ({ payload, tenant }, env) => payload > 0 && countDown(env, tenant, payload - 1) },
    rows: {
      warehouse: { handleAll([{ payload }]) { throw new RetryAfterError("Too many", payload); } },
      audit() {},
    },
    jobs: {
      fast: {
        retryMs: 3_600_000,
        maxDeliveries: 3,
        handle({ payload }) { if (payload === "failing") throw new Error("Down"); },
      },
      async slow({ payload, tenant }, env) {
        if (payload !== "canceling") return;
        await scheduler.wait(500);
        await patternsOf(lineStreams)(env, { tenant }).topic("jobs").cancel("unwanted");
      },
    },
  });
  const caller = (c) => ({ tenant: c.req.header("Authorization").slice(7), scopes: ["read", "write", "admin"] });
  export default new Hono()
    .route("/line-streams", lineStreams({ caller }))
    .route("/bloom-sstable", bloomSstable({ caller }))
    .post("/countdown/:tenant", async (c) => c.json(await countDown(c.env, c.req.param("tenant"), 3)))
    .post("/send/:tenant", async (c) => c.json(await writeAndSend(c.env, c.req.param("tenant"), await c.req.json())));`;

let worker: Miniflare;
let url: string;

beforeAll(async () => {
  const contents = await bundleSource(APP, { dir: import.meta.dirname });
  const redis = inject("redis");
  const app = {
    ...moduleWorker(withLongFirstAttempt(contents)),
    bindings: { UPSTASH_REDIS_REST_URL: redis.url, UPSTASH_REDIS_REST_TOKEN: redis.token },
    durableObjects: {
      STREAM_MONITOR: { className: "StreamMonitor", useSQLite: true },
      SSTABLE_STORE: { className: "SstableStore", useSQLite: true },
    },
  };
  worker = startMiniflare([app], QUIET);
  url = (await worker.ready).origin;
});
afterAll(() => worker?.dispose());

const newClient = (options = {}) =>
  createClient({ url, key: `t${crypto.randomUUID().slice(0, 8)}`, deadlineMs: 60_000, ...options });
const retained = async (kv: Client) =>
  (await kv.topic("jobs").retained()).messages.map(({ payload }) => payload);

describe("drain with stores that send", () => {
  it("waits for a topic that does not exist yet, and for its handler's batches", async () => {
    const key = `t${crypto.randomUUID().slice(0, 8)}`;
    const kv = newClient({ key });
    expect((await fetch(`${url}/countdown/${key}`, { method: "POST" })).status).toBe(200);
    expect(await drain(kv, "countdown", { timeoutMs: 60_000 })).toEqual([]);
    const { messages } = await kv.topic("countdown").retained();
    expect(messages.map(({ payload }) => payload)).toEqual([3, 2, 1, 0]);
    await expect(drain(kv, "typo")).rejects.toMatchObject({ code: "no_such_topic" });
  });

  it("is not affected by a test's own date", async () => {
    const kv = newClient({ key: `t${crypto.randomUUID().slice(0, 8)}` });
    await kv.topic("old").send(1);
    await kv.topic("old").group("idle", { from: "latest" }).waiting();
    const now = vi.spyOn(Date, "now").mockReturnValue(Date.UTC(2020, 0));
    onTestFinished(() => now.mockRestore());
    expect(await drain(kv, "old", { timeoutMs: 60_000 })).toEqual([]);
  });

  it("names the store that cannot send", async () => {
    const key = `t${crypto.randomUUID().slice(0, 8)}`;
    const kv = newClient({ key });
    const topic = kv.topic("full", { maxLength: 1, partitions: 1 });
    await topic.group("stuck", {}).waiting();
    await topic.send(1);
    await topic.group("idle", { from: "latest" }).waiting();
    const body = JSON.stringify([{ topic: "full", payload: 2 }]);
    expect((await fetch(`${url}/send/${key}`, { method: "POST", body })).status).toBe(200);
    await expect(drain(kv, "full", { group: "idle", timeoutMs: 300 })).rejects.toThrow(
      'The store "shop" has 1 unsent messages',
    );
  });

  it("notices a message that came and went in a topic at its maxLength", async () => {
    const key = `t${crypto.randomUUID().slice(0, 8)}`;
    const kv = newClient({ key });
    const topic = kv.topic("full", { maxLength: 1, partitions: 1 });
    await topic.send(1);
    for (const group of ["stuck", "idle"]) await topic.group(group, { from: "latest" }).waiting();
    const sendAndHandle = async () => {
      await topic.send(2);
      const path = { topic: "full", group: "idle" };
      const polled = await kv.request(`POST ${GROUP}/poll`, {
        path,
        body: { consumer: "c", max: 1, waitMs: 0 },
      });
      const body = JSON.stringify([{ topic: "full", payload: 3 }]);
      await fetch(`${url}/send/${key}`, { method: "POST", body });
      const receipts = polled.data?.messages.map(({ receipt }) => receipt) ?? [];
      await kv.request(`POST ${GROUP}/ack`, { path, body: { receipts } });
    };
    let handling: Promise<void> | undefined;
    const overtaken = newClient({
      key,
      async fetch(to: string, init: RequestInit) {
        const response = await fetch(to, init);
        if (to.includes("/bloom-sstable/stores")) handling ??= sendAndHandle();
        await handling;
        return response;
      },
    });
    await expect(drain(overtaken, "full", { group: "idle", timeoutMs: 300 })).rejects.toThrow(
      'The store "shop" has 1 unsent messages',
    );
  });
});

describe("drain with fastForward", () => {
  it.for([undefined, "fast"])(
    "lets any handler cancel a later message (group: %s)",
    async (group) => {
      const kv = newClient();
      for (const [payload, days] of [
        ["failing", 3],
        ["unwanted", 2],
        ["canceling", 1],
      ] as const)
        await kv
          .topic("jobs")
          .send(payload, { key: "k", delayMs: days * DAY_MS, idempotencyKey: payload });
      if (group) await kv.topic("jobs").group("without-consumer", {}).waiting();
      expect(await drain(kv, "jobs", { ...FAST, group })).toMatchObject([
        { group: "fast", payload: "failing", deliveries: 3 },
      ]);
      expect(await retained(kv)).toEqual(["canceling", "failing"]);
    },
  );

  it("skips only backoffs with skipDelayed", async () => {
    const kv = newClient();
    await kv.topic("jobs").sendAll([{ payload: "failing" }, { payload: "later", delayMs: DAY_MS }]);
    expect(await drain(kv, "jobs", { ...FAST, skipDelayed: true })).toHaveLength(1);
    expect(await retained(kv)).toEqual(["failing"]);
  });

  it.for(["10", "120"])("skips the waits of handleAll for a Retry-After of %s", async (delay) => {
    const kv = newClient();
    await kv.topic("rows").sendAll(Array(3).fill({ payload: delay }));
    expect(await drain(kv, "rows", FAST)).toHaveLength(3);
  });

  it("does not let the wait of another group hold up a delayed message", async () => {
    const kv = newClient();
    await kv.topic("rows").sendAll([{ payload: "120" }, { payload: "120", delayMs: DAY_MS }]);
    expect(await drain(kv, "rows", { ...FAST, group: "audit", timeoutMs: 20_000 })).toEqual([]);
  });

  it("handles escaped names, and a consume loop that asks for a day's delay", async () => {
    const kv = newClient();
    const [name, groupName] = ["Orders é/1", "Mails é/1"];
    const group = kv.topic(name).group(groupName, { maxDeliveries: 2 });
    const startedAtMs = Date.now();
    await kv.topic(name).sendAll([{ payload: 1 }, { payload: 2, delayMs: DAY_MS }]);
    const stop = new AbortController();
    const fail = () => Promise.reject(new RetryAfterError("Busy", DAY_MS));
    const consuming = group.consume(fail, { signal: stop.signal, onError() {} });
    try {
      await expect
        .poll(async () => (await group.inFlight()).messages[0]?.nextAttemptAt)
        .toBeGreaterThanOrEqual(startedAtMs + DAY_MS);
      expect(await drain(kv, name, { ...FAST, group: groupName })).toHaveLength(2);
    } finally {
      stop.abort();
      await consuming;
    }
  });

  it.for([
    ["slow", 'The group "slow" is paused'],
    ["typo", 'no consumer group "typo"'],
  ] as const)("delivers nothing for the group %s, and says why", async ([group, reason]) => {
    const kv = newClient();
    await kv.topic("jobs").group("slow").pause();
    await kv.topic("jobs").send("later", { delayMs: DAY_MS });
    await expect(drain(kv, "jobs", { ...FAST, group, timeoutMs: 300 })).rejects.toThrow(reason);
    expect(await retained(kv)).toEqual([]);
  });

  it("throws the error of a failed request", async () => {
    const kv = newClient({
      fetch: (to: string, init: RequestInit) =>
        fetch(to, to.includes("deliver-now") ? { ...init, body: "{}" } : init),
    });
    await kv.topic("jobs").send("later", { delayMs: DAY_MS });
    await expect(drain(kv, "jobs", FAST)).rejects.toMatchObject({ code: "bad_body" });
  });
});
