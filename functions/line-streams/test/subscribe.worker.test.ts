import { exports } from "cloudflare:workers";
import { describe, inject, it, vi } from "vitest";
import { createHttpCalls } from "./http-calls.ts";

const KEY = inject("apiKey");
const { call, newName, topicWithGroup } = createHttpCalls(exports.default, KEY);

interface Heard {
  readonly id: string;
  readonly data: {
    readonly payload: unknown;
    readonly deliveries: number;
    readonly receipt: string;
  };
}

/** A connection that is read event by event. Given a ticket, it connects as a browser would. */
async function subscribe(topic: string, lastEventId?: string, ticket?: string) {
  const query = ticket === undefined ? "consumer=ann" : `ticket=${ticket}`;
  const path = `http://worker/line-streams/topics/${topic}/groups/g/subscribe?${query}`;
  const reply = await exports.default.fetch(path, {
    headers: {
      ...(ticket === undefined ? { Authorization: `Bearer ${KEY}` } : {}),
      ...(lastEventId === undefined ? {} : { "Last-Event-ID": lastEventId }),
    },
  });
  const reader = reply.body?.pipeThrough(new TextDecoderStream()).getReader();
  let text = "";
  const block = async (): Promise<string> => {
    for (;;) {
      const end = text.indexOf("\n\n");
      if (end >= 0) {
        const found = text.slice(0, end);
        text = text.slice(end + 2);
        return found;
      }
      const next = await reader?.read();
      if (next === undefined || next.done) throw new Error("the stream ended");
      text += next.value;
    }
  };
  return {
    reply,
    block,
    async event(): Promise<Heard> {
      for (;;) {
        const lines = (await block()).split("\n");
        const id = lines.find((line) => line.startsWith("id: "))?.slice(4);
        const data = lines.filter((line) => line.startsWith("data: ")).map((line) => line.slice(6));
        if (id !== undefined) return { id, data: JSON.parse(data.join("\n")) };
      }
    },
    hangUp: () => reader?.cancel(),
  };
}

async function receiveAndHangUp(topic: string, lastEventId?: string): Promise<Heard> {
  const { event, hangUp } = await subscribe(topic, lastEventId);
  const heard = await event();
  await hangUp();
  return heard;
}

async function produce(topic: string, payloads: readonly unknown[]): Promise<void> {
  const messages = payloads.map((payload) => ({ key: "k", payload }));
  await call("POST", `${topic}/messages`, { body: { messages } });
}

