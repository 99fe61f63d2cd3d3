/**
 * @module
 * Behaviour specific to the Durable Object store: billing by rows, and checks whose keys are in several objects.
 */
import { beforeEach, describe, it } from "vitest";
import { FaultyLink } from "../../../../local/testing/faults/faulty-link.ts";
import { useDirectRedis } from "../../../../local/testing/stores/use-test-stores.ts";
import { withFault } from "../../../../local/testing/write-contract.ts";
import { checkByName } from "../../check.ts";
import { POLICIES_MAX, putPolicy } from "../../policies.ts";
import { ALGORITHMS } from "../../policy.ts";
import { createCalls } from "../calls.ts";
import { createFixture, definitionOf, type Fixture, MONTH_MS } from "../fixture.ts";
import { itOnBothStores, TestObjects } from "./both-stores.ts";

const TEN = { limit: 10, windowMs: MONTH_MS } as const;

const redis = useDirectRedis();
let objects: TestObjects;
let link: FaultyLink;
let fixture: Fixture;
let calls: ReturnType<typeof createCalls>;
let aheadMs: number;

beforeEach(() => {
  [objects, link, aheadMs] = [new TestObjects(), new FaultyLink(), 0];
  const storeClock = () => Date.now() + aheadMs;
  fixture = createFixture(redis, { ...link, carry: link.carry.bind(link), objects, storeClock });
  calls = createCalls(fixture);
});

/** `ann` and `acme` are in different objects. */
const ofBoth = (user: string, team: string) => [
  { policy: user, key: "ann", cost: 1 },
  { policy: team, key: "acme", cost: 2 },
];

const left = async (policy: string, key: string) => {
  const settled = await calls.settle(policy, 0, { key, deadlineMs: 60_000 });
  return settled.kind === "settled" ? settled.facts.remaining : null;
};

describe("a check in Durable Objects", () => {
  it("writes nothing when it is rejected", async ({ expect }) => {
    for (const algorithm of ALGORITHMS) {
      const policy = await calls.newPolicy({ ...TEN, algorithm });
      await calls.check(policy, "ann", 10);
      const { calls: asked, writes } = objects.spent;
      expect(await calls.check(policy)).toMatchObject({ allowed: false });
      expect(objects.spent, algorithm).toEqual({ calls: asked + 1, writes });
    }
  });

  it("follows onError when its reply is lost, and is counted once", async ({ expect }) => {
    const open = await calls.newPolicy({ ...TEN, onError: "open" });
    const closed = await calls.newPolicy(TEN);
    const ask = (policy: string) =>
      withFault(link, { kind: "drop-response" }, () =>
        checkByName(fixture.request(), [{ policy, key: "ann", cost: 1 }]),
      );
    expect(await ask(open)).toMatchObject({ kind: "let_pass" });
    const failure = { dependency: "durable-object", outcome: "unknown" };
    await expect(ask(closed)).rejects.toMatchObject(failure);
    expect([await left(open, "ann"), await left(closed, "ann")]).toEqual([9, 9]);
  });

  it("finds at most a thousand policies", async ({ expect }) => {
    const put = async (name: string, limit = 1) =>
      (await putPolicy(fixture.request(), name, definitionOf({ limit }))).kind;
    for (let n = 1; n < POLICIES_MAX; n += 1) await put(`p${n}`);
    const kinds = [await put("last"), await put("more"), await put("last", 2)];
    expect(kinds).toEqual(["created", "too_many", "changed"]);
  });
});

