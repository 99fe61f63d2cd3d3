/**
 * @module
 * The limiter far from its store, in virtual time. The store is the real logic of `LimitCounter`; the code under test
 * sits above the store, and is the same for Redis.
 */
import { Hono } from "hono";
import { describe, it } from "vitest";
import { TIMEOUT_MAX_MS } from "../../../shared/kernel/store-calls/round-trip-time.ts";
import { virtualTime } from "../../../shared/kernel/test/virtual-time.ts";
import { check, checkByName } from "../check.ts";
import { rateLimit } from "../middleware.ts";
import { putPolicy } from "../policies.ts";
import { ALGORITHMS, type Policy, type PolicyDefinition } from "../policy.ts";
import { resetUsage } from "../usage.ts";
import { type ConnectionOptions, createFixture, definitionOf, MONTH_MS } from "./fixture.ts";
import { TestObjects } from "./stores/both-stores.ts";

const NEVER = 1e9;

const NO_REDIS = { url: "http://127.0.0.1:1", token: "unused" };

function setUp(definition: Partial<PolicyDefinition>, roundTripMs: number) {
  // In the future, because rows expire by the clock of the machine.
  const { clock, after, sleep, advance } = virtualTime(Date.UTC(2100, 0, 1));
  const network = { roundTripMs };
  const carry: ConnectionOptions["carry"] = async (_, send) => {
    const oneWayMs = network.roundTripMs / 2;
    await sleep(oneWayMs);
    const reply = await send();
    await sleep(oneWayMs);
    return reply;
  };
  const store = new TestObjects();
  const lookup = store.lookup({ storeClock: clock, carry });
  const objects = { spent: store.spent, lookup: () => lookup };
  const fixture = createFixture(NO_REDIS, { clock, sleep, after, objects });
  const policy: Policy = { ...definitionOf(definition), name: "api", revision: 1 };
  const start = async (cost = 1, timeoutMs?: number) => {
    const startMs = clock();
    const decision = await check({ ...fixture.request(), timeoutMs }, [
      { policy, key: "ann", cost },
    ]);
    const judged = decision.kind === "judged" && (decision.allowed ? "allowed" : "rejected");
    return { result: judged || decision.kind, tookMs: clock() - startMs };
  };
  const finish = async <Result>(work: Promise<Result>, ms = 3 * roundTripMs) => {
    await advance(ms);
    return await work;
  };
  const exhaust = async () => {
    await finish(start(policy.burst), roundTripMs);
    await finish(start(), roundTripMs);
  };
  /** Returns how many were allowed, and how many calls reached the store. */
  const flood = async (count: number, everyMs: number) => {
    const before = store.spent.calls;
    const checks: ReturnType<typeof start>[] = [];
    for (let i = 0; i < count; i += 1) {
      checks.push(start());
      if (everyMs > 0) await advance(everyMs);
    }
    const results = await finish(Promise.all(checks), 10 * roundTripMs);
    const allowed = results.filter(({ result }) => result !== "rejected").length;
    return { allowed, calls: store.spent.calls - before };
  };
  return { network, fixture, policy, start, finish, exhaust, flood, advance };
}

