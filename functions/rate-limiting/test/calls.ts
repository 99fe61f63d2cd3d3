/**
 * @module
 * Shorthands for calling the limiter in tests.
 */
import { checkByName } from "../check.ts";
import type { CheckResult } from "../decision.ts";
import { loadPolicy, putPolicy } from "../policies.ts";
import type { PolicyDefinition } from "../policy.ts";
import { type SettleOutcome, settleUsage } from "../settle-usage.ts";
import { definitionOf, type Fixture } from "./fixture.ts";

interface SettleOptions {
  readonly key?: string;
  readonly idempotencyKey?: string | null;
  readonly deadlineMs?: number;
}

export function createCalls(fixture: Fixture) {
  return {
    /** A policy that no other test has. */
    async newPolicy(definition: Partial<PolicyDefinition> = {}): Promise<string> {
      const name = `policy-${crypto.randomUUID()}`;
      const { kind } = await putPolicy(fixture.request(), name, definitionOf(definition));
      if (kind !== "created") throw new Error(`the policy is ${kind}`);
      return name;
    },

    async change(policy: string, definition: Partial<PolicyDefinition>): Promise<void> {
      const { kind } = await putPolicy(fixture.request(), policy, definitionOf(definition));
      if (kind !== "changed") throw new Error(`the policy is ${kind}`);
    },

    async check(policy: string, key = "ann", cost = 1): Promise<CheckResult> {
      const decision = await checkByName(fixture.request(), [{ policy, key, cost }]);
      const [first] = decision.kind === "judged" ? decision.results : [];
      if (first === undefined) throw new Error(`the decision is ${decision.kind}`);
      return first.verdict;
    },

    async settle(
      policy: string,
      units: number,
      { key = "ann", idempotencyKey = null, deadlineMs = 10_000 }: SettleOptions = {},
    ): Promise<SettleOutcome> {
      const known = await loadPolicy(fixture.request(), policy);
      if (known === null) throw new Error("no policy");
      const access = fixture.request({ deadlineMs });
      return await settleUsage(access, { policy: known, key, units }, idempotencyKey);
    },

    /** How many of `times` concurrent checks are allowed. */
    async concurrentPasses(policy: string, times: number, key = "ann"): Promise<number> {
      const all = Array.from({ length: times }, () => this.check(policy, key));
      return (await Promise.all(all)).filter(({ allowed }) => allowed).length;
    },
  };
}
