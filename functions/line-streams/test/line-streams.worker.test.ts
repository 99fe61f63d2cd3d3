import { exports } from "cloudflare:workers";
import { describe, inject, it } from "vitest";
import { createHttpCalls } from "./http-calls.ts";

const { call, newName, poll, topicWithGroup } = createHttpCalls(exports.default, inject("apiKey"));

describe("a topic over HTTP", () => {
  it("can change its limits, but not its number of partitions", async ({ expect }) => {
    const topic = newName();
    const created = await call("PUT", topic, { body: { partitions: 3 } });
    expect(created).toMatchObject({
      status: 201,
      body: {
        topic,
        partitions: 3,
        maxLength: null,
        retentionMs: 86_400_000,
        isRetentionDefault: true,
      },
    });
    expect(await call("PUT", topic, { body: { partitions: 3 } })).toMatchObject({ status: 200 });
    const limits = { maxLength: 10, retentionMs: 60_000 };
    const changed = await call("PUT", topic, { body: { partitions: 3, ...limits } });
    expect(changed).toMatchObject({ status: 200, body: limits });
    expect(await call("GET", topic)).toMatchObject({ status: 200, body: limits });
    expect(await call("PUT", topic, { body: { partitions: 4 } })).toMatchObject({
      status: 409,
      body: {
        code: "topic_differs",
        outcome: "not_applied",
        errors: [{ at: "body.partitions", message: "is 3 on the topic" }],
      },
    });
  });

  it("is created with four partitions by its first message", async ({ expect }) => {
    const topic = newName();
    const made = await call("POST", `${topic}/messages`, { body: { payload: 1 } });
    expect(made).toMatchObject({ status: 201, body: { partition: expect.any(Number) } });
    expect(await call("GET", topic)).toMatchObject({ status: 200, body: { partitions: 4 } });
  });
});

describe("a group in use", () => {
  it("is not replaced with a lower revision", async ({ expect }) => {
    const group = `${await topicWithGroup()}/groups/g`;
    const put = (revision: number, maxDeliveries: number) =>
      call("PUT", `${group}?revision=${revision}`, {
        body: { from: "earliest", visibilityMs: 1_000, maxDeliveries },
      });
    const stored = { status: 200, body: { maxDeliveries: 5, definitionRevision: 2 } };
    expect(await put(2, 5)).toMatchObject(stored);
    expect(await put(1, 9)).toMatchObject(stored);
    expect(await call("GET", group)).toMatchObject(stored);
  });

  it("can change its settings, and keeps its position and pending messages", async ({ expect }) => {
    const topic = await topicWithGroup({ visibilityMs: 60_000 });
    const messages = ["a", "b"].map((payload) => ({ key: "k", payload }));
    await call("POST", `${topic}/messages`, { body: { messages } });
    const [held] = (await poll(topic, { max: 1 })).body.messages;
    const settings = { visibilityMs: 2_000, maxDeliveries: 9, ordered: true };
    const put = (from: string) => call("PUT", `${topic}/groups/g`, { body: { from, ...settings } });
    const { body: before } = await call("GET", `${topic}/groups/g`);
    expect(await put("earliest")).toMatchObject({ status: 200, body: { ...before, ...settings } });
    expect(await call("GET", `${topic}/groups/g`)).toMatchObject({ body: settings });
    expect(await put("latest")).toMatchObject({
      status: 409,
      body: {
        code: "group_differs",
        outcome: "not_applied",
        errors: [{ at: "body.from", message: 'is "earliest" on the group' }],
      },
    });
    expect((await poll(topic)).body.messages).toEqual([]);
    const receipts = [held.receipt];
    expect(await call("POST", `${topic}/groups/g/ack`, { body: { receipts } })).toMatchObject({
      status: 200,
    });
    expect((await poll(topic)).body.messages).toMatchObject([{ payload: "b", deliveries: 1 }]);
  });
});

describe("a group that starts at a time", () => {
  it("receives what was produced since, and never the whole history", async ({ expect }) => {
    const topic = newName();
    await call("POST", `${topic}/messages`, { body: { payload: "before" } });
    await new Promise((resolve) => setTimeout(resolve, 5));
    const nowMs = Date.now();
    await call("POST", `${topic}/messages`, { body: { payload: "since" } });
    const tomorrow = new Date(nowMs + 86_400_000).toISOString();
    const starts: readonly [from: string | number, received: readonly string[]][] = [
      [nowMs, ["since"]],
      [`${nowMs}`, ["since"]],
      [new Date(nowMs).toISOString(), ["since"]],
      [tomorrow, []],
      [tomorrow.slice(0, 10), []],
      ["2026-01-01", ["before", "since"]],
    ];
    for (const [which, [from, received]] of starts.entries()) {
      const group = `${topic}/groups/g${which}`;
      const body = { from, visibilityMs: 60_000, maxDeliveries: 3 };
      expect(await call("PUT", group, { body })).toMatchObject({
        status: 201,
        body: { from: String(from) },
      });
      expect((await call("PUT", group, { body })).status).toBe(200);
      const pollRequest = { consumer: "ann", max: 100, waitMs: 0 };
      const polled = await call("POST", `${group}/poll`, { body: pollRequest });
      const payloads = polled.body.messages.map(({ payload }: { payload: string }) => payload);
      expect([from, payloads.sort()]).toEqual([from, received]);
    }
    const body = { from: "24.12.2026", visibilityMs: 60_000, maxDeliveries: 3 };
    expect(await call("PUT", `${topic}/groups/g`, { body })).toMatchObject({
      status: 400,
      body: { errors: [{ at: "body.from", message: expect.stringContaining("2026-12-24") }] },
    });
  });
});

