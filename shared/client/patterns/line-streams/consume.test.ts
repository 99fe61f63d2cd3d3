import { afterEach, beforeEach, describe, it, vi } from "vitest";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { sleep } from "../../../kernel/time.ts";
import type { TypedCall } from "../../call/call-types.ts";
import { KvError } from "../../problem.ts";
import { consume } from "./consume.ts";
import { PermanentError } from "./failure.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

const GROUP = { topic: "t", group: "g" };
const AWAY = { error: { code: "no_answer", detail: "", status: 0, retryable: true } };

interface Sent {
  readonly signal?: AbortSignal;
  readonly body?: { readonly receipts?: readonly string[] };
}

/**
 * A group with these messages, all delivered in the first poll. The service is unavailable for the first `failures`
 * requests.
 */
function groupWith(messages: number, failures = 0) {
  const asked: string[] = [];
  const request = async (route: string, { signal, body }: Sent) => {
    const verb = route.slice(route.lastIndexOf("/") + 1);
    asked.push(verb);
    if (asked.length <= failures) return AWAY;
    if (verb === "{group}")
      return { data: { ...GROUP, visibilityMs: 1_000, ordered: false, maxDeliveries: 2 } };
    if (verb !== "poll") {
      return { data: { results: body?.receipts?.map((receipt) => ({ receipt, status: "ok" })) } };
    }
    if (asked.filter((one) => one === "poll").length > 1) {
      await new Promise((_, reject) =>
        signal?.addEventListener("abort", () => reject(signal.reason)),
      );
    }
    const receipts = Array.from({ length: messages }, (__, at) => `${at}`);
    return { data: { messages: receipts.map((id) => ({ id, receipt: id, deliveries: 1 })) } };
  };
  return { service: { request: request as unknown as TypedCall, clock: Date.now }, asked };
}

