/**
 * @module
 * The routes of the limiter. Each parses the request, makes one call into the pattern and chooses a status.
 */

import type * as z from "zod";
import type { Hold } from "../../../shared/protocols/rate-limiting/store-operations.ts";
import { type Call, endpoint } from "../../http/endpoint.ts";
import { empty, json } from "../../http/reply.ts";
import { checkNamed, type Decision, type Undecidable } from "../check.ts";
import { holdIdOf } from "../gcra.ts";
import {
  cachedPolicy,
  deletePolicy,
  knownPolicy,
  listPolicies,
  putPolicy,
  readPolicy,
  type StoredPolicy,
} from "../policies.ts";
import { periodOf } from "../policy.ts";
import { listLimited, readUsage, resetUsage } from "../usage.ts";
import { accessOf } from "./call-context.ts";
import {
  CHECK,
  CHECK_ALL,
  DELETE_POLICY,
  GET_POLICY,
  GET_USAGE,
  GET_USAGE_BY_BODY,
  LIST_LIMITED,
  LIST_POLICIES,
  PUT_POLICY,
  RESERVE,
  RESET_USAGE,
  RESET_USAGE_BY_BODY,
  SETTLE,
} from "./endpoints.ts";
import { limiterPoliciesRoute } from "./limiter-policies-route.ts";
import { limiterRoutes } from "./limiter-routes.ts";
import { fixedFields, otherPolicy, refuse } from "./problems.ts";
import { rateLimitHeaders } from "./rate-limit-headers.ts";
import {
  checkReply,
  fieldsOf,
  isUndecidable,
  noSuchPolicy,
  reserveReply,
  settleReply,
  undecidable,
  verdictsOf,
} from "./replies.ts";
import { type CheckBody, cursorOf, PolicyBody, positionOf } from "./schema.ts";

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
    const decision = await checkOne(call);
    return checkReply(decision, fieldsOf(policy));
  }),
  endpoint("POST /check", CHECK_ALL, async (call) => {
    const { checks, timeoutMs } = call.body;
    const decision = await checkNamed({ ...accessOf(call), timeoutMs }, checks);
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
    const { ttlMs } = call.body;
    const reservation = call.deps.newId();
    const hold = { id: holdIdOf(reservation), ttlMs };
    const decision = await checkOne(call, hold);
    return reserveReply(decision, fieldsOf(policy), reservation);
  }),
  endpoint("POST /policies/{policy}/settle", SETTLE, async (call) => {
    const { policy: name } = call.params;
    const access = accessOf(call);
    const policy = await knownPolicy(access, name);
    if (policy === null) return noSuchPolicy(name);
    return await settleReply(call, access, { policy, ...call.body });
  }),
  endpoint("GET /policies/{policy}/keys/{key}", GET_USAGE, (call) =>
    usageReply(call, call.params.key),
  ),
  endpoint("POST /policies/{policy}/usage", GET_USAGE_BY_BODY, (call) =>
    usageReply(call, call.body.key),
  ),
  endpoint("GET /policies/{policy}/limited", LIST_LIMITED, async (call) => {
    const { policy: name } = call.params;
    const access = accessOf(call);
    const policy = await knownPolicy(access, name);
    if (policy === null) return noSuchPolicy(name);
    const { items, next } = await listLimited(access, [policy], positionOf(call.query.cursor));
    return json({ keys: items, cursor: cursorOf(next) }, 200);
  }),
  endpoint("DELETE /policies/{policy}/keys/{key}", RESET_USAGE, (call) =>
    resetReply(call, call.params.key),
  ),
  endpoint("POST /policies/{policy}/reset", RESET_USAGE_BY_BODY, (call) =>
    resetReply(call, call.body.key),
  ),
  endpoint("DELETE /policies/{policy}", DELETE_POLICY, async (call) => {
    await deletePolicy(accessOf(call), call.params.policy);
    return empty(204);
  }),
  ...limiterRoutes,
  limiterPoliciesRoute,
];

async function checkOne(
  call: Call<{ readonly policy: string }, unknown, z.output<typeof CheckBody>>,
  hold?: Hold,
): Promise<Decision | Undecidable> {
  const { key, cost, timeoutMs } = call.body;
  const access = { ...accessOf(call), timeoutMs };
  const named = [{ policy: call.params.policy, key, cost }];
  if (call.definition === undefined) return await checkNamed(access, named, hold);
  const { body, isStored } = call.definition;
  // A cached policy needs no guess, which saves parsing the definition for each check.
  if (isStored && cachedPolicy(access, call.params.policy))
    return await checkNamed(access, named, hold);
  const { data: definition } = PolicyBody.safeParse(body);
  // An invalid definition is reported in detail when the client then tries to store it.
  if (definition === undefined) return { kind: "no_such_policy", which: 0 };
  return await checkNamed(access, named, hold, { definition, isStored });
}

async function usageReply(call: Call<{ readonly policy: string }>, key: string) {
  const access = accessOf(call);
  const policy = await knownPolicy(access, call.params.policy);
  if (policy === null) return noSuchPolicy(call.params.policy);
  return json(await readUsage(access, [policy], key), 200);
}

async function resetReply(call: Call<{ readonly policy: string }>, key: string) {
  const access = accessOf(call);
  const policy = await knownPolicy(access, call.params.policy);
  if (policy === null) return noSuchPolicy(call.params.policy);
  await resetUsage(access, [policy], key);
  return empty(204);
}

function policyReply(policy: StoredPolicy) {
  const { name, algorithm, limit, windowMs, burst, onError, revision, timeZone } = policy;
  const calendar = timeZone === undefined ? {} : { period: periodOf(policy), timeZone };
  const revisions = { revision, definitionRevision: policy.definitionRevision };
  return { policy: name, algorithm, limit, windowMs, burst, onError, ...calendar, ...revisions };
}
