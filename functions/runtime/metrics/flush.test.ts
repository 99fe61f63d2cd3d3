import { describe, it } from "vitest";
import { Ledger } from "../../../durable-objects/metrics/ledger.ts";
import { createDeliveryQueue } from "./delivery.ts";
import { metricsFlush } from "./flush.ts";
import { metricsRegistry } from "./registry.ts";

/** An isolate whose timers and hub responses are controlled by the test. */
function isolate({ storesAtOnce = false } = {}) {
  let nowMs = 0;
  const timers: { atMs: number; ring: () => void }[] = [];
  const ledger = new Ledger(null);
  const registry = metricsRegistry();
  const seen = { calls: 0, writes: 0, isHubDown: false };
  const flush = metricsFlush({
    delivery: createDeliveryQueue("isolate-1", registry),
    sink: () => ({
      add: async (batch) => {
        seen.calls += 1;
        if (seen.isHubDown) throw new Error("overloaded");
        ledger.add(batch, 0);
        if (storesAtOnce || !batch.canWait) {
          ledger.store(0, () => {
            seen.writes += 1;
          });
        }
        return ledger.lastStoredSequence(batch.source);
      },
    }),
    clock: () => nowMs,
    sleep: (ms) => new Promise((ring) => timers.push({ atMs: nowMs + ms, ring })),
  });
  const works: Promise<unknown>[] = [];
  const request = () => {
    registry.countEvent("a", "x");
    flush.plan((work) => works.push(work));
  };
  const pass = async (ms: number) => {
    nowMs += ms;
    const due = timers.filter(({ atMs }) => atMs <= nowMs);
    for (const timer of due) timers.splice(timers.indexOf(timer), 1)[0]?.ring();
    await new Promise<void>((resolve) => setImmediate(resolve));
  };
  const counted = () => ledger.totals["a"]?.["event:x"] ?? 0;
  return { flush, request, pass, counted, seen, works, timers };
}

describe("flushing counts", () => {
  it("happens once in five seconds, however many requests there are", async ({ expect }) => {
    const { request, pass, works, seen, counted } = isolate();
    for (let i = 0; i < 100; i += 1) request();
    expect([works.length, seen.calls]).toEqual([1, 0]);
    await pass(5_000);
    expect([seen.calls, counted()]).toEqual([1, 100]);
  });

  it("makes the hub store the counts when no request follows, and then ends", async ({
    expect,
  }) => {
    const { request, pass, seen, timers } = isolate();
    request();
    await pass(5_000);
    expect([seen.calls, seen.writes]).toEqual([1, 0]);
    await pass(5_000);
    expect([seen.calls, seen.writes, timers.length]).toEqual([2, 1, 0]);
  });

  it("leaves storing to the next flush while requests continue", async ({ expect }) => {
    const { request, pass, seen, counted } = isolate();
    for (let times = 0; times < 100; times += 1) {
      request();
      await pass(1_000);
    }
    expect([seen.calls, seen.writes, counted()]).toEqual([20, 0, 100]);
  });

  it("needs one call when the hub stores the counts at once", async ({ expect }) => {
    const { request, pass, seen, timers } = isolate({ storesAtOnce: true });
    request();
    await pass(5_000);
    await pass(5_000);
    expect([seen.calls, seen.writes, timers.length]).toEqual([1, 1, 0]);
  });

  it("retries a failing hub once, and then with backoff", async ({ expect }) => {
    const { request, pass, seen, counted } = isolate();
    seen.isHubDown = true;
    request();
    await pass(5_000);
    await pass(5_000);
    expect(seen.calls).toBe(2);
    request();
    await pass(14_999);
    expect(seen.calls).toBe(2);
    seen.isHubDown = false;
    await pass(1);
    expect([seen.calls, counted()]).toEqual([3, 2]);
  });

  it("schedules a new flush if the request of the scheduled one was cancelled", async ({
    expect,
  }) => {
    const { request, pass, timers, counted } = isolate();
    request();
    timers.splice(0);
    await pass(9_999);
    request();
    await pass(5_000);
    expect(counted()).toBe(0);
    request();
    await pass(5_000);
    expect(counted()).toBe(3);
  });

  it("can flush at once, and counts nothing twice", async ({ expect }) => {
    const { request, pass, flush, counted } = isolate();
    request();
    await flush.now();
    expect(counted()).toBe(1);
    await pass(5_000);
    await pass(5_000);
    expect(counted()).toBe(1);
    request();
    await pass(5_000);
    expect(counted()).toBe(2);
  });

  it("fails at once when the hub fails", async ({ expect }) => {
    const { request, flush, seen } = isolate();
    seen.isHubDown = true;
    request();
    await expect(flush.now()).rejects.toThrow("overloaded");
  });
});
