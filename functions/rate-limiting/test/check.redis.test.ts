import { beforeEach, describe, it } from "vitest";
import { FaultyLink } from "../../../local/testing/faults/faulty-link.ts";
import { stoppedTime } from "../../../local/testing/faults/stopped-time.ts";
import { inTime } from "../../../local/testing/faults/within-deadline.ts";
import { useDirectRedis, useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { FAULTS, withFault } from "../../../local/testing/write-contract.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import { checkByName, FAIL_OPEN_TIMEOUT_MS, RESPONSE_MARGIN_MS } from "../check.ts";
import { readPolicy } from "../policies.ts";
import { ALGORITHMS } from "../policy.ts";
import { readUsage, resetUsage } from "../usage.ts";
import { createCalls } from "./calls.ts";
import { createFixture, type Fixture, MONTH_MS } from "./fixture.ts";
import { itOnBothStores, roundTrips } from "./stores/both-stores.ts";

const HOUR_MS = 3_600_000;

const { redis } = useTestStores("redis");
const port = useDirectRedis(redis);
let fixture: Fixture;
let calls: ReturnType<typeof createCalls>;

beforeEach(() => {
  fixture = createFixture(redis);
  calls = createCalls(fixture);
});

const trips = (work: () => Promise<unknown>) => roundTrips(redis, work);

const ask = (policies: readonly string[], key = "ann", cost = 1) =>
  checkByName(
    fixture.request(),
    policies.map((policy) => ({ policy, key, cost })),
  );

async function usage(policy: string, key = "ann") {
  const found = await readPolicy(fixture.request(), policy);
  if (found === null) throw new Error("no policy");
  return await readUsage(fixture.request(), found, key);
}

describe("a decision", () => {
  itOnBothStores(
    "takes one round trip with cached policies, and two without",
    async ({ expect }) => {
      const [a, b] = [await calls.newPolicy(), await calls.newPolicy()];
      await ask([a, b]);
      expect(await trips(() => ask([a]))).toBe(1);
      expect(await trips(() => ask([a, b]))).toBe(1);
      fixture = fixture.newIsolate();
      expect(await trips(() => ask([a, b]))).toBe(2);
    },
  );

  itOnBothStores(
    "is rejected when a policy is missing, when algorithms do not combine, and when the cost can never pass",
    async ({ expect }) => {
      const gcra = await calls.newPolicy({ limit: 10, burst: 5 });
      const fixed = await calls.newPolicy({ algorithm: "fixed-window", limit: 10, burst: 10 });
      expect(await ask(["no-such"])).toEqual({ kind: "no_such_policy", checkIndex: 0 });
      expect(await ask([gcra, "no-such"])).toEqual({ kind: "no_such_policy", checkIndex: 1 });
      expect(await ask([gcra, fixed])).toEqual({ kind: "not_combinable", checkIndex: 1 });
      expect(await ask([gcra], "ann", 6)).toEqual({
        kind: "cost_too_high",
        checkIndex: 0,
        costMax: 5,
      });
      expect(await ask([gcra], "ann", 5)).toMatchObject({ allowed: true });
      expect(await ask([fixed], "ann", 11)).toMatchObject({ kind: "cost_too_high", costMax: 10 });
      expect(await ask([fixed], "ann", 10)).toMatchObject({ allowed: true });
    },
  );
});

describe("a rejected check", () => {
  beforeEach(() => {
    const { clock } = stoppedTime();
    fixture = createFixture(redis, { clock, storeClock: clock });
    calls = createCalls(fixture);
  });

  itOnBothStores(
    "is rejected again without a round trip, with the remaining delay",
    async ({ expect }) => {
      const policy = await calls.newPolicy({ limit: 2, windowMs: HOUR_MS });
      await calls.check(policy, "ann", 2);
      const first = await calls.check(policy);
      expect(first.allowed).toBe(false);
      expect(first.retryAfterMs).toBe(HOUR_MS / 2);
      fixture.setAhead(400);
      let again = first;
      expect(
        await trips(async () => {
          again = await calls.check(policy);
        }),
      ).toBe(0);
      expect(again).toMatchObject({ allowed: false, limit: 2, remaining: 0 });
      expect(first.retryAfterMs - again.retryAfterMs).toBe(400);
      expect(first.resetMs - again.resetMs).toBe(first.retryAfterMs - again.retryAfterMs);
      fixture.setAhead(1_100);
      expect(await trips(() => calls.check(policy))).toBe(1);
    },
  );

  itOnBothStores(
    "calls the store again for a lower cost, and at the retry time",
    async ({ expect }) => {
      const policy = await calls.newPolicy({ limit: 10, windowMs: 2_000 });
      await calls.check(policy, "ann", 9);
      expect(await calls.check(policy, "ann", 3)).toMatchObject({ allowed: false });
      expect(await trips(() => calls.check(policy, "ann", 4))).toBe(0);
      let cheaper = { allowed: false };
      expect(
        await trips(async () => {
          cheaper = await calls.check(policy, "ann", 1);
        }),
      ).toBe(1);
      expect(cheaper.allowed).toBe(true);
      fixture.setAhead(700);
      expect(await trips(() => calls.check(policy, "ann", 3))).toBe(1);
    },
  );

  itOnBothStores("is cached only for the same policies and key", async ({ expect }) => {
    const wide = await calls.newPolicy({ limit: 100, windowMs: HOUR_MS });
    const narrow = await calls.newPolicy({ limit: 1, windowMs: HOUR_MS });
    await ask([wide, narrow]);
    expect(await ask([wide, narrow])).toMatchObject({ allowed: false });
    expect(await trips(() => ask([wide, narrow]))).toBe(0);
    expect(await trips(() => ask([wide]))).toBe(1);
    expect(await trips(() => ask([wide, narrow], "bob"))).toBe(1);
  });

  itOnBothStores("is rejected from memory with every algorithm", async ({ expect }) => {
    for (const algorithm of ALGORITHMS) {
      const policy = await calls.newPolicy({ algorithm, limit: 2, windowMs: MONTH_MS });
      await calls.check(policy, "ann", 2);
      await calls.check(policy);
      expect(await trips(() => calls.check(policy))).toBe(0);
      // For these algorithms, only the store can compute the retry delay of a higher cost.
      const isOpaque = algorithm === "sliding-window" || algorithm === "token-bucket";
      expect(await trips(() => calls.check(policy, "ann", 2))).toBe(isOpaque ? 1 : 0);
    }
  });

  it("never gets a cached retry delay that is too short, however slow the store was", async ({
    expect,
  }) => {
    fixture = createFixture(redis);
    calls = createCalls(fixture);
    const policy = await calls.newPolicy({ limit: 1, windowMs: HOUR_MS });
    await calls.check(policy);
    redis.faults.add({ target: "main", kind: "delay", delayMs: 600, count: 1 });
    const first = await calls.check(policy);
    const again = await calls.check(policy);
    const { retryAfterMs } = await usage(policy);
    expect(first.retryAfterMs).toBeGreaterThanOrEqual(again.retryAfterMs);
    expect(again.retryAfterMs).toBeGreaterThanOrEqual(retryAfterMs);
    expect(again.resetMs).toBeGreaterThanOrEqual(retryAfterMs);
  });

  itOnBothStores(
    "is allowed immediately in this isolate when the limit is raised",
    async ({ expect }) => {
      const policy = await calls.newPolicy({ limit: 1, windowMs: HOUR_MS });
      const other = createCalls(fixture.newIsolate());
      expect(await calls.concurrentPasses(policy, 2)).toBe(1);
      expect(await other.concurrentPasses(policy, 2)).toBe(0);
      await calls.change(policy, { limit: 2, windowMs: HOUR_MS });
      expect(await calls.concurrentPasses(policy, 2)).toBe(1);
      expect(await calls.check(policy)).toMatchObject({ allowed: false, limit: 2 });
      expect(await trips(() => calls.check(policy))).toBe(0);
    },
  );

  itOnBothStores("is allowed immediately in this isolate after a reset", async ({ expect }) => {
    for (const algorithm of ["gcra", "fixed-window", "sliding-window", "token-bucket"] as const) {
      const policy = await calls.newPolicy({ algorithm, limit: 2, windowMs: HOUR_MS });
      expect(await calls.concurrentPasses(policy, 3)).toBe(2);
      const found = await readPolicy(fixture.request(), policy);
      if (found === null) throw new Error("no policy");
      await calls.check(policy, "bob", 2);
      await resetUsage(fixture.request(), found, "ann");
      expect(await usage(policy), algorithm).toMatchObject({ allowed: true, remaining: 2 });
      expect(await calls.concurrentPasses(policy, 3), algorithm).toBe(2);
      expect(await usage(policy, "bob"), algorithm).toMatchObject({ remaining: 0 });
    }
  });
});

describe("a reset", () => {
  let link: FaultyLink;
  beforeEach(() => {
    link = new FaultyLink();
    fixture = createFixture(link.redis(port), link);
    calls = createCalls(fixture);
  });

  it("that arrives late does not clear newer usage", async ({ expect }) => {
    const policy = await calls.newPolicy({ limit: 2, windowMs: HOUR_MS });
    const found = await readPolicy(fixture.request(), policy);
    if (found === null) throw new Error("no policy");
    await withFault(link, FAULTS["arrives after the second attempt"], () =>
      resetUsage(fixture.request(), found, "ann"),
    );
    await calls.check(policy, "ann", 2);
    await link.deliverLate();
    expect(await usage(policy)).toMatchObject({ allowed: false });
  });

  it("that arrives after its deadline changes nothing", async ({ expect }) => {
    const policy = await calls.newPolicy({ limit: 2, windowMs: HOUR_MS });
    const found = await readPolicy(fixture.request(), policy);
    if (found === null) throw new Error("no policy");
    await calls.check(policy, "ann", 2);
    link.faults.add({ target: "*", kind: "delay", delayMs: 800 });
    const reset = () => resetUsage(fixture.request({ deadlineMs: 400 }), found, "ann");
    await expect(link.run(reset)).rejects.toMatchObject({ outcome: "unknown" });
    await link.holdLate()();
    expect(await usage(policy)).toMatchObject({ allowed: false });
  });
});

describe("an unresponsive store", () => {
  const cases = [
    { kind: "drop-response", charged: 1 },
    { kind: "drop-request", charged: 0 },
    { kind: "garbage", charged: 1 },
    { kind: "error", charged: 0 },
  ] as const;
  for (const { kind, charged } of cases) {
    it(`is called once (${kind}), and a charge stays in effect`, async ({ expect }) => {
      const open = await calls.newPolicy({ windowMs: HOUR_MS, onError: "open" });
      const closed = await calls.newPolicy({ windowMs: HOUR_MS });
      for (const policy of [open, closed]) await calls.check(policy, "warm");
      redis.faults.add({ target: "main", command: "EVALSHA", kind, count: 2 });
      expect(await ask([open])).toMatchObject({ kind: "let_pass", policies: [{ name: open }] });
      await expect(ask([closed])).rejects.toMatchObject({ dependency: "redis" });
      redis.faults.clear();
      for (const policy of [open, closed]) {
        expect(await usage(policy)).toMatchObject({ remaining: 10 - charged });
      }
    });
  }

  it("delays no check beyond its budget, and one closed policy is enough to fail it", async ({
    expect,
  }) => {
    const open = await calls.newPolicy({ onError: "open" });
    const closed = await calls.newPolicy();
    for (const policy of [open, closed]) await calls.check(policy, "warm");
    redis.faults.add({ target: "main", kind: "hang" });
    const deadlineMs = 1_500;
    const decide = async (policies: readonly string[]) => {
      const named = policies.map((policy) => ({ policy, key: "ann", cost: 1 }));
      const startedAtMs = Date.now();
      const kind = await checkByName(fixture.request({ deadlineMs }), named).then(
        (decision) => decision.kind,
        (error: unknown) => (error instanceof UpstreamError ? error.fault : error),
      );
      return { kind, tookMs: Date.now() - startedAtMs };
    };
    const first = await inTime(FAIL_OPEN_TIMEOUT_MS + 250, decide([open]));
    expect(first.kind).toBe("let_pass");
    expect(first.tookMs).toBeGreaterThanOrEqual(FAIL_OPEN_TIMEOUT_MS - 5);
    const second = await inTime(deadlineMs, decide([open, closed]));
    expect(second.kind).toBe("timeout");
    expect(second.tookMs).toBeGreaterThanOrEqual(deadlineMs - RESPONSE_MARGIN_MS - 5);
  });

  it("leaves the decision to the last known policies for ten minutes", async ({ expect }) => {
    const open = await calls.newPolicy({ onError: "open" });
    const closed = await calls.newPolicy();
    fixture.setAhead(60_000);
    redis.faults.add({ target: "main", kind: "refuse" });
    expect(await ask([open])).toMatchObject({ kind: "let_pass" });
    await expect(ask([closed])).rejects.toMatchObject({ fault: "unreachable" });
    await expect(ask([open, "never-seen"])).rejects.toThrow();
    fixture.setAhead(601_000);
    await expect(ask([open])).rejects.toThrow();
  });
});