describe("a subscription", () => {
  it("receives old and new messages with valid receipts", async ({ expect }) => {
    const topic = await topicWithGroup({ visibilityMs: 60_000 });
    await produce(topic, ["a"]);
    const { reply, event, hangUp } = await subscribe(topic);
    expect(reply.status).toBe(200);
    expect(reply.headers.get("Content-Type")).toBe("text/event-stream");
    const first = await event();
    expect(first.data).toMatchObject({ payload: "a", deliveries: 1 });
    const waiting = event();
    await new Promise((resolve) => setTimeout(resolve, 300));
    const startedAtMs = performance.now();
    await call("POST", `${topic}/messages`, { body: `{"payload": {"x":\n\r\n1}}` });
    const second = await waiting;
    // This proves a wake-up, because the last fetch of its wait comes only after 18 s.
    expect(performance.now() - startedAtMs).toBeLessThan(15_000);
    expect(second.data.payload).toEqual({ x: 1 });
    const receipts = [first.data.receipt, second.data.receipt];
    const acked = await call("POST", `${topic}/groups/g/ack`, { body: { receipts } });
    expect(acked.body.results).toMatchObject([{ status: "ok" }, { status: "ok" }]);
    await hangUp();
  });

  it("receives what it missed, and only that, when it reconnects", async ({ expect }) => {
    const topic = await topicWithGroup({ visibilityMs: 60_000 });
    await produce(topic, ["a", "b", "c"]);
    const first = await subscribe(topic);
    expect((await first.event()).data.payload).toBe("a");
    const last = await first.event();
    expect(last.data.payload).toBe("b");
    expect((await first.event()).data.payload).toBe("c");
    await first.hangUp();
    await produce(topic, ["d"]);
    // The runtime needs a moment to notice that the first connection has closed, so that one may still take the message
    // and return it.
    await call("POST", `${topic}/groups/g/poll`, {
      body: { consumer: "ann", max: 1, waitMs: 5_000 },
    });
    const second = await subscribe(topic, last.id);
    const heard = [await second.event(), await second.event()].map(({ data }) => [
      data.payload,
      data.deliveries,
    ]);
    expect(heard.sort()).toEqual([
      ["c", 1],
      ["d", 1],
    ]);
    await second.hangUp();
  });

  it("uses up no delivery when it reconnects, unless the same message is lost each time", async ({
    expect,
  }) => {
    const topic = await topicWithGroup({ visibilityMs: 60_000, maxDeliveries: 1 });
    await produce(topic, ["a", "b"]);
    const { id, data } = await receiveAndHangUp(topic);
    expect(data.payload).toBe("a");
    for (let lost = 1; lost < 10; lost += 1) {
      expect((await receiveAndHangUp(topic, id)).data).toMatchObject({
        payload: "b",
        deliveries: 1,
      });
    }
    const { hangUp } = await subscribe(topic, id);
    const deadLetters = () => call("GET", `${topic}/groups/g/dead-letters`);
    await expect.poll(deadLetters).toMatchObject({ body: { deadLetters: [{ payload: "b" }] } });
    await hangUp();
  });

  it("does not get a message early that it has returned with a delay", async ({ expect }) => {
    const topic = await topicWithGroup({ visibilityMs: 60_000 });
    await produce(topic, ["a", "b"]);
    const first = await subscribe(topic);
    const { id } = await first.event();
    const { receipt } = (await first.event()).data;
    await first.hangUp();
    const body = { receipts: [receipt], delayMs: 60_000 };
    await call("POST", `${topic}/groups/g/nack`, { body });
    await produce(topic, ["c"]);
    expect((await receiveAndHangUp(topic, id)).data.payload).toBe("c");
  });

  it("gets a comment when there are no messages", async ({ expect }) => {
    const topic = await topicWithGroup();
    const { block, hangUp } = await subscribe(topic);
    expect(await block()).toBe("retry: 1000");
    const startedAtMs = performance.now();
    expect(await block()).toBe(": still here");
    // It is due after 10 s.
    expect(performance.now() - startedAtMs).toBeLessThan(15_000);
    await hangUp();
  });

  it("is rejected without a group, or with an invalid Last-Event-ID", async ({ expect }) => {
    const topic = await topicWithGroup();
    const path = `${topic}/groups/g/subscribe?consumer=ann`;
    const headers = { "Last-Event-ID": "nonsense" };
    expect(await call("GET", path, { headers })).toMatchObject({
      status: 400,
      body: { code: "bad_header" },
    });
    expect(await call("GET", `${newName()}/groups/g/subscribe?consumer=ann`)).toMatchObject({
      status: 404,
      body: { code: "no_such_group" },
    });
  });
});

