/**
 * @module
 * Turns the results of checks, reservations and settlements into responses, for stored and inline policies alike.
 */
import { assert } from "../../../shared/kernel/assert.ts";
import type { Call } from "../../http/endpoint.ts";
import { idempotencyMismatch } from "../../http/problems/common-problems.ts";
import type { ErrorReply } from "../../http/problems/problem.ts";
import { json } from "../../http/reply.ts";
import { IDEMPOTENCY_KEY } from "../../http/request/headers.ts";
import type { Decision, NamedCheck, Undecidable } from "../check.ts";
import type { LimiterAccess } from "../context.ts";
import type { CheckResult } from "../decision.ts";
import { hasLevels } from "../policy.ts";
import { type Settlement, settleUsage } from "../settle-usage.ts";
import { refuse } from "./problems.ts";
import { rateLimitHeaders } from "./rate-limit-headers.ts";

export function checkReply(decision: Decision | Undecidable, fields: CheckFields) {
  if (isUndecidable(decision)) return undecidable(decision, fields);
  const verdict = verdictOf(decision);
  return json(verdict, verdict.allowed ? 200 : 429, rateLimitHeaders(decision));
}

export function reserveReply(
  decision: Decision | Undecidable,
  fields: CheckFields,
  reservation: string,
) {
  if (isUndecidable(decision)) return undecidable(decision, fields);
  const [verdict, headers] = [verdictOf(decision), rateLimitHeaders(decision)];
  return verdict.allowed
    ? json({ ...verdict, reservation }, 200, headers)
    : json(verdict, 429, headers);
}

export async function settleReply(call: Call, access: LimiterAccess, settlement: Settlement) {
  if (settlement.reservation && !hasLevels(settlement.policy)) return refuse("not_reservable");
  const settled = await settleUsage(access, settlement, call.header(IDEMPOTENCY_KEY.name) ?? null);
  if (settled.kind === "idempotency_mismatch") return idempotencyMismatch();
  if (settled.isReplay) call.setHeader("Idempotency-Replayed", "true");
  return json({ settled: settled.units, ...settled.facts }, 200);
}

export function isUndecidable(decision: Decision | Undecidable): decision is Undecidable {
  return decision.kind !== "judged" && decision.kind !== "let_pass";
}

interface CheckFields {
  readonly checks: readonly Pick<NamedCheck, "policy">[];
  /** Where a check's policy and cost are in the request, for error messages. */
  readonly policy: (which: number) => string;
  readonly cost: (which: number) => string;
}

export function fieldsOf(policy: string, at = "path.policy"): CheckFields {
  return { checks: [{ policy }], policy: () => at, cost: () => "body.cost" };
}

export function undecidable(decision: Undecidable, fields: CheckFields): ErrorReply {
  const { which } = decision;
  switch (decision.kind) {
    case "no_such_policy":
      return noSuchPolicy(fields.checks[which]?.policy ?? "", fields.policy(which));
    case "not_combinable":
    case "not_reservable":
      return refuse(decision.kind, {
        errors: [
          {
            at: fields.policy(which),
            message: "must be a policy with the algorithm gcra or quota",
          },
        ],
      });
    case "cost_too_high":
      return refuse(decision.kind, {
        errors: [{ at: fields.cost(which), message: `must be at most ${decision.costMax}` }],
      });
  }
}

export function noSuchPolicy(name: string, at = "path.policy"): ErrorReply {
  return refuse("no_such_policy", {
    errors: [{ at, message: `is ${name}, and there is no such policy` }],
  });
}

type Verdict = CheckResult & { readonly failedOpen?: true };

function verdictOf(decision: Decision): Verdict {
  const [verdict] = verdictsOf(decision);
  assert(verdict !== undefined, "a decision has a verdict for each check");
  return verdict;
}

/** If the store was unavailable, the remaining units are unknown and are reported as 0. */
export function verdictsOf(decision: Decision): readonly Verdict[] {
  if (decision.kind === "judged") return decision.judged.map(({ verdict }) => verdict);
  return decision.policies.map(({ limit }) => ({
    allowed: true,
    limit,
    remaining: 0,
    resetMs: 0,
    retryAfterMs: 0,
    failedOpen: true,
  }));
}
