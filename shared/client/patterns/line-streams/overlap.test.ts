/** The poll that overlaps an acknowledgement. Each request waits until the test responds, which orders the steps. */

import { afterEach, beforeEach, describe, it, vi } from "vitest";
import { sleep } from "../../../kernel/time.ts";
import type { TypedCall } from "../../call/call-types.ts";
import { consume } from "./consume.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

interface Sent {
  readonly signal?: AbortSignal;
  readonly body?: { readonly receipts?: readonly string[]; readonly max?: number };
  readonly query?: { readonly settled: string };
}

const LOST = { error: { code: "no_answer", detail: "", status: 0, retryable: true } };

async function start({ parallel = 1, ordered = false, handlerMs = 0 } = {}) {
  const events: string[] = [];
  const waiting = new Map<string, (result?: object) => void>();
  async function request(route: string, { signal, body, query }: Sent) {
    if (route.startsWith("GET")) return { data: { visibilityMs: 3_600_000, ordered } };
    if (route.startsWith("DELETE")) return { data: events.push(`leave ${query?.settled}`) };
    const verb = route.slice(route.lastIndexOf("/") + 1);
    events.push(`${verb} ${body?.max ?? body?.receipts}`);
    const results = body?.receipts?.map((receipt) => ({ receipt, status: "ok" }));
    return await new Promise((resolve, reject) => {
      waiting.set(verb, (result = { data: { results } }) => resolve(result));
      signal?.addEventListener("abort", () => reject(signal.reason));
    });
  }
  const stop = new AbortController();
  const consumed = consume(
    { request: request as unknown as TypedCall, clock: Date.now },
    { topic: "t", group: "g", parallel, signal: stop.signal, onError: () => events.push("error") },
    async ({ id }) => {
      events.push(`run ${id}`);
      if (id === "bad") throw new Error("The handler has failed.");
      if (handlerMs > 0) await sleep(handlerMs);
    },
  );
  /** Responds, and returns what happens next. */
  async function respond(verb: string, result?: object) {
    events.length = 0;
    waiting.get(verb)?.(result);
    await vi.advanceTimersByTimeAsync(1);
    return [...events];
  }
  const deliver = (...ids: string[]) =>
    respond("poll", { data: { messages: ids.map((id) => ({ id, receipt: id, partition: 0 })) } });
  await vi.advanceTimersByTimeAsync(1);
  return { respond, deliver, stop, consumed, events };
}

describe("a consumer", () => {
  it("polls while it acknowledges, but starts the next handler only afterwards", async ({
    expect,
  }) => {
    const { deliver, respond } = await start();
    expect(await deliver("a")).toEqual(["run a", "ack a", "poll 1"]);
    expect(await deliver("b")).toEqual([]);
    expect(await respond("ack")).toEqual(["run b", "ack b", "poll 1"]);
    expect(await respond("ack")).toEqual([]);
    expect(await deliver("c")).toEqual(["run c", "ack c", "poll 1"]);
  });

  it("repeats a failed acknowledgement, and reports nothing if that succeeds", async ({
    expect,
  }) => {
    const { deliver, respond, events } = await start();
    await deliver("a");
    await deliver("b");
    await vi.advanceTimersByTimeAsync(600_000);
    await respond("ack", LOST);
    await vi.advanceTimersByTimeAsync(100);
    expect(events).toEqual(["ack a"]);
    expect(await respond("ack")).toEqual(["run b", "ack b", "poll 1"]);
  });

  it.for([
    ["has failed for a whole visibility timeout", 3_600_000, LOST.error],
    ["is rejected", 0, { ...LOST.error, code: "unauthorized", status: 401, retryable: false }],
    ["could be repeated only too late", 0, { ...LOST.error, retryAfterMs: 3_600_000 }],
  ] as const)("goes on when the acknowledgement %s", async ([, afterMs, error], { expect }) => {
    const { deliver, respond } = await start();
    await deliver("a");
    await vi.advanceTimersByTimeAsync(afterMs);
    await deliver("b");
    expect(await respond("ack", { error })).toEqual(["error", "run b", "ack b", "poll 1"]);
  });

  it("repeats a failed nack, and reports only the handler's error", async ({ expect }) => {
    const { deliver, respond, events } = await start();
    expect(await deliver("bad")).toEqual(["run bad", "error", "nack bad"]);
    await respond("nack", LOST);
    await vi.advanceTimersByTimeAsync(100);
    expect(events).toEqual(["nack bad"]);
    expect(await respond("nack")).toEqual(["poll 1"]);
  });

  it("acknowledges first if its poll could take the message again", async ({ expect }) => {
    const { deliver, respond, events } = await start({ handlerMs: 2_000_000 });
    await deliver("a");
    await vi.advanceTimersByTimeAsync(2_000_000);
    expect(events).toEqual(["run a", "extend a", "ack a"]);
    expect(await respond("ack")).toEqual(["poll 1"]);
  });

  it("keeps a batch together, and holds at most two while acknowledgements hang", async ({
    expect,
  }) => {
    const { deliver, respond } = await start({ parallel: 2 });
    expect(await deliver("a", "b")).toEqual(["run a", "run b", "ack a,b", "poll 2"]);
    expect(await deliver("c", "d")).toEqual([]);
    expect(await respond("ack")).toEqual(["run c", "run d", "ack c,d", "poll 2"]);
  });

  it("starts a message at once in a slot that was never used", async ({ expect }) => {
    const { deliver } = await start({ parallel: 2 });
    await deliver("a");
    expect(await deliver("b", "c")).toEqual(["run b"]);
  });

  it("holds no more messages than one request can extend", async ({ expect }) => {
    const { deliver } = await start({ parallel: 60 });
    const events = await deliver(...Array.from({ length: 60 }, (_, n) => `${n}`));
    expect(events.at(-1)).toBe("poll 40");
  });

  it("does not poll for the slot of an ordered partition that is still blocked", async ({
    expect,
  }) => {
    const { deliver, respond } = await start({ ordered: true });
    expect(await deliver("a")).toEqual(["run a", "ack a"]);
    expect(await respond("ack")).toEqual(["poll 1"]);
  });
});

describe("a consumer that is stopped during both requests", () => {
  it("acknowledges what it has finished, and handles what the poll returns", async ({ expect }) => {
    const { deliver, respond, stop, consumed } = await start();
    await deliver("a");
    stop.abort();
    expect(await deliver("b")).toEqual([]);
    expect(await respond("ack")).toEqual(["run b", "ack b"]);
    expect(await respond("ack")).toEqual(["leave true"]);
    await consumed;
  });

  it("repeats a failed acknowledgement for only five seconds", async ({ expect }) => {
    const { deliver, respond, stop, consumed, events } = await start();
    await deliver("a");
    stop.abort();
    await respond("ack", LOST);
    await vi.advanceTimersByTimeAsync(5_000);
    expect(events).toEqual(["ack a"]);
    expect(await respond("ack", LOST)).toEqual(["error", "leave false"]);
    await consumed;
  });

  it("gives up the poll, but not the acknowledgement", async ({ expect }) => {
    const { deliver, respond, stop, consumed, events } = await start();
    await deliver("a");
    stop.abort();
    await vi.advanceTimersByTimeAsync(60_000);
    expect(events).toEqual(["run a", "ack a", "poll 1"]);
    expect(await respond("ack")).toEqual(["leave true"]);
    await consumed;
  });
});
