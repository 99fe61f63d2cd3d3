import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import type { TypedCall } from "../call/call-types.ts";
import { withLock } from "../patterns/distributed-lock/with-lock.ts";
import { consume } from "../patterns/line-streams/consume.ts";
import { clock } from "./platform.ts";

const HOUR_MS = 3_600_000;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
});

/** Moves only the wall clock. A sleep is a forward step. */
const step = (ms: number) => vi.setSystemTime(Date.now() + ms);

function elapsedMs(work: () => unknown): number {
  const startedAtMs = clock();
  work();
  return clock() - startedAtMs;
}

describe("the clock", () => {
  it.for([
    ["drifts", () => 1],
    ["jitters", (reading: number) => (reading % 2 ? -100 : 100)],
  ] as const)("keeps pace with performance.now() if the wall clock %s", ([, stepMs]) => {
    const readOften = () => {
      for (let reading = 0; reading < 1_000; reading += 1) {
        vi.advanceTimersByTime(10);
        step(stepMs(reading));
        clock();
      }
    };
    expect(elapsedMs(readOften)).toBe(10_000);
  });

  it("ignores a backward step", () => {
    expect(elapsedMs(() => step(-HOUR_MS))).toBe(0);
  });

  it.for([
    ["a sleep", () => step(HOUR_MS)],
    ["a backward step", () => step(-HOUR_MS)],
    ["new fake timers", () => vi.useRealTimers().useFakeTimers({ now: 0 })],
  ] as const)("keeps running after %s, and counts the next sleep", ([, disturb]) => {
    elapsedMs(disturb);
    expect(elapsedMs(() => vi.advanceTimersByTime(7))).toBe(7);
    expect(elapsedMs(() => step(5_000))).toBe(5_000);
  });

  it.for(["before", "after"])("counts a stall just %s it reads the wall clock once", (when) => {
    const stallOnce = () => {
      const nowMs = Date.now() + (when === "before" ? 2_000 : 0);
      vi.spyOn(Date, "now").mockImplementationOnce(() => {
        vi.advanceTimersByTime(2_000);
        return nowMs;
      });
      clock();
    };
    expect(elapsedMs(stallOnce)).toBe(2_000);
  });
});

describe("after a sleep", () => {
  it.for([false, true])(
    "a lock is lost by its next heartbeat, without a network or a warning (heartbeat thread: %s)",
    async (hasThread) => {
      const warn = spyOnLog("warn");
      const grant = { lease: "l", fence: 7, redisKeys: ["k"], waitedMs: 0, expiresInMs: 9_000 };
      const fetch = (url: string) =>
        url.endsWith("acquire")
          ? Promise.resolve(Response.json(grant))
          : new Promise<never>(() => {});
      const heartbeatThread = () => hasThread;
      const service = {
        url: "http://x",
        key: "key",
        fetch,
        clock,
        random: () => 0,
        heartbeatThread,
      };
      const options = { space: "s", name: "n", owner: "ann", ttlMs: 9_000 };
      vi.setTimerTickMode("nextTimerAsync");
      let reason: unknown;
      const running = withLock(service, options, async ({ signal }) => {
        step(HOUR_MS);
        await new Promise((resolve) => setTimeout(resolve, 3_010));
        reason = signal.reason;
      });
      await expect(running).rejects.toThrow("The lock is lost");
      expect(reason).toMatchObject({ name: "LockLost" });
      expect(warn).not.toHaveBeenCalled();
    },
  );

  it("a consumer skips the messages of its poll that it has lost", async () => {
    const stop = new AbortController();
    const request = async (route: string, { body }: { body?: { receipts?: string[] } }) => {
      if (route.startsWith("GET")) return { data: { visibilityMs: 30_000, ordered: false } };
      if (!route.endsWith("/poll")) {
        const status = (receipt: string) => (receipt === "lost" ? "stale" : "ok");
        const results = body?.receipts?.map((receipt) => ({ receipt, status: status(receipt) }));
        return { data: { results } };
      }
      step(HOUR_MS);
      return { data: { messages: ["lost", "kept"].map((id) => ({ id, receipt: id })) } };
    };
    const handled: string[] = [];
    const service = { request: request as unknown as TypedCall, clock };
    vi.setTimerTickMode("nextTimerAsync");
    await consume(service, { topic: "t", group: "g", signal: stop.signal }, async ({ id }) => {
      handled.push(id);
      stop.abort();
    });
    expect(handled).toEqual(["kept"]);
  });
});
