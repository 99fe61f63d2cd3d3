/**
 * @module
 * The Lua scripts and the Durable Object's steps implement the same rules. Both get the same random calls at the same
 * instants, and must return the same replies.
 */
import { describe, it } from "vitest";
import { useDirectRedis } from "../../../../local/testing/stores/use-test-stores.ts";
import { seededRandom } from "../../../../shared/kernel/seeded-random.ts";
import type { LimiterContext } from "../../context.ts";
import { buildLevel, evaluateLevels, toHoldId } from "../../gcra.ts";
import { deletePolicy, listPolicies, putPolicy } from "../../policies.ts";
import {
  ALGORITHMS,
  hasLevels,
  type Policy,
  type PolicyDefinition,
  toQuotaDefinition,
} from "../../policy.ts";
import { type Settlement, settleUsage } from "../../settle-usage.ts";
import { readUsage, resetUsage } from "../../usage.ts";
import { evaluateWindow, windowPort } from "../../windows/windows.ts";
import { createFixture, definitionOf } from "../fixture.ts";
import { TestObjects } from "./both-stores.ts";

const SEEDS = 12;
const STEPS = 400;
/** Entries expire by the clock of the machine, so no window is shorter than a test. */
const HOUR_MS = 3_600_000;
const PAUSES_MS = [0, 0, 0, 0, 1, 60_000, HOUR_MS / 3, HOUR_MS, 9 * HOUR_MS, -HOUR_MS / 2];

const redis = useDirectRedis();

type Call = (access: LimiterContext) => Promise<unknown>;

function createWorkload(seed: number) {
  const random = seededRandom(seed);
  const isInline = seed >= SEEDS / 2;
  const upTo = (n: number) => Math.floor(random() * n);
  const pick = <Item>(items: readonly Item[]) => items[upTo(items.length)] as Item;
  const definition = (algorithm: PolicyDefinition["algorithm"]): PolicyDefinition => {
    const limit = pick([7, 10]);
    if (algorithm === "quota")
      return toQuotaDefinition({ algorithm, limit, period: "day", onError: "open" });
    const windowMs = algorithm === "gcra" ? pick([1, 1, 1, 3]) * HOUR_MS : HOUR_MS;
    const burst = { gcra: pick([5, 12]), "token-bucket": 12 }[algorithm as string] ?? limit;
    return definitionOf({ algorithm, limit, windowMs, burst });
  };
  /**
   * Usually the newest policy, sometimes that of a lagging isolate, and sometimes one that was deleted and created
   * again.
   */
  const policyAt = (step: number, algorithm: PolicyDefinition["algorithm"]): Policy => ({
    ...definition(algorithm),
    name: algorithm,
    revision: 2 + Math.floor(step / 40) - (step < 320 ? pick([0, 0, 0, 1]) : 0),
    ...(step >= 320 && { since: 10 }),
    // With only some of the names, as in an earlier release, a key gets several levels.
    levelNames: isInline ? pick([["a"], ["b"], ["a", "b", "c"], ["c", "b", "a"]]) : undefined,
  });
  const reserved: Omit<Settlement, "units">[] = [];
  const ofCounts = (step: number): Call => {
    const policy = policyAt(step, pick([...ALGORITHMS, "gcra", "gcra", "quota"]));
    const [key, cost, units] = [pick(["ann", "ann", "bob"]), 1 + upTo(4), upTo(30) - 12];
    const also = { policy: policyAt(step, policy.timeZone ? "gcra" : "quota"), key };
    const checks = upTo(3) === 0 ? [{ policy, key }, also] : [{ policy, key }];
    const charges =
      upTo(4) === 0 ? { id: toHoldId(`${step}`), ttlMs: pick([60_000, HOUR_MS]) } : true;
    if (charges !== true && hasLevels(policy))
      reserved.push({ policy, key, reservation: `${step}` });
    const earlier = upTo(2) === 0 ? pick(reserved.slice(-3)) : undefined;
    const settlement = earlier ? { ...earlier, units: cost - 1 } : { policy, key, units };
    const idempotencyKey = pick([null, null, `${key} ${Math.floor(step / 50)}`]);
    const check: Call = (access) => {
      if (!hasLevels(policy)) {
        return evaluateWindow(
          windowPort(access, () => 10_000),
          { policy, key, cost },
        );
      }
      const asked = checks.map((one) => ({ ...buildLevel(access, one.policy, one.key), cost }));
      return evaluateLevels(access.store, asked, { charges });
    };
    const settle: Call = (access) => settleUsage(access, settlement, idempotencyKey);
    const peek: Call = (access) => readUsage(access, policy, key);
    const reset: Call = (access) => resetUsage(access, policy, key);
    return upTo(40) === 0 ? reset : pick([check, check, check, check, settle, peek]);
  };
  const ofPolicies = (): Call => {
    const name = pick(["a", "b"]);
    const requested = definition(pick(["gcra", "quota", "fixed-window", "fixed-window"]));
    const revision = pick([undefined, 1, 2, 3]);
    const put: Call = (access) => putPolicy(access, name, requested, revision);
    return pick([put, put, put, put, listPolicies, (access) => deletePolicy(access, name)]);
  };
  return (step: number) => ({
    pauseMs: pick(PAUSES_MS),
    call: upTo(5) === 0 ? ofPolicies() : ofCounts(step),
  });
}

/** Redis leaves out `since` where it does not need it, and expires the count of `replacements` by its real clock. */
const textOf = (answer: unknown) =>
  JSON.stringify(answer, (name, value) =>
    ["since", "replacements"].includes(name) ? undefined : value,
  );

describe("Redis and Durable Objects", () => {
  it.for(Array.from({ length: SEEDS }, (_, seed) => seed))(
    "return the same replies to the same calls (seed %i)",
    async (seed, { expect }) => {
      // Ahead of the machine, so that no write has expired.
      let nowMs = Date.UTC(2100, 0, 1);
      const options = { clock: () => nowMs, storeClock: () => nowMs };
      const fixtures = [undefined, new TestObjects()].map((objects) =>
        createFixture(redis, { ...options, objects }),
      );
      const next = createWorkload(seed);
      for (let step = 0; step < STEPS; step += 1) {
        const { pauseMs, call } = next(step);
        nowMs += pauseMs;
        const [ofRedis, ofObjects] = await Promise.all(fixtures.map((one) => call(one.request())));
        expect(textOf(ofObjects), `step ${step}`).toBe(textOf(ofRedis));
      }
    },
  );
});
