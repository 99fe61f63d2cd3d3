import { exports } from "cloudflare:workers";
import { describe, inject, it } from "vitest";
import { claimLinesAbout, spyOnLog } from "../../../local/testing/spy-on-log.ts";
import {
  type ConsumeOptions,
  createClient,
  type Message,
  PermanentError,
  Refused,
} from "../index.ts";

const SERVICE = {
  url: "http://x",
  key: inject("apiKey"),
  fetch: (url: string, init: RequestInit) => exports.default.fetch(url, init),
};
const kv = createClient(SERVICE);

interface Planned {
  readonly payloads: readonly unknown[];
  readonly ordered?: boolean;
  readonly maxDeliveries?: number;
  readonly visibilityMs?: number;
  /** The messages' keys. Default: the same key for all. */
  readonly keyOf?: (payload: unknown) => string;
}

async function groupWith({
  payloads,
  ordered = false,
  maxDeliveries = 3,
  visibilityMs = 60_000,
  keyOf = () => "k",
}: Planned) {
  const [topic, group] = [`c-${crypto.randomUUID()}`, "g"];
  const path = { topic, group };
  await kv.request("PUT /line-streams/topics/{topic}", { path, body: { partitions: 4 } });
  await kv.request("PUT /line-streams/topics/{topic}/groups/{group}", {
    path,
    body: { from: "earliest", visibilityMs, maxDeliveries, ordered },
  });
  const messages = payloads.map((payload) => ({ key: keyOf(payload), payload }));
  await kv.request("POST /line-streams/topics/{topic}/messages", { path, body: { messages } });
  const stats = async () => {
    const { data } = await kv.request("GET /line-streams/topics/{topic}/stats", { path });
    return data?.groups[0];
  };
  return { path, stats };
}

const consume = (
  client: typeof kv,
  { topic, group, ...options }: ConsumeOptions,
  work: (message: Message, signal: AbortSignal) => Promise<void>,
) => client.topic(topic).group(group).consume(work, options);

/** Consumes until `work` returns true. */
async function consumeUntil(
  options: Omit<ConsumeOptions, "signal">,
  work: (message: Message, signal: AbortSignal) => Promise<boolean> | boolean,
) {
  const stop = new AbortController();
  await consume(
    kv,
    { onError: () => {}, ...options, signal: stop.signal },
    async (message, signal) => {
      if (await work(message, signal)) stop.abort();
    },
  );
}

