import { exports } from "cloudflare:workers";
import { describe, inject, it } from "vitest";
import { createHttpCalls } from "../http-calls.ts";

const KEY = inject("apiKey");
const { call, poll, topicWithGroup } = createHttpCalls(exports.default, KEY);

const wait = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

const receiptsOf = (polled: { body: { messages: { receipt: string }[] } }) =>
  polled.body.messages.map(({ receipt }) => receipt);

/**
 * Rejects unless the poll is woken. Without a wake-up it would still get its messages, from the last fetch of its wait.
 */
async function wokenPoll(topic: string, body: object) {
  const startedAtMs = performance.now();
  const polled = await poll(topic, { ...body, waitMs: 20_000 });
  if (performance.now() - startedAtMs > 15_000) throw new Error("nobody has woken the poll");
  return polled;
}

/** Waits until the group has this many consumers, which means that each has fetched once. */
async function haveLooked(topic: string, count: number): Promise<void> {
  const consumers = async () => (await call("GET", `${topic}/stats`)).body.groups[0].consumers;
  while ((await consumers()).length < count) await wait(5);
}

describe("polls that wait together", () => {
  it("share the messages: each goes to one poll, and as many polls wake as are needed", async ({
    expect,
  }) => {
    const topic = await topicWithGroup({ visibilityMs: 60_000 });
    const answered: Awaited<ReturnType<typeof poll>>[] = [];
    const polls = Array.from({ length: 20 }, async (_, i) => {
      answered.push(await wokenPoll(topic, { consumer: `c${i}`, max: 2 }));
    });
    await haveLooked(topic, polls.length);
    const produce = (length: number) => {
      const messages = Array.from({ length }, (_, i) => ({ key: `k${i}`, payload: i }));
      return call("POST", `${topic}/messages`, { body: { messages } });
    };
    await produce(10);
    await expect.poll(() => answered.length, { timeout: 10_000 }).toBe(5);
    const all = answered.flatMap(({ body }) => body.messages);
    expect(all.map(({ payload }) => payload).sort()).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
    expect(all.every(({ deliveries }) => deliveries === 1)).toBe(true);
    // The other polls are still waiting.
    await produce(30);
    await Promise.all(polls);
    expect(answered.map(({ body }) => body.messages.length)).toEqual(Array(20).fill(2));
  });
});

describe("a poll that waits while another consumer holds a message", () => {
  const afterHeld = async (visibilityMs: number) => {
    const topic = await topicWithGroup({ visibilityMs });
    await call("POST", `${topic}/messages`, { body: { payload: 1 } });
    const receipts = receiptsOf(await poll(topic, { consumer: "ann" }));
    const waiting = wokenPoll(topic, { consumer: "bob" });
    await haveLooked(topic, 2);
    const messages = async () => (await waiting).body.messages;
    return { path: `${topic}/groups/g`, receipts, messages };
  };

  it("receives it after a nack and its delay", async ({ expect }) => {
    const { path, receipts, messages } = await afterHeld(60_000);
    const startedAtMs = performance.now();
    await call("POST", `${path}/nack`, { body: { receipts, delayMs: 400 } });
    expect(await messages()).toMatchObject([{ deliveries: 2 }]);
    expect(performance.now() - startedAtMs).toBeGreaterThan(390);
  });

  it("receives it when that consumer has died", async ({ expect }) => {
    const { messages } = await afterHeld(1_000);
    expect(await messages()).toMatchObject([{ deliveries: 2 }]);
  });

  it("receives it when that consumer is removed", async ({ expect }) => {
    const { path, messages } = await afterHeld(60_000);
    await call("DELETE", `${path}/consumers/ann`);
    expect(await messages()).toMatchObject([{ deliveries: 2 }]);
  });
});

describe("a consumer that is removed while its poll waits", () => {
  it("receives nothing, so the next message goes to another waiting poll", async ({ expect }) => {
    const topic = await topicWithGroup({ visibilityMs: 60_000 });
    const removed = wokenPoll(topic, { consumer: "ann" });
    await haveLooked(topic, 1);
    const waiting = wokenPoll(topic, { consumer: "bob" });
    await haveLooked(topic, 2);
    await call("DELETE", `${topic}/groups/g/consumers/ann`);
    await call("POST", `${topic}/messages`, { body: { payload: 1 } });
    expect((await removed).body.messages).toEqual([]);
    expect((await waiting).body.messages).toMatchObject([{ payload: 1, deliveries: 1 }]);
  });
});

describe("a client that disconnects while it waits", () => {
  it("receives nothing, so the next message goes to another waiting poll", async ({ expect }) => {
    const topic = await topicWithGroup({ visibilityMs: 60_000 });
    const gone = new AbortController();
    const left = exports.default
      .fetch(`http://worker/line-streams/topics/${topic}/groups/g/poll`, {
        method: "POST",
        headers: { Authorization: `Bearer ${KEY}`, "Content-Type": "application/json" },
        body: JSON.stringify({ consumer: "ann", max: 10, waitMs: 20_000 }),
        signal: gone.signal,
      })
      .catch(() => null);
    await haveLooked(topic, 1);
    const waiting = wokenPoll(topic, { consumer: "bob" });
    await haveLooked(topic, 2);
    gone.abort();
    await left;
    await wait(100);
    await call("POST", `${topic}/messages`, { body: { payload: 1 } });
    const { body } = await waiting;
    expect(body.messages).toMatchObject([{ payload: 1 }]);
  });

  // With no socket in between, the Worker writes only as fast as the test reads, so the test controls the order.
  const ways = {
    "a poll": {
      path: "poll",
      method: "POST",
      body: '{"consumer": "ann", "max": 1, "waitMs": 20000}',
    },
    "a subscription": { path: "subscribe?consumer=ann", method: "GET", body: null },
  };
  for (const [way, { path, ...init }] of Object.entries(ways)) {
    it(`loses no message when it ends ${way} as the response begins`, async ({ expect }) => {
      const topic = await topicWithGroup({ visibilityMs: 60_000, maxDeliveries: 1 });
      const headers = { Authorization: `Bearer ${KEY}`, "Content-Type": "application/json" };
      const url = `http://worker/line-streams/topics/${topic}/groups/g/${path}`;
      const left = exports.default.fetch(url, { ...init, headers }).then(hangUpAfterFirstBytes);
      await haveLooked(topic, 1);
      await call("POST", `${topic}/messages`, { body: { payload: "work" } });
      expect(await left).not.toContain("work");
      const { body } = await poll(topic, { consumer: "bob", waitMs: 10_000 });
      expect(body.messages).toMatchObject([{ payload: "work", deliveries: 1 }]);
    });
  }
});

/** Returns those bytes. The `retry` line that a subscription sends at once does not count. */
async function hangUpAfterFirstBytes(reply: Response): Promise<string> {
  for await (const bytes of reply.body ?? []) {
    const text = new TextDecoder().decode(bytes);
    if (!text.startsWith("retry:")) return text;
  }
  throw new Error("the reply was empty");
}