describe("`consume`", () => {
  it("waits for a service that is unavailable at the start", async ({ expect }) => {
    const { service } = groupWith(1, 3);
    const stop = new AbortController();
    const told: unknown[] = [];
    const onError = (error: unknown) => told.push(error);
    const options = { ...GROUP, signal: stop.signal, onError };
    const consumed = consume(service, options, async () => stop.abort());
    await vi.runAllTimersAsync();
    await consumed;
    expect(told).toMatchObject(Array(3).fill({ name: "Refused" }));
  });

  it("does not acknowledge a message whose callback returns a failed response", async ({
    expect,
  }) => {
    const { service, asked } = groupWith(1);
    const stop = new AbortController();
    const consumed = consume(service, { ...GROUP, signal: stop.signal, onError() {} }, async () => {
      stop.abort();
      return new Response(null, { status: 503 });
    });
    await vi.runAllTimersAsync();
    await consumed;
    expect(asked.filter((verb) => verb.endsWith("ack"))).toEqual(["nack"]);
  });

  it("logs a warning for a failure that is retried, and otherwise an error", async ({ expect }) => {
    const logs = (["warn", "error"] as const).map((level) => spyOnLog(level));
    const errors = [new Error("later"), new PermanentError("never")];
    const stop = new AbortController();
    const options = { ...GROUP, parallel: 2, signal: stop.signal };
    const consumed = consume(groupWith(2).service, options, async ({ id }) => {
      stop.abort();
      throw errors[Number(id)];
    });
    await vi.runAllTimersAsync();
    await consumed;
    // Only the ID is logged, because a payload may contain user data.
    expect(logs.map(({ mock }) => mock.calls)).toEqual([
      [["t.g: message 0 has failed, and will be retried.", errors[0]]],
      [["t.g: message 1 has failed.", errors[1]]],
    ]);
  });

  it.for([9_999, 10_000])(
    "delays a message in an outage, and pauses its slot for 10 s or until it stops (%i ms)",
    async (afterMs, { expect }) => {
      const { service, asked } = groupWith(1);
      const request = vi.spyOn(service, "request");
      const stop = new AbortController();
      const cause = new KvError({ ...AWAY.error, storeDown: true });
      const options = { ...GROUP, signal: stop.signal, onError: () => {} };
      const random = vi.spyOn(Math, "random").mockReturnValue(0.5);
      const consumed = consume(service, options, () => Promise.reject(new Error("", { cause })));
      await vi.advanceTimersByTimeAsync(afterMs);
      random.mockRestore();
      expect(request.mock.calls[2]).toMatchObject([
        expect.any(String),
        { body: { delayMs: 21_500 } },
      ]);
      const isPaused = afterMs < 10_000;
      expect(asked.slice(2)).toEqual(isPaused ? ["nack"] : ["nack", "poll"]);
      stop.abort();
      if (!isPaused) await vi.runAllTimersAsync();
      await consumed;
    },
  );

  it.for([6_000, 10_000])(
    "shortens that pause by the %i ms that the handler took",
    async (handlerMs, { expect }) => {
      spyOnLog("warn");
      const { service, asked } = groupWith(1);
      const stop = new AbortController();
      const options = { ...GROUP, signal: stop.signal, onError: () => {} };
      const consumed = consume(service, options, async () => {
        await sleep(handlerMs);
        throw new KvError({ ...AWAY.error, storeDown: true });
      });
      const pollsAfter = async (ms: number) => {
        await vi.advanceTimersByTimeAsync(ms);
        return asked.filter((verb) => verb === "poll").length;
      };
      expect([await pollsAfter(9_999), await pollsAfter(1)]).toEqual([1, 2]);
      stop.abort();
      await vi.runAllTimersAsync();
      await consumed;
    },
  );

  it("ends with what `onError` throws, and keeps no message", async ({ expect }) => {
    const { service, asked } = groupWith(2);
    const onError = (error: unknown) => {
      throw error;
    };
    const work = () => Promise.reject(new Error("bad"));
    const consumed = consume(service, { ...GROUP, parallel: 3, onError }, work);
    const thrown = expect(consumed).rejects.toThrow("bad");
    await vi.runAllTimersAsync();
    await thrown;
    const before = asked.length;
    await vi.advanceTimersByTimeAsync(10_000);
    expect([asked.at(-1), asked.length]).toEqual(["{consumer}", before]);
  });

  it("hands all messages to the heartbeat thread before the first handler runs", async ({
    expect,
  }) => {
    const { service } = groupWith(3);
    const heartbeatThread = vi.fn();
    const stop = new AbortController();
    let guarded: unknown;
    const options = { ...GROUP, parallel: 3, signal: stop.signal };
    const consumed = consume({ ...service, heartbeatThread }, options, async () => {
      guarded ??= heartbeatThread.mock.lastCall;
      stop.abort();
    });
    await vi.runAllTimersAsync();
    await consumed;
    const body = { receipts: ["0", "1", "2"], visibilityMs: 1_000 };
    expect(guarded).toEqual([
      expect.any(String),
      1_000,
      expect.stringMatching(/extend$/),
      { path: GROUP, body },
    ]);
    expect(heartbeatThread.mock.lastCall?.[1]).toBe(0);
  });

  it("skips messages that it lost while the event loop was blocked", async ({ expect }) => {
    spyOnLog("warn");
    const answers: ((data: object) => void)[] = [];
    const request = async (route: string, { body }: Sent) => {
      if (route.startsWith("GET")) return { data: { visibilityMs: 1_000, ordered: false } };
      if (route.endsWith("/poll")) return new Promise((resolve) => answers.push(resolve));
      const status = (receipt: string) => (receipt === "lost" ? "stale" : "ok");
      const results = body?.receipts?.map((receipt) => ({ receipt, status: status(receipt) }));
      return { data: { results } };
    };
    const stop = new AbortController();
    const worked: unknown[] = [];
    const service = { request: request as unknown as TypedCall, clock: Date.now };
    const consumed = consume(service, { ...GROUP, signal: stop.signal }, async ({ id }) => {
      worked.push(id);
    });
    await vi.advanceTimersByTimeAsync(100);
    // No timer fires, and the poll's response arrives meanwhile.
    vi.setSystemTime(Date.now() + 5_000);
    await vi.advanceTimersByTimeAsync(300);
    const messages = ["lost", "kept"].map((id) => ({ id, receipt: id, deliveries: 1 }));
    answers[0]?.({ data: { messages } });
    await vi.advanceTimersByTimeAsync(10);
    stop.abort();
    answers[1]?.({ data: { messages: [] } });
    await vi.runAllTimersAsync();
    await consumed;
    expect(worked).toEqual(["kept"]);
  });

  it("stops extending unstarted messages when it stops", async ({ expect }) => {
    spyOnLog("warn");
    const answers: ((data: object) => void)[] = [];
    const request = async (route: string, { signal }: Sent) => {
      if (route.startsWith("GET")) return { data: { visibilityMs: 1_000, ordered: false } };
      if (route.startsWith("DELETE")) return { data: undefined };
      if (route.endsWith("/poll")) return new Promise((resolve) => answers.push(resolve));
      return new Promise((_, reject) =>
        signal?.addEventListener("abort", () => reject(signal.reason)),
      );
    };
    const heartbeatThread = vi.fn((_id: string, _heldMs: number) => true);
    const stop = new AbortController();
    const service = { request: request as unknown as TypedCall, clock: Date.now, heartbeatThread };
    const work = vi.fn(async () => {});
    const consumed = consume(service, { ...GROUP, signal: stop.signal }, work);
    await vi.advanceTimersByTimeAsync(100);
    vi.setSystemTime(Date.now() + 5_000);
    await vi.advanceTimersByTimeAsync(300);
    answers[0]?.({ data: { messages: [{ id: "a", receipt: "a", deliveries: 1 }] } });
    await vi.advanceTimersByTimeAsync(10);
    stop.abort();
    await vi.runAllTimersAsync();
    await consumed;
    expect(work).not.toHaveBeenCalled();
    expect(heartbeatThread.mock.lastCall?.[1]).toBe(0);
  });

  it("ends at once if it is stopped before the service has responded", async ({ expect }) => {
    const request = ((_: string, { signal }: Sent) =>
      new Promise((_resolve, reject) =>
        signal?.addEventListener("abort", () => reject(signal.reason)),
      )) as unknown as TypedCall;
    const stop = new AbortController();
    const service = { request, clock: Date.now };
    const consumed = consume(service, { ...GROUP, signal: stop.signal }, async () => {});
    stop.abort();
    await expect(consumed).resolves.toBeUndefined();
  });

  it("reports a rejected nack", async ({ expect }) => {
    const { service } = groupWith(1);
    const stop = new AbortController();
    const request = (async (route: string, input: Sent) => {
      if (!route.endsWith("/nack")) return service.request(route as never, input as never);
      stop.abort();
      return { error: { code: "bad_body", detail: "body.delayMs", retryable: false } };
    }) as TypedCall;
    const told: unknown[] = [];
    const onError = (error: unknown) => told.push(`${error}`);
    const options = { ...GROUP, retryMs: -1, signal: stop.signal, onError };
    const consumed = consume({ ...service, request }, options, () =>
      Promise.reject(new Error("bad")),
    );
    await vi.runAllTimersAsync();
    await consumed;
    expect(told).toEqual(["Error: bad", "Refused: bad_body: body.delayMs"]);
  });

  it("does not poll again if a poll fails after the stop", async ({ expect }) => {
    const { service, asked } = groupWith(0);
    const stop = new AbortController();
    const request = (async (route: string, input: Sent) => {
      if (!route.endsWith("/poll")) return service.request(route as never, input as never);
      asked.push("poll");
      stop.abort();
      return AWAY;
    }) as TypedCall;
    const options = { ...GROUP, signal: stop.signal, onError: () => {} };
    const consumed = consume({ ...service, request }, options, async () => {});
    await vi.runAllTimersAsync();
    await consumed;
    expect(asked).toEqual(["{group}", "poll", "{consumer}"]);
  });

  it("keeps its messages apart from those of another consumer with the same name", async ({
    expect,
  }) => {
    const heartbeatThread = vi.fn((_id: string, _heldMs: number) => true);
    const stop = new AbortController();
    const options = { ...GROUP, consumer: "a", signal: stop.signal };
    const both = [1, 2].map(() =>
      consume({ ...groupWith(1).service, heartbeatThread }, options, async () => stop.abort()),
    );
    await vi.runAllTimersAsync();
    await Promise.all(both);
    expect(new Set(heartbeatThread.mock.calls.map(([id]) => id)).size).toBe(2);
  });

  it("logs once that all its handlers hang", async ({ expect }) => {
    const warn = spyOnLog("warn");
    const stop = new AbortController();
    const work = () => new Promise((resolve) => stop.signal.addEventListener("abort", resolve));
    const consumed = consume(
      groupWith(2).service,
      { ...GROUP, parallel: 2, signal: stop.signal },
      work,
    );
    await vi.advanceTimersByTimeAsync(999);
    expect(warn).not.toHaveBeenCalled();
    await vi.advanceTimersByTimeAsync(10_000);
    expect(warn.mock.calls).toEqual([[expect.stringContaining("t.g: every running handler (2)")]]);
    stop.abort();
    await vi.runAllTimersAsync();
    await consumed;
  });

  it("rejects an invalid `parallel` with the valid range", async ({ expect }) => {
    for (const parallel of [0, 101, Number.NaN]) {
      const consumed = consume(groupWith(0).service, { ...GROUP, parallel }, async () => {});
      await expect(consumed).rejects.toThrow(`between 1 and 100. It is ${parallel}.`);
      await expect(consumed).rejects.toMatchObject({ name: "KvError", code: "bad_query" });
    }
  });
});
