import { describe, it } from "vitest";
import type { UpstreamError } from "../errors.ts";
import { failure } from "../test/manual-clock.ts";
import { virtualTime } from "../test/virtual-time.ts";
import { breaker } from "./circuit-breaker.ts";
import { storeLink, type Timeouts } from "./store-link.ts";

const NEVER = 1e9;

function setUp() {
  const { clock, after, sleep, advance } = virtualTime();
  const guard = breaker();
  const link = storeLink({ dependency: "redis", clock, breaker: guard });
  const signals: (AbortSignal | null)[] = [];
  /** Resolves to how the request ended, and after how many milliseconds. */
  const start = async (takesMs: number, timeouts: Partial<Timeouts> = {}) => {
    const startMs = clock();
    const ended = await link
      .request({
        timeoutMs: 300,
        timeoutMaxMs: 5_000,
        ...timeouts,
        after,
        async send(signal) {
          signals.push(signal);
          await sleep(takesMs);
          return "ok";
        },
        failureOf: () => failure("timeout", "unknown"),
      })
      .catch((error: UpstreamError) => error.fault);
    return `${ended} ${clock() - startMs}`;
  };
  /** Sends requests `everyMs` apart, and waits for all of them. */
  const series = async (count: number, everyMs: number, ...given: Parameters<typeof start>) => {
    const requests: Promise<string>[] = [];
    for (let i = 0; i < count; i += 1) {
      requests.push(start(...given));
      await advance(everyMs);
    }
    await advance(5_000);
    return await Promise.all(requests);
  };
  return { guard, signals, start, series, advance };
}

describe("a request to a store", () => {
  it("waits for a distant store, from the first request on", async ({ expect }) => {
    expect(await setUp().series(20, 400, 350)).toEqual(Array(20).fill("ok 350"));
  });

  it("gives up quickly on a store that was near, and then stops calling it", async ({ expect }) => {
    const { series } = setUp();
    await series(3, 10, 2);
    expect(await series(6, 300, NEVER)).toEqual([
      ...Array(5).fill("timeout 300"),
      "circuit_open 0",
    ]);
  });

  it("learns from a late response that a store has become slower", async ({ expect }) => {
    const { series } = setUp();
    await series(3, 10, 2);
    expect(await series(3, 1_000, 900)).toEqual(["timeout 300", "ok 900", "ok 900"]);
  });

  it("does not open the breaker when its caller waits less than the store needs", async ({
    expect,
  }) => {
    const { series } = setUp();
    await series(3, 1_000, 400);
    expect(await series(8, 300, NEVER, { timeoutMaxMs: 300 })).toEqual(
      Array(8).fill("timeout 300"),
    );
  });

  it("does not count the time in which it waits for a connection", async ({ expect }) => {
    const { series, start, advance } = setUp();
    await series(3, 200, 100);
    const queued = [100, 200, 300, 400, 500, NEVER].map((takesMs) => start(takesMs));
    const impatient = start(700, { timeoutMaxMs: 450 });
    await advance(1_000);
    expect((await Promise.all(queued)).slice(3)).toEqual(["ok 400", "ok 500", "timeout 800"]);
    expect(await impatient).toBe("timeout 450");
  });

  it("is aborted while the store is suspect, except for one every three seconds", async ({
    expect,
  }) => {
    const { series, signals } = setUp();
    await series(5, 1_000, NEVER, { timeoutMaxMs: 100 });
    expect(signals.map((signal) => signal?.aborted)).toEqual([undefined, true, true, false, true]);
  });
});
