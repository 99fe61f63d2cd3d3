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
    expect(puts.filter(({ kind }) => kind === "same_revision")).toEqual([]);
    expect(await listPolicies(fixture.request())).toMatchObject([
      { limit: 10, definitionRevision: 10 },
    ]);
  });

  itOnBothStores("change nothing with the stored revision", async ({ expect }) => {
    await put({ limit: 5 }, 2);
    const policy = await read();
    expect(await put({ limit: 5 }, 2)).toEqual({ kind: "unchanged", policy });
    expect(await put({ limit: 6 }, 2)).toEqual({ kind: "same_revision", policy });
    expect(await read()).toEqual(policy);
  });

  itOnBothStores(
    "are rejected for another algorithm, unless they are older",
    async ({ expect }) => {
      await put({}, 2);
      const [policy, other] = [await read(), { algorithm: "fixed-window" } as const];
      expect(await put(other, 1)).toEqual({ kind: "unchanged", policy });
      expect(await put(other, 2)).toEqual({ kind: "differs", policy });
      expect(await put(other, 3)).toEqual({ kind: "differs", policy });
      expect(await read()).toEqual(policy);
    },
  );

  itOnBothStores("do not undo a change that was made without a revision", async ({ expect }) => {
    await put({ limit: 5 }, 2);
    const policy = { limit: 1, definitionRevision: 2 };
    expect(await put({ limit: 1 })).toMatchObject({ kind: "changed", policy });
    await put({ limit: 3 });
    await put({ limit: 1 });
    expect(await put({ limit: 5 }, 2)).toMatchObject({ kind: "unchanged", policy });
    expect(await put({ limit: 3 }, 2)).toMatchObject({ kind: "same_revision", policy });
    expect(await read()).toMatchObject({ declared: { limit: 5 } });
    expect(await listPolicies(fixture.request())).toMatchObject([{ declared: { limit: 5 } }]);
    expect(await put({ limit: 6 }, 3)).toMatchObject({ kind: "changed" });
    expect(await put({ limit: 5 }, 3)).toMatchObject({ kind: "same_revision" });
    expect(await read()).not.toHaveProperty("declared");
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

  it("passes no revision on to its successor after that version has deleted it", async ({
    expect,
  }) => {
    await put({}, 5);
    await direct.hdel(fixture.keys.policies, "api");
    expect(await put({})).not.toHaveProperty("policy.definitionRevision");
    expect(await put({ limit: 3 }, 1)).toMatchObject({ kind: "changed" });
  });
});
