import { exports } from "cloudflare:workers";
import { describe, inject, it } from "vitest";
import { DELAYED_MS_MAX } from "../../../http/request/message.ts";
import { createHttpCalls } from "../http-calls.ts";

const { call, newName, poll, topicWithGroup } = createHttpCalls(exports.default, inject("apiKey"));

describe("a delayed message over HTTP", () => {
  it("returns its due time, and is counted while it waits", async ({ expect }) => {
    const topic = await topicWithGroup();
    const send = () =>
      call("POST", `${topic}/messages`, {
        body: { key: "cart-7", payload: "still there?", delayMs: 60_000 },
        headers: { "Idempotency-Key": "reminder-7" },
      });
    const sentAtMs = Date.now();
    const sent = await send();
    const { id, partition, deliverAt } = sent.body;
    expect([sent.status, id]).toEqual([201, `delayed-1-${partition}`]);
    expect(deliverAt).toBeGreaterThanOrEqual(sentAtMs + 60_000);
    expect(deliverAt).toBeLessThanOrEqual(Date.now() + 60_000);
    const again = await send();
    expect(again).toMatchObject({ status: 201, body: sent.body });
    expect(again.headers.get("Idempotency-Replayed")).toBe("true");
    expect((await call("GET", topic)).body).toMatchObject({ topic, delayed: 1 });
    expect((await call("GET", `${topic}/stats`)).body).toMatchObject({ length: 0, delayed: 1 });
    expect((await poll(topic)).body.messages).toEqual([]);
  });

  it("is received when it is due", async ({ expect }) => {
    const topic = await topicWithGroup();
    const body = { key: "cart-7", payload: "still there?", delayMs: 500 };
    const { partition, deliverAt } = (await call("POST", `${topic}/messages`, { body })).body;
    const received = await poll(topic, { waitMs: 20_000 });
    expect(received.body.messages).toMatchObject([
      { key: "cart-7", partition, payload: "still there?", deliveries: 1 },
    ]);
    expect(Date.now()).toBeGreaterThanOrEqual(deliverAt);
    expect((await call("GET", topic)).body.delayed).toBe(0);
  });

  it("cannot be sent again with the key of a cancelled send", async ({ expect }) => {
    const topic = newName();
    const send = () =>
      call("POST", `${topic}/messages`, {
        body: { payload: 1, delayMs: 60_000 },
        headers: { "Idempotency-Key": "cart-7" },
      });
    await send();
    await call("POST", `${topic}/cancel`, { body: { idempotencyKey: "cart-7" } });
    const { status, body } = await send();
    expect(status).toBe(409);
    expect(body).toMatchObject({
      code: "already_cancelled",
      retryable: false,
      outcome: "not_applied",
      detail: expect.stringContaining("Use a new idempotency key"),
    });
  });

  it("can be part of a batch in which each message has its own delay", async ({ expect }) => {
    const topic = newName();
    const messages = [
      { payload: 1, delayMs: DELAYED_MS_MAX },
      { payload: 2, delayMs: 60_000 },
    ];
    const { status, body } = await call("POST", `${topic}/messages`, { body: { messages } });
    expect([status, body.results.length]).toEqual([201, 2]);
    const [first, second] = body.results;
    expect(first.deliverAt - second.deliverAt).toBe(DELAYED_MS_MAX - 60_000);
  });

  it("is rejected with an invalid delay", async ({ expect }) => {
    const topic = newName();
    const wrong: readonly [object, at: string][] = [
      [{ payload: 1, delayMs: DELAYED_MS_MAX + 1 }, "body.delayMs"],
      [{ payload: 1, delayMs: -Date.now() }, "body.delayMs"],
      [{ payload: 1, delayMs: "1" }, "body.delayMs"],
      [{ messages: [{ payload: 1 }], delayMs: 1 }, "body.delayMs"],
      [{ messages: [{ payload: 1, delayMs: null }] }, "body.messages.0.delayMs"],
    ];
    for (const [body, at] of wrong) {
      expect(await call("POST", `${topic}/messages`, { body })).toMatchObject({
        status: 400,
        body: { code: "bad_body", errors: [{ at }] },
      });
    }
    expect((await call("GET", topic)).status).toBe(404);
  });
});
