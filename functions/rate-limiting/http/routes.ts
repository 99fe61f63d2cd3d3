/**
 * @module
 * The routes of the limiter. Each parses the request, makes one call into the pattern and chooses a status.
 */

import { assert } from "../../../shared/kernel/assert.ts";
import { after } from "../../../shared/kernel/time.ts";
import { type Call, endpoint } from "../../http/endpoint.ts";
import { idempotencyMismatch } from "../../http/problems/common-problems.ts";
import { NotConfigured } from "../../http/problems/not-configured.ts";
import type { Refusal } from "../../http/problems/problem.ts";
import { empty, json } from "../../http/reply.ts";
import { IDEMPOTENCY_KEY } from "../../http/request/headers.ts";
import { BLOCKED, type Blocked } from "../blocked-cache.ts";
import { checkNamed, type Decision, type NamedCheck, type Undecidable } from "../check.ts";
import { LAST_KNOWN, type LimiterAccess, type LimitStore, POLICIES } from "../context.ts";
import type { Verdict } from "../decision.ts";
import { countsInObjects, objectStore } from "../durable-object/object-store.ts";
import { holdIdOf } from "../gcra.ts";
import {
  deletePolicy,
  knownPolicy,
  listPolicies,
  putPolicy,
  readPolicy,
  type StoredPolicy,
} from "../policies.ts";
import { hasLevels, type Policy, periodOf } from "../policy.ts";
import { redisStore } from "../redis/redis-store.ts";
import { settleUsage } from "../settle-usage.ts";
import { listLimited, lookAtUsage, resetUsage } from "../usage.ts";
import {
  CHECK,
  CHECK_ALL,
  DELETE_POLICY,
  GET_POLICY,
  GET_USAGE,
  LIST_LIMITED,
  LIST_POLICIES,
  PUT_POLICY,
  RESERVE,
  RESET_USAGE,
  SETTLE,
} from "./endpoints.ts";
import { fixedFields, otherPolicy, refuse } from "./problems.ts";
import { rateLimitHeaders } from "./rate-limit-headers.ts";
import { placeOf } from "./schema.ts";

export const rateLimitingRoutes = [
  endpoint("GET /policies", LIST_POLICIES, async (call) =>
    json({ policies: (await listPolicies(accessOf(call))).map(policyReply) }, 200),
  ),
  endpoint("PUT /policies/{policy}", PUT_POLICY, async (call) => {
    const { params, body: wanted, query } = call;
    const put = await putPolicy(accessOf(call), params.policy, wanted, query.revision);
    switch (put.kind) {
      case "created":
        return json(policyReply(put.policy), 201);
      case "changed":
      case "unchanged":
        return json(policyReply(put.policy), 200);
      case "differs":
        return refuse("policy_differs", { errors: fixedFields(put.policy) });
      case "same_revision":
        return refuse(put.kind, otherPolicy(put.policy, wanted));
      case "too_many":
        return refuse("too_many_policies");
    }
  }),
  endpoint("GET /policies/{policy}", GET_POLICY, async (call) => {
    const { policy: name } = call.params;
    const policy = await readPolicy(accessOf(call), name);
    return policy === null ? noSuchPolicy(name) : json(policyReply(policy), 200);
  }),
  endpoint("POST /policies/{policy}/check", CHECK, async (call) => {
    const { policy } = call.params;
    const decision = await checkNamed(accessOf(call), [{ policy, ...call.body }]);
    if (isUndecidable(decision)) return undecidable(decision, placesOf(policy));
    const verdict = verdictOf(decision);
    return json(verdict, verdict.allowed ? 200 : 429, rateLimitHeaders(decision));
  }),
  endpoint("POST /check", CHECK_ALL, async (call) => {
    const { checks } = call.body;
    const decision = await checkNamed(accessOf(call), checks);
    if (isUndecidable(decision)) {
      const at = (which: number) => `body.checks.${which}`;
      return undecidable(decision, {
        checks,
        policy: (which) => `${at(which)}.policy`,
        cost: (which) => `${at(which)}.cost`,
      });
    }
    const allowed = decision.kind === "let_pass" || decision.allowed;
    const body = { allowed, results: verdictsOf(decision) };
    return json(body, allowed ? 200 : 429, rateLimitHeaders(decision));
  }),
  endpoint("POST /policies/{policy}/reserve", RESERVE, async (call) => {
    const { policy } = call.params;
    const { key, cost, ttlMs } = call.body;
    const reservation = call.deps.newId();
    const hold = { id: holdIdOf(reservation), ttlMs };
    const decision = await checkNamed(accessOf(call), [{ policy, key, cost }], hold);
    if (isUndecidable(decision)) return undecidable(decision, placesOf(policy));
    const [verdict, headers] = [verdictOf(decision), rateLimitHeaders(decision)];
    return verdict.allowed
      ? json({ ...verdict, reservation }, 200, headers)
      : json(verdict, 429, headers);
  }),
  endpoint("POST /policies/{policy}/settle", SETTLE, async (call) => {
    const { policy: name } = call.params;
    const access = accessOf(call);
    const policy = await knownPolicy(access, name);
    if (policy === null) return noSuchPolicy(name);
    if (call.body.reservation && !hasLevels(policy)) return refuse("not_reservable");
    const idempotencyKey = call.header(IDEMPOTENCY_KEY.name) ?? null;
    const settled = await settleUsage(access, { policy, ...call.body }, idempotencyKey);
    if (settled.kind === "idempotency_mismatch") return idempotencyMismatch();
    if (settled.isReplay) call.setHeader("Idempotency-Replayed", "true");
    return json({ settled: settled.units, ...settled.facts }, 200);
  }),
  endpoint("GET /policies/{policy}/keys/{key}", GET_USAGE, async (call) => {
    const { policy: name, key } = call.params;
    const access = accessOf(call);
    const policy = await knownPolicy(access, name);
    if (policy === null) return noSuchPolicy(name);
    return json(await lookAtUsage(access, policy, key), 200);
  }),
  endpoint("GET /policies/{policy}/limited", LIST_LIMITED, async (call) => {
    const { policy: name } = call.params;
    const access = accessOf(call);
    const policy = await knownPolicy(access, name);
    if (policy === null) return noSuchPolicy(name);
    if (!hasLevels(policy)) return refuse("not_listable");
    const { items, next } = await listLimited(access, policy, placeOf(call.query.cursor));
    return json({ keys: items, cursor: next && `${next.part}.${next.after}` }, 200);
  }),
  endpoint("DELETE /policies/{policy}/keys/{key}", RESET_USAGE, async (call) => {
    const { policy: name, key } = call.params;
    const access = accessOf(call);
    const policy = await knownPolicy(access, name);
    if (policy === null) return noSuchPolicy(name);
    await resetUsage(access, policy, key);
    return empty(204);
  }),
  endpoint("DELETE /policies/{policy}", DELETE_POLICY, async (call) => {
    await deletePolicy(accessOf(call), call.params.policy);
    return empty(204);
  }),
];