describe("a check of several keys", () => {
  itOnBothStores("counts for all or for none, however many arrive at once", async ({ expect }) => {
    fixture = createFixture(redis);
    calls = createCalls(fixture);
    const [user, team] = [await calls.newPolicy(TEN), await calls.newPolicy(TEN)];
    const decisions = await Promise.all(
      Array.from({ length: 30 }, () => checkByName(fixture.request(), ofBoth(user, team))),
    );
    expect(decisions.filter((one) => "allowed" in one && one.allowed)).toHaveLength(5);
    expect([await left(user, "ann"), await left(team, "acme")]).toEqual([5, 0]);
  });

  itOnBothStores(
    "applies the newest policy that one of its keys has recorded",
    async ({ expect }) => {
      fixture = createFixture(redis);
      const newer = createCalls(fixture.newIsolate());
      const [user, team] = [await newer.newPolicy(TEN), await newer.newPolicy(TEN)];
      await checkByName(fixture.request(), ofBoth(user, team));
      await newer.change(team, { ...TEN, limit: 20 });
      await newer.check(team, "acme");
      expect(await checkByName(fixture.request(), ofBoth(user, team))).toMatchObject({
        results: [{ verdict: { remaining: 8 } }, { verdict: { limit: 20, remaining: 15 } }],
      });
    },
  );

  it("takes two round trips in Durable Objects", async ({ expect }) => {
    const both = ofBoth(await calls.newPolicy(TEN), await calls.newPolicy(TEN));
    await link.run(() => checkByName(fixture.request(), both));
    expect(link.spent).toEqual({ roundTrips: 2, requests: 4 });
  });

  it("charges no key if an object fails in the first round trip", async ({ expect }) => {
    const [user, team] = [await calls.newPolicy(TEN), await calls.newPolicy(TEN)];
    const ask = () => checkByName(fixture.request(), ofBoth(user, team));
    await expect(withFault(link, { kind: "drop-response" }, ask)).rejects.toThrow();
    expect([await left(user, "ann"), await left(team, "acme")]).toEqual([9, 10]);
    aheadMs = 10_001;
    expect(await left(user, "ann")).toBe(10);
  });

  it("fails if it cannot charge, and stays rejected if it cannot refund", async ({ expect }) => {
    const ask = async (onError: "open" | "closed", usedOfTeam: number) => {
      const policy = await calls.newPolicy({ ...TEN, onError });
      await calls.check(policy, "acme", usedOfTeam);
      const check = () => checkByName(fixture.request(), ofBoth(policy, policy));
      return await withFault(link, { kind: "drop-request", skip: 2 }, check);
    };
    await expect(ask("closed", 1)).rejects.toMatchObject({ outcome: "unknown" });
    expect(await ask("open", 10)).toMatchObject({ kind: "judged", allowed: false });
  });

  it("does not report `not_applied` when one object has charged and another is overloaded", async ({
    expect,
  }) => {
    const [user, team] = [await calls.newPolicy(TEN), await calls.newPolicy(TEN)];
    let sent = 0;
    const carry: FaultyLink["carry"] = async (_, send) => {
      sent += 1;
      // After the policies, both reservations and the first charge.
      if (sent !== 5) return await send();
      throw Object.assign(new Error("Durable Object is overloaded."), { overloaded: true });
    };
    const busy = createFixture(redis, { instance: fixture.instance, objects, carry });
    const failure = await checkByName(busy.request(), ofBoth(user, team)).catch((error) => error);
    aheadMs = 10_001;
    expect([await left(user, "ann"), await left(team, "acme")]).toEqual([9, 10]);
    expect(failure).toMatchObject({ fault: "refused", outcome: "unknown" });
  });

  it("keeps what it has reserved, whatever happens before it charges", async ({ expect }) => {
    const [user, team] = [await calls.newPolicy(TEN), await calls.newPolicy(TEN)];
    const others = createCalls(createFixture(redis, { instance: fixture.instance, objects }));
    let sent = 0;
    const carry: FaultyLink["carry"] = async (_, send) => {
      sent += 1;
      // After the policies and both reservations.
      if (sent === 4) {
        await others.change(user, { ...TEN, limit: 2 });
        await others.settle(user, 2);
      }
      return await send();
    };
    const slow = createFixture(redis, { instance: fixture.instance, objects, carry });
    expect(await checkByName(slow.request(), ofBoth(user, team))).toMatchObject({ allowed: true });
    expect(await others.settle(user, -9)).toMatchObject({ units: -3 });
  });
});
