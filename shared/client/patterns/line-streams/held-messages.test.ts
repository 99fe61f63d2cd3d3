import { afterEach, beforeEach, it, vi } from "vitest";
import { HeldMessages } from "./held-messages.ts";

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

it("extends a message in time after an extension that has hung", async ({ expect }) => {
  const sentAtMs: number[] = [];
  const extend = async (_: unknown, { deadlineMs }: { deadlineMs: number }) => {
    sentAtMs.push(Date.now());
    if (sentAtMs.length > 1) return { data: { results: [{ receipt: "a", status: "ok" }] } };
    await new Promise((resolve) => setTimeout(resolve, deadlineMs - 1));
    return { error: { code: "no_answer", detail: "", status: 0, retryable: true } };
  };
  const over = new AbortController();
  const held = new HeldMessages({ extend }, { clock: Date.now, visibilityMs: 30_000 });
  held.add(["a"]);
  const signal = held.get("a")?.lost.signal;
  const kept = held.keep(over.signal);
  await vi.advanceTimersByTimeAsync(45_000);
  over.abort();
  await kept;
  expect(sentAtMs).toEqual([10_000, 20_000, 30_000, 40_000]);
  expect(signal?.aborted).toBe(false);
});

it("holds a message through a store's rate limit, until its visibility timeout", async ({
  expect,
}) => {
  const error = {
    code: "redis_unavailable",
    detail: "",
    status: 503,
    retryable: false,
    overQuota: true,
  };
  const extend = async () => ({ error });
  const held = new HeldMessages({ extend }, { clock: Date.now, visibilityMs: 30_000 });
  held.add(["a"]);
  for (const isLost of [false, true]) {
    vi.advanceTimersByTime(15_000);
    await held.extend(new AbortController().signal);
    expect(held.get("a")?.lost.signal.aborted).toBe(isLost);
  }
});
