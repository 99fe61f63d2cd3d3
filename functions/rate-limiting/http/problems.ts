import { SAME_REVISION, sameRevision } from "../../http/definition-revision.ts";
import { defineProblems, type ProblemDetails } from "../../http/problems/problem.ts";
import type { FieldError } from "../../http/problems/problem-reply.ts";
import { POLICIES_MAX } from "../policies.ts";
import { hasBurst, type Policy, type PolicyDefinition, periodOf } from "../policy.ts";
import { RATE_LIMITED } from "./middleware-response.ts";

/** Responds with a problem specific to the limiter. */
export const reject = defineProblems({
  no_such_policy: {
    status: 404,
    title: "No such policy",
    detail:
      "Create the policy first: PUT /rate-limiting/policies/{policy}, or give kv.rateLimit its definition.",
    outcome: "not_applied",
  },
  policy_differs: {
    status: 409,
    title: "Policy differs",
    detail:
      "A policy with this name exists, and the fields listed in errors cannot be changed without losing its counts. Use another name, or delete the policy first.",
  },
  same_revision: SAME_REVISION,
  too_many_policies: {
    status: 409,
    title: "Too many policies",
    detail: `A tenant can have at most ${POLICIES_MAX} policies. Delete one first.`,
  },
  not_combinable: {
    status: 422,
    title: "Not combinable",
    detail:
      "Only policies with the algorithm gcra or quota can be checked together. Check other policies separately.",
    outcome: "not_applied",
  },
  not_reservable: {
    status: 422,
    title: "Not reservable",
    detail:
      "Only policies with the algorithm gcra or quota support reservations. With the others, check an estimated cost and settle the difference.",
    outcome: "not_applied",
  },
  cost_too_high: {
    status: 422,
    title: "Cost too high",
    detail:
      "The cost exceeds what the policy allows at once, so it can never be allowed. Lower the cost, or raise the limit or burst.",
    outcome: "not_applied",
  },
  rate_limited: RATE_LIMITED,
});

/** Builds the details of a `same_revision` problem, which list the changeable fields that differ. */
export function sameRevisionDetails(policy: Policy, requested: PolicyDefinition): ProblemDetails {
  const errors = (["limit", "windowMs", "burst", "onError"] as const)
    .filter((field) => field !== "burst" || hasBurst(policy.algorithm))
    .filter((field) => policy[field] !== requested[field])
    .map((field) => ({ at: `body.${field}`, message: `is ${policy[field]} in the policy` }));
  return sameRevision(`policy "${policy.name}"`, errors);
}

/** Lists the fields that cannot be changed, with their values in the stored policy. */
export function fixedFields(policy: Policy): FieldError[] {
  const { algorithm, windowMs, burst, timeZone } = policy;
  const fixed = [{ at: "body.algorithm", message: `is ${algorithm} in the policy` }];
  if (algorithm === "gcra") return fixed;
  if (algorithm === "quota") {
    fixed.push({ at: "body.period", message: `is ${periodOf(policy)} in the policy` });
    return [...fixed, { at: "body.timeZone", message: `is ${timeZone} in the policy` }];
  }
  fixed.push({ at: "body.windowMs", message: `is ${windowMs} in the policy` });
  if (algorithm !== "token-bucket") return fixed;
  return [...fixed, { at: "body.burst", message: `is ${burst} in the policy` }];
}
