/**
 * @module
 * The routes of the limiter. Each parses the request, makes one call into the pattern and chooses a status.
 */

import type * as z from "zod";
import { abbreviationProblem } from "../../../shared/kernel/time-zone.ts";
import type { Hold } from "../../../shared/protocols/rate-limiting/store-operations.ts";
import { declaredRevision } from "../../http/definition-revision.ts";
import { type Call, endpoint } from "../../http/endpoint.ts";
import { invalid } from "../../http/problems/common-problems.ts";
import { empty, json } from "../../http/reply.ts";
import { checkByName, type Decision, type InvalidCheck } from "../check.ts";
import { toHoldId } from "../gcra.ts";
import { withVerification } from "../guess-policy.ts";
import {
  cachedPolicy,
  deletePolicy,
  listPolicies,
  loadPolicy,
  putPolicy,
  readPolicy,
  type StoredPolicy,
} from "../policies.ts";
import { periodOf } from "../policy.ts";
import { listLimited, readUsage, resetUsage } from "../usage.ts";
import { createContext } from "./call-context.ts";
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
import { limiterPoliciesRoute, limiterRoutes } from "./limiter-routes.ts";
import { fixedFields, reject } from "./problems.ts";
import { rateLimitHeaders } from "./rate-limit-headers.ts";
import {
  checkReply,
  invalidCheckReply,
  isInvalidCheck,
  noSuchPolicy,
  reserveReply,
  settleReply,
  singleCheckFields,
  toResults,
} from "./replies.ts";
import { type CheckBody, formatCursor, PolicyBody, parseCursor } from "./schema.ts";

export const rateLimitingRoutes = [
  endpoint("GET /policies", LIST_POLICIES, async (call) =>
    json({ policies: (await listPolicies(createContext(call))).map(policyReply) }, 200),
  ),
  endpoint("PUT /policies/{policy}", PUT_POLICY, async (call) => {
    const { params, body: requested, query } = call;
    const context = createContext(call);
    const message = abbreviationProblem(requested.timeZone);
    if (message && (await readPolicy(context, params.policy))?.timeZone !== requested.timeZone)
      return invalid("bad_body", [{ at: "body.timeZone", message }]);
    const put = await putPolicy(context, params.policy, requested, declaredRevision(query));
    switch (put.kind) {
      case "created":
        return json(policyReply(put.policy), 201);
      case "changed":
      case "unchanged":
        return json({ ...policyReply(put.policy), replacements: put.replacements }, 200);
      case "differs":
        return reject("policy_differs", { errors: fixedFields(put.policy) });
      case "too_many":
        return reject("too_many_policies");
    }
  }),
  endpoint("GET /policies/{policy}", GET_POLICY, async (call) => {
    const { policy: name } = call.params;
    const policy = await readPolicy(createContext(call), name);
    return policy === null ? noSuchPolicy(name) : json(policyReply(policy), 200);
  }),
  endpoint("POST /policies/{policy}/check", CHECK, async (call) => {
    const { policy } = call.params;
    const decision = await checkOne(call);
    return checkReply(decision, singleCheckFields(policy));
  }),
  endpoint("POST /check", CHECK_ALL, async (call) => {
    const { checks, timeoutMs } = call.body;
    const decision = await checkByName({ ...createContext(call), timeoutMs }, checks);
    if (isInvalidCheck(decision)) {
      const at = (index: number) => `body.checks.${index}`;
      return invalidCheckReply(decision, {
        checks,
        policy: (index) => `${at(index)}.policy`,
        cost: (index) => `${at(index)}.cost`,
      });
    }
    const allowed = decision.kind === "let_pass" || decision.allowed;
    const body = { allowed, results: toResults(decision) };
    return json(body, allowed ? 200 : 429, rateLimitHeaders(decision));
  }),
  endpoint("POST /policies/{policy}/reserve", RESERVE, async (call) => {
    const { policy } = call.params;
    const { ttlMs } = call.body;
    const reservation = call.deps.newId();
    const hold = { id: toHoldId(reservation), ttlMs };
    const decision = await checkOne(call, hold);
    return reserveReply(decision, singleCheckFields(policy), reservation);
  }),
  endpoint("POST /policies/{policy}/settle", SETTLE, async (call) => {
    const { policy: name } = call.params;
    const context = createContext(call);
    const policy = await loadPolicy(context, name);
    if (policy === null) return noSuchPolicy(name);
    return await settleReply(call, context, { policy, ...call.body });
  }),
  endpoint("GET /policies/{policy}/keys/{key}", GET_USAGE, (call) =>
    usageReply(call, call.params.key),
  ),
  endpoint("POST /policies/{policy}/usage", GET_USAGE_BY_BODY, (call) =>
    usageReply(call, call.body.key),
  ),
  endpoint("GET /policies/{policy}/limited", LIST_LIMITED, async (call) => {
    const { policy: name } = call.params;
    const context = createContext(call);
    const policy = await loadPolicy(context, name);
    if (policy === null) return noSuchPolicy(name);
    const { items, next } = await listLimited(context, policy, parseCursor(call.query.cursor));
    return json({ keys: items, cursor: formatCursor(next) }, 200);
  }),
  endpoint("DELETE /policies/{policy}/keys/{key}", RESET_USAGE, (call) =>
    resetReply(call, call.params.key),
  ),
  endpoint("POST /policies/{policy}/reset", RESET_USAGE_BY_BODY, (call) =>
    resetReply(call, call.body.key),
  ),
  endpoint("DELETE /policies/{policy}", DELETE_POLICY, async (call) => {
    await deletePolicy(createContext(call), call.params.policy);
    return empty(204);
  }),
  ...limiterRoutes,
  limiterPoliciesRoute,
];