describe("messages over HTTP", () => {
  it("take one round trip each to produce, poll and acknowledge", async ({ expect }) => {
    const topic = await topicWithGroup();
    await poll(topic);
    const produced = await call("POST", `${topic}/messages`, {
      body: { key: "k", payload: { a: 1 } },
    });
    expect(produced.status).toBe(201);
    expect(produced.headers.get("Kv-Cost")).toBe("trips=1, requests=1");
    const polled = await poll(topic);
    expect(polled.headers.get("Kv-Cost")).toBe("trips=1, requests=1");
    const { id, partition } = produced.body;
    const [message] = polled.body.messages;
    expect(polled.body).toEqual({
      messages: [
        {
          id,
          partition,
          key: "k",
          payload: { a: 1 },
          deliveries: 1,
          receipt: expect.any(String),
          producedAt: expect.any(Number),
        },
      ],
    });
    await call("POST", `${topic}/groups/g/ack`, {
      body: { receipts: [`1.0.1-1.${"x".repeat(22)}`] },
    });
    const acked = await call("POST", `${topic}/groups/g/ack`, {
      body: { receipts: [message.receipt] },
    });
    expect(acked).toMatchObject({
      status: 200,
      body: { results: [{ receipt: message.receipt, status: "ok" }] },
    });
    expect(acked.headers.get("Kv-Cost")).toBe("trips=1, requests=1");
  });

  it("are returned exactly as they were sent", async ({ expect }) => {
    const topic = await topicWithGroup();
    const payload =
      '{"n": 12345678901234567890, "x":1e400,"b": [1.0, {"a":"\\u00e4\\ud800 }]"}],"b":2}';
    await call("POST", `${topic}/messages`, { body: `{ "payload" : ${payload} , "key":"k"}` });
    expect((await poll(topic)).text).toContain(`"payload":${payload},"deliveries":1`);
  });

  it("are rejected with the location and the reason", async ({ expect }) => {
    const topic = await topicWithGroup();
    const post = (body: unknown) => call("POST", `${topic}/messages`, { body });
    expect(await post({})).toMatchObject({
      status: 400,
      body: { code: "bad_body", errors: [{ at: "body.payload", message: "is missing" }] },
    });
    expect(await post({ payload: 1, messages: [{ payload: 1 }] })).toMatchObject({ status: 400 });
    const one = { payload: 1 };
    expect(await post({ messages: Array(100).fill(one) })).toMatchObject({ status: 201 });
    expect(await post({ messages: Array(101).fill(one) })).toMatchObject({ status: 400 });
    expect(await post({ payload: "x".repeat(65_534) })).toMatchObject({ status: 201 });
    expect(await post({ payload: "x".repeat(65_535) })).toMatchObject({
      status: 413,
      body: { code: "too_large", outcome: "not_applied" },
    });
    const bad = await call("POST", `${topic}/groups/g/ack`, { body: { receipts: ["nonsense"] } });
    expect(bad).toMatchObject({ status: 400, body: { code: "bad_receipt" } });
    expect(
      await call("POST", `${topic}/groups/none/poll`, {
        body: { consumer: "ann", max: 1, waitMs: 0 },
      }),
    ).toMatchObject({ status: 404, body: { code: "no_such_group", outcome: "not_applied" } });
  });

  it("are appended once for one idempotency key", async ({ expect }) => {
    const topic = await topicWithGroup();
    const post = (payload: unknown) =>
      call("POST", `${topic}/messages`, { body: { payload }, headers: { "Idempotency-Key": "k" } });
    const first = await post(1);
    const again = await post(1);
    expect(again).toMatchObject({ status: 201, body: first.body });
    expect(again.headers.get("Idempotency-Replayed")).toBe("true");
    expect(await post(2)).toMatchObject({ status: 422, body: { code: "idempotency_mismatch" } });
    expect((await poll(topic)).body.messages.length).toBe(1);
  });
});

describe("a poll that waits", () => {
  it("receives a message within 100 ms, unless the machine is busy", async ({ expect }) => {
    const topic = await topicWithGroup({ visibilityMs: 60_000 });
    let tookMs = Number.POSITIVE_INFINITY;
    for (let round = 0; round < 100 && tookMs >= 100; round += 1) {
      const waiting = poll(topic, { waitMs: 20_000 });
      await new Promise((resolve) => setTimeout(resolve, 300));
      const sentAtMs = performance.now();
      await call("POST", `${topic}/messages`, { body: { payload: round } });
      expect(await waiting).toMatchObject({
        status: 200,
        body: { messages: [{ payload: round }] },
      });
      tookMs = performance.now() - sentAtMs;
      // No wake-up is lost: the last fetch of the wait would come later.
      expect(tookMs).toBeLessThan(10_000);
    }
    expect(tookMs).toBeLessThan(100);
  });

  // A busy machine may retry a fetch. `cost.redis.test.ts` counts fetches exactly, on its own clock.
  it("ends empty after its wait", async ({ expect }) => {
    const topic = await topicWithGroup();
    const startedAtMs = performance.now();
    const polled = await poll(topic, { waitMs: 4_000 });
    expect(polled).toMatchObject({ status: 200, body: { messages: [] } });
    expect(performance.now() - startedAtMs).toBeGreaterThan(3_950);
  });
});
