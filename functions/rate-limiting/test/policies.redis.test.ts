import { beforeEach, describe, it } from "vitest";
import { FaultyLink } from "../../../local/testing/faults/faulty-link.ts";
import { stoppedTime } from "../../../local/testing/faults/stopped-time.ts";
import { useDirectRedis, useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { FAULTS, withFault } from "../../../local/testing/write-contract.ts";
import type { RedisPort } from "../../../shared/redis/port.ts";
import { checkByName } from "../check.ts";
import { deletePolicy, listPolicies, POLICIES_MAX, putPolicy, readPolicy } from "../policies.ts";
import { createCalls } from "./calls.ts";
import { createFixture, definitionOf, type Fixture } from "./fixture.ts";
import { itOnBothStores } from "./stores/both-stores.ts";

const { redis, direct } = useTestStores("redis");
const port = useDirectRedis(redis);
let fixture: Fixture;

beforeEach(() => {
  fixture = createFixture(redis);
});

const put = (name: string, definition = {}) =>
  putPolicy(fixture.request(), name, definitionOf(definition));

describe("a policy", () => {
  itOnBothStores(
    "gets a new revision when it is created or changed, and only then",
    async ({ expect }) => {
      expect(await put("a")).toMatchObject({ kind: "created", policy: { name: "a", revision: 1 } });
      expect(await put("a")).toMatchObject({ kind: "unchanged", policy: { revision: 1 } });
      expect(await put("b")).toMatchObject({ kind: "created", policy: { revision: 2 } });
      const changed = { limit: 5, windowMs: 7, burst: 9, onError: "open" } as const;
      expect(await put("a", changed)).toEqual({
        kind: "changed",
        policy: { name: "a", algorithm: "gcra", revision: 3, since: 1, ...changed },
      });
      expect(await readPolicy(fixture.request(), "a")).toMatchObject({ ...changed, revision: 3 });
      expect(await readPolicy(fixture.request(), "c")).toBeNull();
    },
  );

  it("is found even while a lagging replica lacks it", async ({ expect }) => {
    const wrap = (port: RedisPort): RedisPort => ({
      ...port,
      command: async (args, options) =>
        options?.mayBeBehind ? [null] : await port.command(args, options),
    });
    const world = createFixture(redis, { wrap });
    const policy = await createCalls(world).newPolicy();
    expect(await createCalls(world.newIsolate()).check(policy)).toMatchObject({ allowed: true });
    expect(await listPolicies(world.request())).toHaveLength(1);
  });

  itOnBothStores(
    "has a higher revision after it was deleted and created again",
    async ({ expect }) => {
      await put("a");
      await put("a", { limit: 3 });
      await deletePolicy(fixture.request(), "a");
      await deletePolicy(fixture.request(), "a");
      expect(await readPolicy(fixture.request(), "a")).toBeNull();
      expect(await put("a")).toMatchObject({ kind: "created", policy: { revision: 3 } });
    },
  );

  itOnBothStores(
    "cannot change its algorithm, nor what its counters depend on",
    async ({ expect }) => {
      await put("exact", { windowMs: 1_000 });
      expect(await put("exact", { windowMs: 2_000 })).toMatchObject({ kind: "changed" });
      expect(await put("exact", { algorithm: "token-bucket" })).toMatchObject({
        kind: "differs",
        policy: { algorithm: "gcra", revision: 2 },
      });
      const counted = { algorithm: "fixed-window", windowMs: 1_000 } as const;
      await put("counted", counted);
      expect(await put("counted", { ...counted, limit: 3, burst: 3 })).toMatchObject({
        kind: "changed",
      });
      expect(await put("counted", { ...counted, windowMs: 2_000 })).toMatchObject({
        kind: "differs",
        policy: { windowMs: 1_000, limit: 3 },
      });
      const bucket = { algorithm: "token-bucket", limit: 3, windowMs: 1_000, burst: 9 } as const;
      await put("bucket", bucket);
      expect(await put("bucket", { ...bucket, limit: 4 })).toMatchObject({ kind: "changed" });
      expect(await put("bucket", { ...bucket, burst: 8 })).toMatchObject({ kind: "changed" });
      expect(await put("bucket", { ...bucket, windowMs: 2_000 })).toMatchObject({
        kind: "differs",
        policy: { windowMs: 1_000, burst: 8 },
      });
    },
  );

  it("is one of at most a thousand, which are listed by name", async ({ expect }) => {
    await put("a");
    const { policies } = fixture.keys;
    const text = await direct.hget(policies, "a");
    const others = Array.from({ length: POLICIES_MAX - 1 }, (_, n) => [`p${n + 1}`, `${text}`]);
    await direct.hset(policies, others.flat());
    expect(await put("one-more")).toEqual({ kind: "too_many" });
    expect(await put("a", { limit: 3 })).toMatchObject({ kind: "changed" });
    const names = (await listPolicies(fixture.request())).map(({ name }) => name);
    expect(names).toHaveLength(POLICIES_MAX);
    expect(names).toEqual([...names].sort());
    await deletePolicy(fixture.request(), "p1");
    expect(await put("one-more")).toMatchObject({ kind: "created" });
  });

  it("that is malformed in the store counts as a failure of the store", async ({ expect }) => {
    await direct.hset(fixture.keys.policies, "bad", "1 2 gcra 1 1 1 closed");
    const garbage = { fault: "garbage", outcome: "not_applied" };
    await expect(readPolicy(fixture.request(), "bad")).rejects.toMatchObject(garbage);
    await expect(listPolicies(fixture.request())).rejects.toMatchObject(garbage);
  });
});

describe("a change of a policy under faults", () => {
  const LATE = FAULTS["arrives after the second attempt"];
  let link: FaultyLink;

  beforeEach(() => {
    link = new FaultyLink();
    fixture = createFixture(link.redis(port), link);
  });

  for (const [what, fault] of Object.entries(FAULTS)) {
    itOnBothStores(`takes effect once when its first attempt ${what}`, async ({ expect }) => {
      await put("a");
      const changed = await withFault(link, fault, () => put("a", { limit: 3 }));
      expect(changed).toMatchObject({ kind: "changed", policy: { revision: 2, limit: 3 } });
      await withFault(link, fault, () => deletePolicy(fixture.request(), "a"));
      await link.deliverLate();
      expect(await readPolicy(fixture.request(), "a")).toBeNull();
    });
  }

  itOnBothStores("does not undo a newer one when it arrives late", async ({ expect }) => {
    await put("a", { limit: 1 });
    const changed = await withFault(link, LATE, () => put("a", { limit: 2 }));
    expect(changed).toMatchObject({ kind: "changed" });
    await put("a", { limit: 3 });
    await link.deliverLate();
    expect(await readPolicy(fixture.request(), "a")).toMatchObject({ limit: 3 });
  });

  itOnBothStores(
    "does not delete a newer policy when a deletion arrives again late",
    async ({ expect }) => {
      await put("a");
      await withFault(link, LATE, () => deletePolicy(fixture.request(), "a"));
      await put("a");
      await link.deliverLate();
      expect(await readPolicy(fixture.request(), "a")).not.toBeNull();
    },
  );

  itOnBothStores("has no effect when it arrives after its deadline", async ({ expect }) => {
    await put("a");
    link.faults.add({ target: "*", ...LATE });
    const late = () => fixture.request({ deadlineMs: 400 });
    const unknown = { fault: "timeout", outcome: "unknown" };
    const change = () => putPolicy(late(), "a", definitionOf({ limit: 3 }));
    await expect(link.run(change)).rejects.toMatchObject(unknown);
    await expect(link.run(() => deletePolicy(late(), "a"))).rejects.toMatchObject(unknown);
    await link.holdLate()();
    expect(await readPolicy(fixture.request(), "a")).toMatchObject({ limit: 10, revision: 1 });
  });
});

describe("a change of a policy", () => {
  it("leaves only operation ids, and they expire", async ({ expect }) => {
    const startMs = Date.now();
    await put("a");
    await deletePolicy(fixture.request(), "a");
    const operations = await direct.keys(`${fixture.keys.operation("")}*`);
    expect(operations).toHaveLength(2);
    for (const key of operations) {
      const leftMs = await direct.pttl(key);
      expect(leftMs).toBeGreaterThan(10_000 - (Date.now() - startMs));
      expect(leftMs).toBeLessThanOrEqual(11_000);
    }
  });
});

describe("an isolate", () => {
  itOnBothStores(
    "uses its cached policy until a key has been checked against a newer one",
    async ({ expect }) => {
      const calls = createCalls(fixture);
      const other = fixture.newIsolate();
      const policy = await calls.newPolicy({ limit: 10, windowMs: 3_600_000 });
      const ask = (key: string) => checkByName(other.request(), [{ policy, key, cost: 1 }]);
      expect(await ask("ann")).toMatchObject({ results: [{ verdict: { limit: 10 } }] });
      await calls.change(policy, { limit: 5, windowMs: 3_600_000 });
      expect(await ask("bob")).toMatchObject({ results: [{ verdict: { limit: 10 } }] });
      await calls.check(policy, "ann");
      expect(await ask("ann")).toMatchObject({
        results: [{ verdict: { limit: 5, remaining: 2 } }],
      });
      expect(await ask("eve")).toMatchObject({ results: [{ verdict: { limit: 5 } }] });
    },
  );

  it("caches a policy for five seconds from the request, however late the reply arrived", async ({
    expect,
  }) => {
    const calls = createCalls(fixture);
    const other = fixture.newIsolate();
    const policy = await calls.newPolicy({ limit: 10 });
    const limit = async () => {
      const decision = await checkByName(other.request(), [{ policy, key: "ann", cost: 1 }]);
      return decision.kind === "judged" ? decision.results[0]?.verdict.limit : decision.kind;
    };
    const late = { target: "main", kind: "delay-response", delayMs: 600, count: 1 } as const;
    redis.faults.add({ ...late, command: "HMGET" });
    expect(await limit()).toBe(10);
    await calls.change(policy, { limit: 5 });
    other.setAhead(4_500);
    expect(await limit()).toBe(5);
    redis.faults.add({ ...late, command: "EVALSHA" });
    await putPolicy(other.request(), policy, definitionOf({ limit: 6 }));
    await calls.change(policy, { limit: 7 });
    other.setAhead(9_000);
    expect(await limit()).toBe(7);
  });

  itOnBothStores("caches a policy for five seconds", async ({ expect }) => {
    fixture = createFixture(redis, stoppedTime());
    const calls = createCalls(fixture);
    const other = fixture.newIsolate();
    const policy = await calls.newPolicy({ limit: 10 });
    const limit = async (key: string) => {
      const decision = await checkByName(other.request(), [{ policy, key, cost: 1 }]);
      return decision.kind === "judged" ? decision.results[0]?.verdict.limit : decision.kind;
    };
    expect(await limit("a")).toBe(10);
    await calls.change(policy, { limit: 5 });
    other.setAhead(4_900);
    expect(await limit("b")).toBe(10);
    other.setAhead(5_100);
    expect(await limit("c")).toBe(5);
  });
});
