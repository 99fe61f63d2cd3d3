import { describe, it } from "vitest";
import { deadlineAfter, STALLED_MS_MAX } from "../deadline.ts";
import type { UpstreamError } from "../errors.ts";
import { failure } from "../test/manual-clock.ts";
import { virtualTime } from "../test/virtual-time.ts";
import { type StoreRequest, storeLink, type Timeouts } from "./store-link.ts";

const NEVER = 1e9;

function setUp() {
  const { clock, after, sleep, advance, stall } = virtualTime();
  const link = storeLink({ dependency: "redis", clock });
  const signals: (AbortSignal | null)[] = [];
  /** Resolves to how the request ended, and after how many milliseconds. */
  const start = async (
    takesMs: number,
    timeouts: Partial<Pick<StoreRequest<string>, keyof Timeouts | "deadlines">> = {},
  ) => {
    const startMs = clock();
    const ended = await link
      .request({
        timeoutMs: 300,
        timeoutMaxMs: 5_000,
        deadlines: [deadlineAfter(clock, 5_000)],
        ...timeouts,
        after,
        async send(signal) {
          signals.push(signal);
          await sleep(takesMs);
          return "ok";
        },
        probe: () => sleep(takesMs),
        toFailure: () => failure("timeout", "unknown"),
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
  return { signals, start, series, advance, stall, link, clock };
}

describe("a request to a store", () => {
  it("waits for a distant store, from the first request on", async ({ expect }) => {
    expect(await setUp().series(20, 400, 350)).toEqual(Array(20).fill("ok 350"));
  });

  it("times out quickly on a nearby store, however often it has hung", async ({ expect }) => {
    const { series } = setUp();
    await series(3, 10, 2);
    expect(await series(6, 300, NEVER)).toEqual(Array(6).fill("timeout 300"));
  });

  it("learns from a late response that a store has become slower", async ({ expect }) => {
    const { series } = setUp();
    await series(3, 10, 2);
    expect(await series(3, 1_000, 900)).toEqual(["timeout 300", "ok 900", "ok 900"]);
  });

  it.for([
    [299, "up"],
    [300, "hanging"],
  ] as const)(
    "that times out after %i ms leaves the store %s",
    async ([timeoutMaxMs, state], { expect }) => {
      const { start, advance, link } = setUp();
      for (let i = 0; i < 5; i += 1)
        await Promise.all([start(NEVER, { timeoutMaxMs }), advance(300)]);
      expect(link.outage.state()).toBe(state);
    },
  );

  it("causes no outage when its caller waits less than the store needs", async ({ expect }) => {
    const { start, advance, link, clock } = setUp();
    for (let i = 0; i < 40; i += 1) {
      const [ended] = await Promise.all([start(400, { timeoutMaxMs: 300 }), advance(300)]);
      const read = { ...deadlineAfter(clock, 5_000), isRead: true };
      expect([ended, link.outage.isDownFor(read)]).toEqual(["timeout 300", false]);
    }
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

  it("is aborted at its timeout, except for one at a time, which ends after three seconds", async ({
    expect,
  }) => {
    const { start, advance, signals } = setUp();
    const aborted = () => signals.map((signal) => signal?.aborted);
    for (let i = 0; i < 3; i += 1) {
      void start(NEVER, { timeoutMaxMs: 100 });
      await advance(900);
    }
    expect(aborted()).toEqual([false, true, true]);
    await advance(300);
    expect(aborted()).toEqual([true, true, true]);
  });

  it("is not aborted once it has its response", async ({ expect }) => {
    const { series, signals } = setUp();
    expect(await series(1, 0, 200, { timeoutMaxMs: 100 })).toEqual(["timeout 100"]);
    expect(signals[0]?.aborted).toBe(false);
  });
});

describe("a request while the isolate computes", () => {
  it("gets its response, and counts the stall against neither store nor deadline", async ({
    expect,
  }) => {
    const { series, start, advance, stall, link, clock } = setUp();
    await series(3, 10, 2);
    const deadline = deadlineAfter(clock, 1_000);
    const timeouts = { timeoutMaxMs: 1_000, deadlines: [deadline] };
    const requests = [start(2_010, timeouts), start(2_010, timeouts)];
    stall(2_000);
    await advance(10);
    expect(await Promise.all(requests)).toEqual(["ok 2010", "ok 2010"]);
    expect(link.roundTrip.smoothedMs()).toBe(2);
    // The stall is detected from the timers' first step onward, and counts once.
    expect(deadline.remainingMs()).toBe(890);
    expect(deadline.expiresAtMs).toBeLessThan(clock());
  });

  it("ignores the round trip of a response that is read before the overdue timer", async ({
    expect,
  }) => {
    const { series, start, advance, stall, link } = setUp();
    await series(3, 10, 2);
    const request = start(2);
    stall(1_000);
    await advance(0);
    expect([await request, link.roundTrip.smoothedMs()]).toEqual(["ok 1000", 2]);
  });

  it("still ends if the isolate is always busy", async ({ expect }) => {
    const { start, advance, stall } = setUp();
    const request = start(NEVER);
    for (let i = 0; i < 30; i += 1) {
      stall(1_000);
      await advance(0);
    }
    const [fault, ms] = (await request).split(" ");
    expect(fault).toBe("timeout");
    expect(Number(ms)).toBeLessThan(2 * STALLED_MS_MAX);
  });
});

// Virtual time is frozen while code runs, like Cloudflare's clock. Earlier computation then looks like a slow response.
describe("a request that fails open, on a frozen clock", () => {
  const FAILS_OPEN = { failsOpen: true, timeoutMaxMs: 1_600 };

  it("waits as long as it can for a store that has been responding", async ({ expect }) => {
    const { series } = setUp();
    await series(3, 10, 2);
    expect(await series(1, 0, 1_500, FAILS_OPEN)).toEqual(["ok 1500"]);
  });

  it("gives up quickly once the store has missed a timeout", async ({ expect }) => {
    const { series } = setUp();
    await series(3, 10, 2);
    expect(await series(2, 2_000, NEVER, FAILS_OPEN)).toEqual(["timeout 1600", "timeout 300"]);
  });
});

it("gives no grace period on a running clock", ({ expect }) => {
  const link = storeLink({ dependency: "redis", clock: Date.now });
  expect(link.graceMs({ timeoutMs: 300, timeoutMaxMs: 1_600, failsOpen: true })).toBe(0);
});
