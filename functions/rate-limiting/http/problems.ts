import { defineProblems } from "../../http/problems/problem.ts";
import type { FieldError } from "../../runtime/problem-reply.ts";
import { POLICIES_MAX } from "../policies.ts";
import { type Policy, periodOf } from "../policy.ts";
import { RATE_LIMITED } from "./middleware-response.ts";

/** Responds with a problem specific to the limiter. */
export const reject = defineProblems({
  // @error no_such_policy: The policy does not exist in this tenant. Pass its
  //   [definition](docs/concepts.md#definitions) to `kv.rateLimit`, or create it over HTTP.
  no_such_policy: {
    status: 404,
    title: "No such policy",
    detail:
      "Create the policy first: PUT /rate-limiting/policies/{policy}, or give kv.rateLimit its definition.",
    outcome: "not_applied",
  },
  // @error policy_differs: The policy already exists, and differs in a setting that cannot change, such as its
  //   algorithm. Use a new name, or delete the policy first.
  policy_differs: {
    status: 409,
    title: "Policy differs",
    detail:
      "A policy with this name exists, and the fields listed in errors cannot be changed without losing its counts. Use another name, or delete the policy first.",
  },
  // @error too_many_policies: The tenant has reached its limit of stored policies. Delete one first.
  too_many_policies: {
    status: 409,
    title: "Too many policies",
    detail: `A tenant can have at most ${POLICIES_MAX} policies. Delete one first.`,
  },
  // @error not_combinable: Only `gcra` and `quota` policies can be checked together. Check the others separately.
  not_combinable: {
    status: 422,
    title: "Not combinable",
    detail:
      "Only policies with the algorithm gcra or quota can be checked together. Check other policies separately.",
    outcome: "not_applied",
  },
  // @error not_reservable: Only `gcra` and `quota` policies support reservations. With the others, check an estimated
  //   cost, then settle the difference.
  not_reservable: {
    status: 422,
    title: "Not reservable",
    detail:
      "Only policies with the algorithm gcra or quota support reservations. With the others, check an estimated cost and settle the difference.",
    outcome: "not_applied",
  },
  // @error cost_too_high: The cost is more than the policy ever allows at once. Lower the cost, or raise the policy's
  //   `burst` or `limit`.
  cost_too_high: {
    status: 422,
    title: "Cost too high",
    detail:
      "The cost exceeds what the policy allows at once, so it can never be allowed. Lower the cost, or raise the limit or burst.",
    outcome: "not_applied",
  },
  rate_limited: RATE_LIMITED,
});

/** Lists the fields that cannot be changed, with their values in the stored policy. */
export function fixedFields(policy: Policy): FieldError[] {
  const { algorithm, windowMs, timeZone } = policy;
  const fixed = [{ at: "body.algorithm", message: `is ${algorithm} in the policy` }];
  if (algorithm === "gcra") return fixed;
  if (algorithm === "quota") {
    fixed.push({ at: "body.period", message: `is ${periodOf(policy)} in the policy` });
    return [...fixed, { at: "body.timeZone", message: `is ${timeZone} in the policy` }];
  }
  return [...fixed, { at: "body.windowMs", message: `is ${windowMs} in the policy` }];
}
