import { beforeAll, describe, it } from "vitest";
import { countCommands, countRoundTrips } from "../../../local/testing/stores/store-costs.ts";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { checkByName } from "../check.ts";
import { deletePolicy, listPolicies, loadPolicy, putPolicy, readPolicy } from "../policies.ts";
import { ALGORITHMS } from "../policy.ts";
import { readUsage, resetUsage } from "../usage.ts";
import { createCalls } from "./calls.ts";
import { createFixture, definitionOf, type Fixture } from "./fixture.ts";

const { redis, direct } = useTestStores("redis");
let fixture: Fixture;

beforeAll(async () => {
  fixture = createFixture(redis);
  // The first call of a script sends its source.
  for (const algorithm of ALGORITHMS) await judged(algorithm);
  for (const algorithm of ALGORITHMS) await settled(algorithm);
  await managed();
  await loadPolicy(fixture.request(), "none");
});

/** Commands for a key's first check, a second check, a rejected check, and a usage read. */
async function judged(algorithm: (typeof ALGORITHMS)[number]): Promise<readonly number[]> {
  const { newPolicy, check } = createCalls(fixture);
  const name = await newPolicy({ algorithm, limit: 2, windowMs: 86_400_000 });
  const policy = await readPolicy(fixture.request(), name);
  if (policy === null) throw new Error("there is a policy");
  const spent: number[] = [];
  for (const call of [check, check, check, () => readUsage(fixture.request(), policy, "ann")]) {
    spent.push(await countCommands(direct, () => call(name)));
  }
  return spent;
}

/** Commands for refunding part of a check's cost. */
async function settled(algorithm: (typeof ALGORITHMS)[number]): Promise<number> {
  const { newPolicy, check, settle } = createCalls(fixture);
  const name = await newPolicy({ algorithm, limit: 10, windowMs: 86_400_000 });
  await check(name, "ann", 5);
  return await countCommands(direct, () => settle(name, -2));
}

/** Commands for the policy operations, in this order. */
async function managed(): Promise<Record<string, number>> {
  const name = `policy-${crypto.randomUUID()}`;
  const [small, large] = [definitionOf({ limit: 10 }), definitionOf({ limit: 20 })];
  const pair = ["ann", "bob"].map((key) => ({ policy: name, key, cost: 1 }));
  const calls = {
    creation: () => putPolicy(fixture.request(), name, small),
    change: () => putPolicy(fixture.request(), name, large),
    "no change": () => putPolicy(fixture.request(), name, large),
    read: () => readPolicy(fixture.request(), name),
    list: () => listPolicies(fixture.request()),
    "read by an isolate that has not cached it": () =>
      loadPolicy(fixture.newIsolate().request(), name),
    "two checks as one decision": () => checkByName(fixture.request(), pair),
    reset: async () => {
      const policy = await loadPolicy(fixture.request(), name);
      if (policy !== null) await resetUsage(fixture.request(), policy, "ann");
    },
    deletion: () => deletePolicy(fixture.request(), name),
  };
  const spent: Record<string, number> = {};
  for (const [call, work] of Object.entries(calls)) spent[call] = await countCommands(direct, work);
  return spent;
}

describe("the commands that Redis runs", () => {
  it("match docs/costs.md for a check", async ({ expect }) => {
    const spent: Record<string, readonly number[]> = {};
    for (const algorithm of ALGORITHMS) spent[algorithm] = await judged(algorithm);
    expect(spent).toEqual({
      gcra: [4, 4, 3, 3],
      "fixed-window": [3, 2, 3, 2],
      "sliding-window": [4, 3, 2, 2],
      "token-bucket": [4, 4, 2, 2],
    });
  });

  it("match docs/costs.md for a settlement", async ({ expect }) => {
    const spent: Record<string, number> = {};
    for (const algorithm of ALGORITHMS) spent[algorithm] = await settled(algorithm);
    expect(spent).toEqual({
      gcra: 5,
      "fixed-window": 5,
      "sliding-window": 5,
      "token-bucket": 7,
    });
  });

  it("are as many as expected for policies", async ({ expect }) => {
    expect(await managed()).toEqual({
      creation: 9,
      change: 8,
      "no change": 6,
      read: 3,
      list: 3,
      "read by an isolate that has not cached it": 1,
      "two checks as one decision": 5,
      reset: 4,
      deletion: 7,
    });
  });
});

describe("a check", () => {
  it("takes one round trip, one more for a new isolate, and two more when there is no such policy", async ({
    expect,
  }) => {
    const name = await createCalls(fixture).newPolicy();
    const check = (of: Fixture, policy: string) => () =>
      checkByName(of.request(), [{ policy, key: "ann", cost: 1 }]);
    expect(await countRoundTrips(redis, check(fixture, name))).toBe(1);
    expect(await countRoundTrips(redis, check(fixture.newIsolate(), name))).toBe(2);
    expect(await countRoundTrips(redis, check(fixture, "none"))).toBe(2);
  });
});