describe("a flood of checks for an exhausted key", () => {
  it.for(ALGORITHMS)(
    "costs one call a second while everything is rejected: %s",
    async (algorithm, { expect }) => {
      const { exhaust, flood } = setUp({ algorithm, windowMs: MONTH_MS }, 100);
      await exhaust();
      expect(await flood(300, 10)).toEqual({ allowed: 0, calls: 3 });
    },
  );

  it.for(ALGORITHMS)(
    "allows what the limit allows, with few extra calls: %s",
    async (algorithm, { expect }) => {
      const { exhaust, flood } = setUp({ algorithm, limit: 4, windowMs: 1_000 }, 100);
      await exhaust();
      const { allowed, calls } = await flood(320, 10);
      expect(allowed).toBeGreaterThanOrEqual(algorithm === "sliding-window" ? 10 : 12);
      expect(calls).toBeLessThanOrEqual(3 * allowed);
    },
  );

  it("keeps up with a limit that regains several units per round trip", async ({ expect }) => {
    const { flood } = setUp({ limit: 50, windowMs: 1_000, burst: 5 }, 100);
    await flood(10, 0);
    const { allowed, calls } = await flood(400, 5);
    expect(allowed).toBeGreaterThanOrEqual(100);
    expect(calls).toBeLessThan(200);
  });

  it("sends a burst without delay once its units have refilled", async ({ expect }) => {
    const { exhaust, start, finish, advance } = setUp({ limit: 10, windowMs: 5_000 }, 100);
    await exhaust();
    await advance(5_000);
    const burst = await finish(Promise.all(Array.from({ length: 10 }, () => start())));
    expect(burst).toEqual(Array(10).fill({ result: "allowed", tookMs: 100 }));
  });

  it("allows a whole burst a second after another isolate's reset", async ({ expect }) => {
    const { exhaust, flood, finish, fixture, policy } = setUp({ windowMs: MONTH_MS }, 100);
    await exhaust();
    await finish(resetUsage(fixture.newIsolate().request(), policy, "ann"), 1_000);
    expect((await flood(30, 0)).allowed).toBe(10);
  });

  it("does not share a slow rejection with a check that arrives a second after a reset", async ({
    expect,
  }) => {
    const { exhaust, start, finish, advance, network, fixture, policy } = setUp(
      { windowMs: MONTH_MS },
      800,
    );
    await exhaust();
    await advance(1_000);
    network.roundTripMs = 2_200;
    const slow = start();
    await advance(1_101);
    network.roundTripMs = 10;
    await finish(resetUsage(fixture.newIsolate().request(), policy, "ann"), 1_010);
    const results = await finish(Promise.all([slow, start()]));
    expect(results.map(({ result }) => result)).toEqual(["rejected", "allowed"]);
  });

  it.for([
    ["in flight", 60],
    ["cached", 110],
  ] as const)(
    "follows a raised limit once the cached policy expires, although a rejection is %s",
    async ([, laterMs], { expect }) => {
      const { finish, advance, fixture, policy } = setUp({ windowMs: MONTH_MS }, 100);
      const isAllowed = async (cost = 1) => {
        const decision = await checkByName(fixture.request(), [
          { policy: "api", key: "ann", cost },
        ]);
        return decision.kind === "judged" && decision.allowed;
      };
      await finish(putPolicy(fixture.request(), "api", policy), 100);
      await finish(isAllowed(10), 100);
      await finish(isAllowed(), 100);
      const raised = { ...policy, limit: 50, burst: 50 };
      await finish(putPolicy(fixture.newIsolate().request(), "api", raised), 100);
      // The old policy stays cached for 50 ms more.
      await advance(4_550);
      const before = isAllowed();
      await advance(laterMs);
      expect(await finish(Promise.all([before, isAllowed()]), 1_000)).toEqual([false, true]);
    },
  );

  it("does not share a rejection from before this isolate's own reset", async ({ expect }) => {
    const { exhaust, start, finish, advance, network, fixture, policy } = setUp(
      { windowMs: MONTH_MS },
      100,
    );
    await exhaust();
    await advance(1_000);
    const before = start();
    await advance(60);
    network.roundTripMs = 10;
    await finish(resetUsage(fixture.request(), policy, "ann"), 10);
    const results = await finish(Promise.all([before, start()]));
    expect(results.map(({ result }) => result)).toEqual(["rejected", "allowed"]);
  });

  it("rejects no cheap check because an expensive one was rejected", async ({ expect }) => {
    const { start, finish, advance } = setUp({ windowMs: MONTH_MS }, 100);
    await finish(start(9));
    await finish(start(5));
    await advance(1_000);
    const checks = await finish(Promise.all([5, 6, 0, 1].map((cost) => start(cost))));
    expect(checks.map(({ result }) => result)).toEqual([
      "rejected",
      "rejected",
      "allowed",
      "allowed",
    ]);
    expect(checks[2]?.tookMs).toBe(100);
  });

  it("sends the next check as soon as the one in flight has timed out", async ({ expect }) => {
    const { exhaust, start, finish, advance, network } = setUp(
      { windowMs: MONTH_MS, onError: "open" },
      100,
    );
    await exhaust();
    await advance(1_000);
    network.roundTripMs = NEVER;
    const first = start(1, 50);
    await advance(1);
    network.roundTripMs = 100;
    expect(await finish(Promise.all([first, start()]))).toEqual([
      { result: "let_pass", tookMs: 50 },
      { result: "rejected", tookMs: 152 },
    ]);
  });

  it("does not wait long for a check that never ends", async ({ expect }) => {
    const { exhaust, start, finish, advance, network } = setUp({ windowMs: MONTH_MS }, 100);
    await exhaust();
    await advance(1_000);
    network.roundTripMs = NEVER;
    void start();
    await advance(1);
    network.roundTripMs = 100;
    expect(await finish(start(), 600)).toEqual({ result: "rejected", tookMs: 503 });
    await advance(1_000);
    expect(await finish(start(), 600)).toEqual({ result: "rejected", tookMs: 100 });
  });
});

