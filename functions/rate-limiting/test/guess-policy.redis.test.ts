import { describe, inject } from "vitest";
import { checkByName } from "../check.ts";
import type { LimitStore } from "../context.ts";
import type { CarriedPolicy } from "../guess-policy.ts";
import { deletePolicy, putPolicy } from "../policies.ts";
import { ALGORITHMS, type PolicyDefinition, toQuotaDefinition } from "../policy.ts";
import { createFixture, definitionOf, type Fixture, MONTH_MS } from "./fixture.ts";
import { itOnBothStores } from "./stores/both-stores.ts";

const GCRA = definitionOf({ windowMs: MONTH_MS });

const DEFINITIONS = [
  ...ALGORITHMS.map((algorithm) => ({ ...GCRA, algorithm })),
  toQuotaDefinition({
    algorithm: "quota",
    limit: 10,
    period: "month",
    onError: "closed",
    timeZone: "Europe/Berlin",
  }),
];

const limitOf = (limit: number) => ({ ...GCRA, limit, burst: limit });

/** The remaining units or the kind of rejection, and the number of store calls. */
async function check(fixture: Fixture, carried?: CarriedPolicy, cost = 1) {
  let calls = 0;
  const counting = (store: LimitStore): LimitStore => ({
    ...store,
    run(...given) {
      calls += 1;
      return store.run(...given);
    },
    expecting: (...given) => counting(store.expecting(...given)),
  });
  const access = fixture.request();
  const named = [{ policy: "api", key: "ann", cost }];
  const decision = await checkByName(
    { ...access, store: counting(access.store) },
    named,
    undefined,
    carried,
  );
  return [
    decision.kind === "judged" ? decision.results[0]?.verdict.remaining : decision.kind,
    calls,
  ];
}

async function deployment(definition: PolicyDefinition) {
  const fixture = createFixture(inject("redis"));
  await putPolicy(fixture.request(), "api", definition);
  return fixture;
}

describe("a check against a policy that the isolate has not cached", () => {
  itOnBothStores(
    "takes one call, cold and after idling, and shares its count",
    async ({ expect }) => {
      for (const definition of DEFINITIONS) {
        const warm = await deployment(definition);
        const cold = warm.newIsolate();
        expect(await check(warm)).toEqual([9, 1]);
        expect(await check(cold, { definition, isStored: false })).toEqual([8, 1]);
        expect(await check(cold)).toEqual([7, 1]);
        cold.setAhead(6_000);
        expect(await check(cold)).toEqual([6, 1]);
        expect(await check(warm)).toEqual([5, 1]);
      }
    },
  );

  itOnBothStores(
    "counts nothing while a definition that differs has yet to be stored",
    async ({ expect }) => {
      const warm = await deployment(GCRA);
      for (const definition of [limitOf(20), ...DEFINITIONS.slice(1)]) {
        expect(await check(warm, { definition, isStored: false })).toEqual(["no_such_policy", 1]);
      }
      expect(await check(warm)).toEqual([9, 1]);
    },
  );

  itOnBothStores(
    "follows a policy that was changed, also for a cost above the old burst",
    async ({ expect }) => {
      const [idle, carried] = [await deployment(GCRA), { definition: GCRA, isStored: true }];
      await putPolicy(idle.newIsolate().request(), "api", limitOf(50));
      idle.setAhead(6_000);
      expect(await check(idle, carried)).toEqual([49, 2]);
      expect(await check(idle.newIsolate(), carried, 20)).toEqual([29, 2]);
    },
  );

  itOnBothStores(
    "notices that the policy was deleted, and starts over with its successor",
    async ({ expect }) => {
      for (const definition of DEFINITIONS) {
        const idle = await deployment(definition);
        const [other, operator] = [idle.newIsolate(), idle.newIsolate()];
        await check(other, undefined, 5);
        await deletePolicy(operator.request(), "api");
        other.setAhead(6_000);
        expect((await check(other))[0]).toBe("no_such_policy");
        await putPolicy(operator.request(), "api", definition);
        idle.setAhead(6_000);
        expect((await check(idle))[0]).toBe(9);
        expect((await check(operator))[0]).toBe(8);
      }
    },
  );
});
