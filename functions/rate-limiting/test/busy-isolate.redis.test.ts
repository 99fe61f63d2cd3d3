/** A limiter that fails open must not mistake a busy isolate for an outage. */
import { setImmediate as nextTick } from "node:timers/promises";
import { it, onTestFinished, vi } from "vitest";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { check, FAIL_OPEN_TIMEOUT_MS } from "../check.ts";
import { createLimiter } from "../limiter.ts";
import { definitionOf, MONTH_MS } from "./fixture.ts";

const { redis } = useTestStores("redis");

/** The limiter's clock, which only `blockFor` advances. */
let nowMs = Date.now();

/** A limiter that has measured a short round trip to Redis, and a key that has used up its limit. */
async function setUp({ timeoutMs }: { timeoutMs?: number } = {}) {
  const limiter = createLimiter({ url: redis.url, token: redis.token, clock: () => nowMs });
  const definition = definitionOf({ limit: 1, windowMs: MONTH_MS, onError: "open" });
  const policy = { ...definition, name: crypto.randomUUID(), revision: 1 };
  const decide = async (key: string, ms = timeoutMs) => {
    const decision = await check(limiter.access(ms), [{ policy, key, cost: 1 }]);
    return decision.kind === "judged" ? decision.allowed : decision.kind;
  };
  for (const key of ["ann", "bob", "eve"]) await decide(key, 9_000);
  return decide;
}

/** Afterward, only the timers that were already running fire, so Redis may take any time to respond. */
function blockFor(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
  nowMs += ms;
  vi.useFakeTimers({ toFake: ["setTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
}

it("rejects although the isolate computes for longer than the whole budget", async ({ expect }) => {
  const decide = await setUp({ timeoutMs: FAIL_OPEN_TIMEOUT_MS });
  const decision = decide("ann");
  await nextTick();
  blockFor(2 * FAIL_OPEN_TIMEOUT_MS);
  expect(await decision).toBe(false);
});

it("has time left for a second round trip after such a stall", async ({ expect }) => {
  const decide = await setUp({ timeoutMs: 2 * FAIL_OPEN_TIMEOUT_MS });
  redis.faults.add({ target: "main", kind: "error", status: 400, message: "NOSCRIPT", count: 1 });
  const sent = vi.spyOn(globalThis, "fetch");
  onTestFinished(() => sent.mockRestore());
  const decision = decide("ann");
  await nextTick();
  blockFor(3 * FAIL_OPEN_TIMEOUT_MS);
  expect([await decision, sent.mock.calls.length]).toEqual([false, 2]);
});

it("waits beyond its usual timeout on a clock that stands still during computation", async ({
  expect,
}) => {
  const decide = await setUp();
  redis.faults.add({ target: "main", kind: "delay-response", delayMs: 2 * FAIL_OPEN_TIMEOUT_MS });
  expect(await decide("ann")).toBe(false);
});