describe("a limiter that fails open", () => {
  const OPEN = { limit: 2, windowMs: MONTH_MS, onError: "open" } as const;

  it.for([150, 350, 1_000])("keeps limiting at %i ms", async (roundTripMs, { expect }) => {
    const { flood } = setUp(OPEN, roundTripMs);
    expect((await flood(10, 1_100)).allowed).toBe(2);
  });

  it("does not spend the time that a check needs on waiting for its turn", async ({ expect }) => {
    const { exhaust, start, finish, advance, network } = setUp(OPEN, 100);
    await exhaust();
    await advance(1_000);
    network.roundTripMs = NEVER;
    void start();
    await advance(1);
    network.roundTripMs = 100;
    const checks = await finish(Promise.all(Array.from({ length: 5 }, () => start(1, 150))));
    expect(checks.map(({ result }) => result)).toEqual(Array(5).fill("rejected"));
  });

  // Like Cloudflare's clock, virtual time does not advance during any computation before the check.
  it("waits for the maximum timeout the first time that a response is missing", async ({
    expect,
  }) => {
    const { start, finish, network } = setUp(OPEN, 2);
    await finish(start());
    network.roundTripMs = NEVER;
    expect(await finish(Promise.all([start(), start(1, 50)]), 5_000)).toEqual(
      [TIMEOUT_MAX_MS, 50].map((tookMs) => ({ result: "let_pass", tookMs })),
    );
  });

  it("fails open after 300 ms once a nearby store has stopped responding, or after `timeoutMs`", async ({
    expect,
  }) => {
    const { start, finish, network } = setUp(OPEN, 2);
    await finish(start());
    network.roundTripMs = NEVER;
    await finish(start(), 5_000);
    expect(await finish(Promise.all([start(), start(1, 50), start(1, 5_000)]), 5_000)).toEqual(
      [300, 50, 5_000].map((tookMs) => ({ result: "let_pass", tookMs })),
    );
  });

  it("takes `timeoutMs` from the options of the middleware", async ({ expect }) => {
    const { finish, fixture } = setUp(OPEN, 100);
    const policies = [{ name: "api", algorithm: "gcra", ...OPEN }] as const;
    const limiter = rateLimit({ policies, access: () => fixture.request(), timeoutMs: 50 });
    const app = new Hono().get("/", limiter, (c) => c.text("served"));
    const response = await finish(Promise.resolve(app.request("/")));
    expect(response.headers.get("Kv-Limiter")).toBe("fail-open");
    expect(() => rateLimit({ policies, timeoutMs: 0 })).toThrow("from 1 to 9000, not 0");
  });
});