/** What the operations need for this call. */
export function accessOf(call: Pick<Call, "deps" | "principal">): LimiterAccess {
  const { deps } = call;
  const { attempts, newId, caches, config } = deps;
  const space = { instance: config.instance, tenant: call.principal.tenant };
  return {
    store: storeOf(deps, space),
    attempts,
    newId,
    policies: caches.named<Policy>("rate-limiting.policies", POLICIES),
    lastKnown: caches.named<Policy>("rate-limiting.last-known", LAST_KNOWN),
    blocked: caches.named<Blocked>("rate-limiting.blocked", BLOCKED),
    space,
  };
}

function storeOf(deps: Call["deps"], space: LimiterAccess["space"]): LimitStore {
  const { config, isolate, traffic, attempts, newId } = deps;
  const { objects } = isolate;
  if (config.faults.instance !== null) throw new NotConfigured(config.faults.instance);
  return countsInObjects(config.limitStore, objects)
    ? objectStore({ objects, traffic, attempts, newId, after }, space)
    : redisStore(deps.redis, space);
}

function isUndecidable(decision: Decision | Undecidable): decision is Undecidable {
  return decision.kind !== "judged" && decision.kind !== "let_pass";
}

interface Places {
  readonly checks: readonly Pick<NamedCheck, "policy">[];
  /** Where in the request the policy and the cost of a check are, for error messages. */
  readonly policy: (which: number) => string;
  readonly cost: (which: number) => string;
}

function placesOf(policy: string): Places {
  return { checks: [{ policy }], policy: () => "path.policy", cost: () => "body.cost" };
}

function undecidable(decision: Undecidable, places: Places): Refusal {
  const { which } = decision;
  switch (decision.kind) {
    case "no_such_policy":
      return noSuchPolicy(places.checks[which]?.policy ?? "", places.policy(which));
    case "not_combinable":
    case "not_reservable":
      return refuse(decision.kind, {
        errors: [{ at: places.policy(which), message: "is a policy with another algorithm" }],
      });
    case "cost_too_high":
      return refuse(decision.kind, {
        errors: [{ at: places.cost(which), message: `must be at most ${decision.costMax}` }],
      });
  }
}

function noSuchPolicy(name: string, at = "path.policy"): Refusal {
  return refuse("no_such_policy", {
    errors: [{ at, message: `is ${name}, and there is no such policy` }],
  });
}

function verdictOf(decision: Decision): Verdict {
  const [verdict] = verdictsOf(decision);
  assert(verdict !== undefined, "a decision has a verdict for each check");
  return verdict;
}

/** When the store did not answer, nobody knows what is left: the reply then promises nothing more. */
function verdictsOf(decision: Decision): readonly Verdict[] {
  if (decision.kind === "judged") return decision.judged.map(({ verdict }) => verdict);
  return decision.policies.map(({ limit }) => ({
    allowed: true,
    limit,
    remaining: 0,
    resetMs: 0,
    retryAfterMs: 0,
  }));
}

function policyReply(policy: StoredPolicy) {
  const { name, algorithm, limit, windowMs, burst, onError, revision, timeZone } = policy;
  const calendar = timeZone === undefined ? {} : { period: periodOf(policy), timeZone };
  const revisions = { revision, definitionRevision: policy.definitionRevision };
  return { policy: name, algorithm, limit, windowMs, burst, onError, ...calendar, ...revisions };
}