describe("a page with a ticket", () => {
  const ticketFor = async (topic: string, ttlMs = 60_000) => {
    const body = { consumer: "page 7", ttlMs };
    const reply = await call("POST", `${topic}/groups/g/tickets`, { body });
    return { ...reply, ticket: String(reply.body.ticket) };
  };

  it("subscribes without an API key, and receives what it missed when it reconnects", async ({
    expect,
  }) => {
    const topic = await topicWithGroup({ visibilityMs: 60_000 });
    await produce(topic, ["a", "b"]);
    const requestedAtMs = Date.now();
    const { ticket, body, headers } = await ticketFor(topic);
    expect(body.expiresAt).toBeGreaterThanOrEqual(requestedAtMs + 60_000);
    expect(body.expiresAt).toBeLessThanOrEqual(Date.now() + 60_000);
    expect(headers.get("Kv-Cost")).toBe("trips=0, requests=0");
    const first = await subscribe(topic, undefined, ticket);
    const heard = await first.event();
    expect(heard.data).toMatchObject({ payload: "a", deliveries: 1 });
    await first.hangUp();
    const again = await subscribe(topic, heard.id, ticket);
    const { data } = await again.event();
    expect(data.payload).toBe("b");
    await again.hangUp();
    const { body: held } = await call("GET", `${topic}/groups/g/pending`);
    expect(held.pending).toMatchObject([{ consumer: "page 7" }, { consumer: "page 7" }]);
    const receipts = [heard.data.receipt, data.receipt];
    const acked = await call("POST", `${topic}/groups/g/ack`, { body: { receipts } });
    expect(acked.body.results).toMatchObject([{ status: "ok" }, { status: "ok" }]);
  });

  it("is disconnected when the ticket expires, and rejected when it reconnects", async ({
    expect,
    onTestFinished,
  }) => {
    const topic = await topicWithGroup();
    const now = vi.spyOn(Date, "now").mockReturnValue(Date.now());
    onTestFinished(() => now.mockRestore());
    const { ticket, body } = await ticketFor(topic, 1_000);
    const { block, event } = await subscribe(topic, undefined, ticket);
    expect(await block()).toBe("retry: 1000");
    now.mockReturnValue(body.expiresAt);
    await expect(event()).rejects.toThrow("the stream ended");
    const { reply } = await subscribe(topic, undefined, ticket);
    // Any status but 200 closes an EventSource permanently.
    expect(reply.status).toBe(403);
    expect(reply.headers.get("Content-Type")).toBe("application/problem+json");
    const late = await call("GET", `${topic}/groups/g/subscribe?ticket=${ticket}`);
    expect(late.body).toMatchObject({ code: "ticket_expired", retryable: false });
  });

  it("can do nothing else with it", async ({ expect }) => {
    const [topic, other] = [await topicWithGroup(), await topicWithGroup()];
    const { ticket } = await ticketFor(topic);
    for (const path of [`${other}/groups/g/subscribe`, `${topic}/groups/other/subscribe`]) {
      expect(await call("GET", `${path}?ticket=${ticket}`)).toMatchObject({
        status: 403,
        body: { code: "bad_ticket" },
      });
    }
    const of = `${topic}/groups/g`;
    const named = await call("GET", `${of}/subscribe?consumer=bob&ticket=${ticket}`);
    expect(named).toMatchObject({ status: 400, body: { errors: [{ at: "query.consumer" }] } });
    const asKey = { headers: { Authorization: `Bearer ${ticket}` } };
    expect((await call("GET", `${of}/pending`, asKey)).status).toBe(401);
    const noKey = { headers: { Authorization: "" } };
    expect((await call("GET", `${of}/pending?ticket=${ticket}`, noKey)).status).toBe(401);
    expect((await call("GET", `${of}/subscribe?consumer=ann`, noKey)).status).toBe(401);
  });

  it("does not get the messages of a later group with the same name", async ({ expect }) => {
    const topic = await topicWithGroup();
    const { ticket } = await ticketFor(topic);
    await call("DELETE", `${topic}/groups/g`);
    const body = { from: "earliest", visibilityMs: 1_000, maxDeliveries: 3 };
    expect((await call("PUT", `${topic}/groups/g`, { body })).status).toBe(201);
    const old = await call("GET", `${topic}/groups/g/subscribe?ticket=${ticket}`);
    expect(old).toMatchObject({ status: 403, body: { code: "bad_ticket" } });
    const { reply, hangUp } = await subscribe(topic, undefined, (await ticketFor(topic)).ticket);
    expect(reply.status).toBe(200);
    await hangUp();
  });

  it("gets a ticket only within bounds", async ({ expect }) => {
    const path = `${await topicWithGroup()}/groups/g/tickets`;
    for (const body of [{}, { consumer: "" }, { consumer: "a", ttlMs: 999 }]) {
      expect((await call("POST", path, { body })).status).toBe(400);
    }
    for (const [ttlMs, status] of [
      [3_600_000, 200],
      [3_600_001, 400],
    ] as const) {
      expect((await call("POST", path, { body: { consumer: "a", ttlMs } })).status).toBe(status);
    }
  });
});
