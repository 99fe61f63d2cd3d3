import { beforeEach, describe, it } from "vitest";
import { FaultyLink } from "../../../local/testing/faults/faulty-link.ts";
import { useDirectRedis, useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { FAULTS, withFault } from "../../../local/testing/write-contract.ts";
import { deletePolicy, listPolicies, putPolicy, readPolicy } from "../policies.ts";
import { type PolicyDefinition, toQuotaDefinition } from "../policy.ts";
import { createCalls } from "./calls.ts";
import { createFixture, definitionOf, type Fixture, MONTH_MS } from "./fixture.ts";
import { itOnBothStores } from "./stores/both-stores.ts";

const { redis, direct } = useTestStores("redis");
const port = useDirectRedis(redis);
let fixture: Fixture;

beforeEach(() => {
  fixture = createFixture(redis);
});

const put = (definition: Partial<PolicyDefinition>, revision?: number, name = "api") =>
  putPolicy(fixture.request(), name, definitionOf(definition), revision);

const read = (name = "api") => readPolicy(fixture.request(), name);

/** Compared as strings, 9 would be the highest. */
const ORDERS = [
  [2, 9, 10],
  [2, 10, 9],
  [9, 2, 10],
  [9, 10, 2],
  [10, 2, 9],
  [10, 9, 2],
];

describe("definitions of a policy with revisions", () => {
  itOnBothStores("keep the highest revision, in any order", async ({ expect }) => {
    for (const order of ORDERS) {
      const name = order.join("-");
      let highest = 0;
      for (const revision of order) {
        const later = revision > highest ? "changed" : "unchanged";
        const kind = highest === 0 ? "created" : later;
        highest = Math.max(highest, revision);
        const policy = { limit: highest, definitionRevision: highest };
        expect(await put({ limit: revision }, revision, name)).toMatchObject({ kind, policy });
        expect(await read(name)).toMatchObject(policy);
      }
    }
  });

  itOnBothStores("keep the highest revision when they arrive concurrently", async ({ expect }) => {
    const puts = await Promise.all(ORDERS.flat().map((n) => put({ limit: n }, n)));
    expect(puts.filter(({ kind }) => kind === "created")).toHaveLength(1);
    expect(await listPolicies(fixture.request())).toMatchObject([
      { limit: 10, definitionRevision: 10 },
    ]);
  });

  itOnBothStores(
    "apply when they change, unless both name a revision and theirs is lower",
    async ({ expect }) => {
      const steps = [
        // The limit and revision that are declared, then those in force.
        [5, 0, 5, undefined],
        [6, 0, 6, undefined],
        [7, 3, 7, 3],
        [8, 3, 8, 3],
        [9, 2, 8, 3],
        [8, 0, 8, 3],
        [4, 0, 4, undefined],
        [9, 2, 9, 2],
      ] as const;
      for (const [limit, revision, ...inForce] of steps) {
        await put({ limit }, revision);
        const policy = await read();
        expect([policy?.limit, policy?.definitionRevision]).toEqual(inForce);
      }
    },
  );

  itOnBothStores("count how often two of them replace each other in a row", async ({ expect }) => {
    const counts = [];
    for (const limit of [1, 2, 1, 1, 2, 1, 3]) {
      const result = await put({ limit }, 0);
      counts.push("replacements" in result ? result.replacements : 0);
    }
    expect(counts).toEqual([0, 1, 2, 0, 3, 4, 1]);
  });

  itOnBothStores("change what a token bucket allows", async ({ expect }) => {
    const { check } = createCalls(fixture);
    for (const limit of [3, 30, 2]) {
      await put({ algorithm: "token-bucket", limit, windowMs: MONTH_MS }, 0);
      expect(await check("api", "ann", limit)).toMatchObject({ allowed: true, remaining: 0 });
      expect(await check("api", "ann")).toMatchObject({ allowed: false });
    }
  });

  itOnBothStores("do not refill a token bucket by replacing each other", async ({ expect }) => {
    const { check } = createCalls(fixture);
    for (const allowed of [true, false, false]) {
      for (const limit of [3, 5]) {
        await put({ algorithm: "token-bucket", limit, windowMs: MONTH_MS }, 0);
        expect(await check("api", "ann", allowed ? limit : 1)).toMatchObject({ allowed });
      }
    }
  });

  itOnBothStores(
    "are rejected for another algorithm, unless they are older",
    async ({ expect }) => {
      await put({}, 2);
      const [policy, other] = [await read(), { algorithm: "fixed-window" } as const];
      const stored = { algorithm: "gcra", definitionRevision: 2 };
      expect(await put(other, 1)).toMatchObject({ kind: "unchanged", policy: stored });
      expect(await put(other, 2)).toMatchObject({ kind: "differs", policy: stored });
      expect(await put(other, 3)).toMatchObject({ kind: "differs", policy: stored });
      expect(await read()).toEqual(policy);
    },
  );

  itOnBothStores("leave an operator's change until they change", async ({ expect }) => {
    for (const revision of [0, 2]) {
      const name = `revision-${revision}`;
      await put({ limit: 5 }, revision, name);
      for (const limit of [3, 1]) await put({ limit }, undefined, name);
      expect(await put({ limit: 5 }, revision, name)).toMatchObject({ kind: "unchanged" });
      expect(await read(name)).toMatchObject({ limit: 1, declared: { limit: 5 } });
      await put({ limit: 6 }, revision, name);
      expect(await read(name)).toMatchObject({ limit: 6, declared: { limit: 6 } });
    }
  });

  itOnBothStores(
    "undo an operator's change with a higher revision, but not with a first one",
    async ({ expect }) => {
      await put({ limit: 5 }, 0);
      await put({ limit: 1 });
      expect(await put({ limit: 5 }, 1)).toMatchObject({
        policy: { limit: 1, definitionRevision: 1 },
      });
      expect(await put({ limit: 5 }, 2)).toMatchObject({
        policy: { limit: 5, definitionRevision: 2 },
      });
    },
  );

  itOnBothStores("replace a policy that no code has declared", async ({ expect }) => {
    for (const limit of [5, 1]) await put({ limit });
    expect(await read()).not.toHaveProperty("declared");
    expect(await put({ limit: 5 }, 0)).toMatchObject({ kind: "changed" });
  });

  itOnBothStores("keep what callers have used", async ({ expect }) => {
    const definition = { limit: 10, windowMs: MONTH_MS };
    const { check } = createCalls(fixture);
    await put(definition, 1);
    await check("api", "ann", 3);
    await put(definition, 2);
    expect(await read()).toMatchObject({ revision: 1, definitionRevision: 2 });
    expect(await check("api")).toMatchObject({ remaining: 6 });
  });

  itOnBothStores("start over after the policy was deleted", async ({ expect }) => {
    await put({}, 5);
    await put({ limit: 1 });
    await deletePolicy(fixture.request(), "api");
    expect(await direct.exists(fixture.keys.defined)).toBe(0);
    expect(await put({}, 1)).toMatchObject({ kind: "created", policy: { definitionRevision: 1 } });
  });

  itOnBothStores(
    "get the first result when they are retried, and undo nothing when they are late",
    async ({ expect }) => {
      const link = new FaultyLink();
      fixture = createFixture(link.redis(port), link);
      await put({ limit: 1 }, 1);
      for (const [i, fault] of Object.values(FAULTS).entries()) {
        const [old, newer] = [2 * i + 2, 2 * i + 3];
        expect(await withFault(link, fault, () => put({ limit: old }, old))).toMatchObject({
          kind: "changed",
          policy: { limit: old, definitionRevision: old },
        });
        await deletePolicy(fixture.request(), "api");
        await put({ limit: newer }, 1);
        await link.deliverLate();
        expect(await read()).toMatchObject({ limit: newer, definitionRevision: 1 });
      }
    },
  );
});

describe("a policy of an earlier version", () => {
  const quota = toQuotaDefinition({
    algorithm: "quota",
    limit: 10,
    onError: "open",
    period: "day",
  });

  it("gets a revision, and its text stays readable by that version", async ({ expect }) => {
    const texts = {
      api: "1 1 gcra 10 60000 10 closed",
      daily: "2 1 fixed-window 10 86400000 10 open 2 UTC",
    };
    await direct.hset(fixture.keys.policies, texts);
    expect(await read()).not.toHaveProperty("definitionRevision");
    await put({}, 1);
    await put(quota, 7, "daily");
    expect(await listPolicies(fixture.request())).toMatchObject([
      { name: "api", definitionRevision: 1 },
      { name: "daily", definitionRevision: 7 },
    ]);
    expect(await direct.hgetall(fixture.keys.policies)).toEqual(texts);
  });

  it("keeps an operator's change, and applies a changed definition", async ({ expect }) => {
    const { policies, defined } = fixture.keys;
    await direct.hset(policies, {
      api: "2 1 gcra 20 60000 20 closed 1",
      plain: "3 1 gcra 10 60000 10 closed 3",
    });
    await direct.hset(defined, {
      api: "1",
      "api declared": "1 1 gcra 10 60000 10 closed",
      plain: "1",
    });
    expect(await put({}, 0)).toMatchObject({ policy: { limit: 20, definitionRevision: 1 } });
    await put({ limit: 30 }, undefined, "plain");
    expect(await put({}, 0, "plain")).toMatchObject({ policy: { limit: 30 } });
    expect(await put({ limit: 11 }, 0)).toMatchObject({ policy: { limit: 11 } });
  });

  it("passes no revision on to its successor after that version has deleted it", async ({
    expect,
  }) => {
    await put({}, 5);
    await direct.hdel(fixture.keys.policies, "api");
    expect(await put({})).not.toHaveProperty("policy.definitionRevision");
    expect(await put({ limit: 3 }, 1)).toMatchObject({ kind: "changed" });
  });
});