async function checkOne(
  call: Call<{ readonly policy: string }, unknown, z.output<typeof CheckBody>>,
  hold?: Hold,
): Promise<Decision | InvalidCheck> {
  const { key, cost, timeoutMs } = call.body;
  const context = { ...createContext(call), timeoutMs };
  const namedChecks = [{ policy: call.params.policy, key, cost }];
  if (call.definition === undefined) return await checkByName(context, namedChecks, hold);
  const { body, revision, isStored, onOutdated } = call.definition;
  // A cached policy needs no guess, which saves parsing the definition for each check.
  if (isStored && !onOutdated && cachedPolicy(context, call.params.policy))
    return await checkByName(context, namedChecks, hold);
  const { data: definition } = PolicyBody.safeParse(body);
  // An invalid definition is reported in detail when the client then tries to store it.
  if (definition === undefined) return { kind: "no_such_policy", checkIndex: 0 };
  const check = () => checkByName(context, namedChecks, hold, { definition, isStored });
  if (!onOutdated) return await check();
  const name = call.params.policy;
  return await withVerification(context, { name, definition, revision, onOutdated }, check);
}

async function usageReply(call: Call<{ readonly policy: string }>, key: string) {
  const context = createContext(call);
  const policy = await loadPolicy(context, call.params.policy);
  if (policy === null) return noSuchPolicy(call.params.policy);
  return json(await readUsage(context, policy, key), 200);
}

async function resetReply(call: Call<{ readonly policy: string }>, key: string) {
  const context = createContext(call);
  const policy = await loadPolicy(context, call.params.policy);
  if (policy === null) return noSuchPolicy(call.params.policy);
  await resetUsage(context, policy, key);
  return empty(204);
}

function policyReply(policy: StoredPolicy) {
  const { name, algorithm, limit, windowMs, burst, onError, revision, timeZone } = policy;
  const calendar = timeZone === undefined ? {} : { period: periodOf(policy), timeZone };
  const revisions = {
    revision,
    definitionRevision: policy.definitionRevision,
    declared: policy.declared,
  };
  return { policy: name, algorithm, limit, windowMs, burst, onError, ...calendar, ...revisions };
}