describe("a consumer", () => {
  it("acknowledges what it has worked on, and leaves the group", async ({ expect }) => {
    const { path, stats } = await groupWith({ payloads: [1, 2, 3] });
    const seen = new Set<unknown>();
    await consumeUntil({ ...path, parallel: 3 }, ({ payload }) => seen.add(payload).size === 3);
    expect([...seen].sort()).toEqual([1, 2, 3]);
    expect(await stats()).toMatchObject({ pending: 0, lag: 0, consumers: [] });
  });

  it("keeps the order of a partition, and works on others meanwhile", async ({ expect }) => {
    const payloads = Array.from({ length: 20 }, (_, at) => at);
    const keyOf = (payload: unknown) => `k${Number(payload) % 5}`;
    const { path } = await groupWith({ payloads, keyOf, ordered: true });
    const seen = new Map<string | null, unknown[]>();
    const busy = new Set<number>();
    let [count, most, overlaps] = [0, 0, 0];
    await consumeUntil({ ...path, parallel: 20 }, async ({ key, payload, partition }) => {
      if (busy.has(partition)) overlaps += 1;
      busy.add(partition);
      most = Math.max(most, busy.size);
      await new Promise((resolve) => setTimeout(resolve, 5));
      seen.set(key, [...(seen.get(key) ?? []), payload]);
      busy.delete(partition);
      count += 1;
      return count === payloads.length;
    });
    for (const [key, own] of seen) {
      expect([key, own]).toEqual([key, payloads.filter((payload) => keyOf(payload) === key)]);
    }
    expect(overlaps).toBe(0);
    expect(most).toBeGreaterThan(1);
  });

  it.for([3, 100])(
    "goes on with other partitions while one is slow and has a backlog, with parallel %i",
    async (parallel, { expect }) => {
      const { path } = await groupWith({ payloads: Array(100).fill("slow"), ordered: true });
      let release = () => {};
      const quick = new Promise<void>((resolve) => {
        release = resolve;
      });
      const seen: unknown[] = [];
      await consumeUntil({ ...path, parallel }, async ({ payload }) => {
        if (seen.push(payload) === 1) {
          await kv.topic(path.topic).sendAll([..."abcd"].map((key) => ({ key, payload: "quick" })));
          await quick;
        } else release();
        return true;
      });
      expect(seen.slice(0, 2)).toEqual(["slow", "quick"]);
    },
  );

  it("records the failure in the dead letter: a timeout, or a permanent error", async ({
    expect,
  }) => {
    const { path } = await groupWith({
      payloads: ["hangs", "bad", "last"],
      ordered: true,
      maxDeliveries: 2,
    });
    const warn = spyOnLog("warn");
    claimLinesAbout(path.topic);
    const reasons: unknown[] = [];
    await consumeUntil({ ...path, retryMs: 0, timeoutMs: 20 }, async ({ payload }, signal) => {
      if (payload === "bad") throw new PermanentError("no such user");
      if (payload === "last") return true;
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
      reasons.push(signal.reason.name);
      return false;
    });
    expect(reasons).toEqual(["TimeoutError", "TimeoutError"]);
    expect((await kv.topic(path.topic).group(path.group).deadLetters()).deadLetters).toMatchObject([
      { deliveries: 2, lastError: expect.stringContaining("timeoutMs") },
      { deliveries: 1, lastError: "PermanentError: no such user", permanent: true },
    ]);
    // Each is logged by both the service and the consumer.
    expect(warn.mock.calls.join().match(/became a dead letter/g)).toHaveLength(4);
  });

  it("gets a failed message again, before those behind it in its partition", async ({ expect }) => {
    const { path } = await groupWith({ payloads: [1, 2, 3], ordered: true });
    const seen: string[] = [];
    await consumeUntil({ ...path, parallel: 3, retryMs: 10 }, ({ payload, deliveries }) => {
      seen.push(`${payload} ${deliveries}`);
      if (payload === 2 && deliveries === 1) throw new Error("not yet");
      return payload === 3;
    });
    expect(seen).toEqual(["1 1", "2 1", "2 2", "3 1"]);
  });

  it("does not count a delivery for a message that is in flight when it stops", async ({
    expect,
  }) => {
    const { path } = await groupWith({ payloads: [1], maxDeliveries: 1 });
    const stop = new AbortController();
    const fetch: typeof SERVICE.fetch = async (url, init) => {
      const response = await SERVICE.fetch(url, init);
      if (!url.endsWith("/poll")) return response;
      await response.text();
      stop.abort();
      return await new Promise(() => {});
    };
    await consume(
      createClient({ ...SERVICE, fetch }),
      { ...path, signal: stop.signal },
      async () => {
        throw new Error("it has received nothing");
      },
    );
    const seen: number[] = [];
    await consumeUntil(path, ({ deliveries }) => seen.push(deliveries) === 1);
    expect(seen).toEqual([1]);
  });

  it("dead-letters a poison message, and reports each failure", async ({ expect }) => {
    const { path, stats } = await groupWith({ payloads: ["poison"], maxDeliveries: 2 });
    const told: unknown[] = [];
    const stop = new AbortController();
    const onError = (error: unknown, message?: Message) => {
      told.push([String(error), message?.deliveries]);
      if (told.length === 2) stop.abort();
    };
    await consume(kv, { ...path, retryMs: 1, signal: stop.signal, onError }, async () => {
      throw new Error("bad");
    });
    expect(told).toEqual([
      ["Error: bad", 1],
      ["Error: bad", 2],
    ]);
    await pollOnce(path);
    expect(await stats()).toMatchObject({ dead: 1, pending: 0 });
  });

  it("counts the delivery of a message whose `onError` throws", async ({ expect }) => {
    const { path, stats } = await groupWith({ payloads: ["poison"], maxDeliveries: 1 });
    const onError = (error: unknown) => {
      throw error;
    };
    const consumed = consume(kv, { ...path, onError }, async () => {
      throw new Error("bad");
    });
    await expect(consumed).rejects.toThrow("bad");
    await pollOnce(path);
    expect(await stats()).toMatchObject({ dead: 1, pending: 0 });
  });

  it("holds a message beyond its visibility timeout", async ({ expect }) => {
    const { path } = await groupWith({ payloads: ["slow"], visibilityMs: 6_000 });
    let extendedAtMs = 0;
    const fetch: typeof SERVICE.fetch = async (url, init) => {
      const sentAtMs = Date.now();
      const response = await SERVICE.fetch(url, init);
      if (url.endsWith("/extend") && response.ok) extendedAtMs = sentAtMs;
      return response;
    };
    const seen: unknown[] = [];
    const stop = new AbortController();
    const work = async ({ deliveries, receipt }: Message, signal: AbortSignal) => {
      stop.abort();
      // Shortens the current timeout, so that it has ended by the consumer's next extension.
      const body = { receipts: [receipt], visibilityMs: 1_000 };
      const { error } = await kv.request(
        "POST /line-streams/topics/{topic}/groups/{group}/extend",
        { path, body },
      );
      const endsAtMs = Date.now() + body.visibilityMs;
      await expect.poll(() => extendedAtMs).toBeGreaterThan(endsAtMs);
      seen.push({ error, deliveries, taken: await pollOnce(path), isLost: signal.aborted });
    };
    await consume(createClient({ ...SERVICE, fetch }), { ...path, signal: stop.signal }, work);
    expect(seen).toEqual([{ deliveries: 1, taken: [], isLost: false }]);
  });

  it("continues after an outage, and cancels a waiting poll when it stops", async ({ expect }) => {
    const { path } = await groupWith({ payloads: ["a"] });
    const polls: RequestInit[] = [];
    const stop = new AbortController();
    const unsteady = createClient({
      ...SERVICE,
      async fetch(url, init) {
        if (!url.endsWith("/poll")) return SERVICE.fetch(url, init);
        polls.push(init);
        if (polls.length === 1) throw new Error("no connection");
        // The second one gets the message, and the third one waits.
        if (polls.length === 3) setTimeout(() => stop.abort(), 10);
        return SERVICE.fetch(url, init);
      },
    });
    const told: unknown[] = [];
    const onError = (error: unknown) => told.push(error);
    const seen: unknown[] = [];
    await consume(unsteady, { ...path, signal: stop.signal, onError }, async ({ payload }) => {
      seen.push(payload);
    });
    expect(seen).toEqual(["a"]);
    expect(told).toMatchObject([{ name: "Refused", problem: { code: "no_answer" } }]);
    expect(polls.map(({ signal }) => signal?.aborted)).toEqual([false, false, true]);
  });

  it("fails to start if its group does not exist", async ({ expect }) => {
    const options = { topic: `c-${crypto.randomUUID()}`, group: "g" };
    const gone = consume(kv, options, async () => {});
    await expect(gone).rejects.toBeInstanceOf(Refused);
    await expect(consume(kv, { ...options, parallel: 0 }, async () => {})).rejects.toThrow(
      /between 1 and 100/,
    );
  });
});

/** One poll by another consumer, which also dead-letters the messages that were delivered too often. */
async function pollOnce(path: { readonly topic: string; readonly group: string }) {
  const body = { consumer: "last", max: 1, waitMs: 1 };
  const { data } = await kv.request("POST /line-streams/topics/{topic}/groups/{group}/poll", {
    path,
    body,
  });
  return data?.messages;
}
