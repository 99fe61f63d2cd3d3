/**
 * @module
 * The routes of `kv.limiter`. Each request carries its policy, so nothing is stored or read first.
 */

import * as z from "zod";
import { type Endpoint, type EndpointSpec, endpoint } from "../../http/endpoint.ts";
import { SCAN_PAGE_DESCRIPTION } from "../../http/key-value/skip-empty-pages.ts";
import { empty, json } from "../../http/reply.ts";
import { NextNames } from "../../http/request/names.ts";
import { check } from "../check.ts";
import { parseClientKey } from "../client-key.ts";
import { toHoldId } from "../gcra.ts";
import { type DiscoveredPolicy, discoverPolicies } from "../inline/discover-policies.ts";
import { ALGORITHMS, hasBurst, periodOf } from "../policy.ts";
import { PERIODS } from "../quota/periods.ts";
import { listLimited, readUsage, resetUsage, withRecordedLimits } from "../usage.ts";
import { createInlineContext } from "./call-context.ts";
import {
  LIMITER_CHECK,
  LIMITER_LIMITED,
  LIMITER_RESERVE,
  LIMITER_RESET,
  LIMITER_SETTLE,
  LIMITER_USAGE,
} from "./endpoints.ts";
import { checkReply, reserveReply, settleReply, singleCheckFields } from "./replies.ts";
import { formatCursor, LimitedQuery, parseCursor, ResetDay } from "./schema.ts";

const common = { name: z.string(), limit: z.int() };

const ListedPolicy = z.strictObject({
  policy: z
    .union([
      z.strictObject({
        ...common,
        algorithm: z.enum(ALGORITHMS),
        windowMs: z.int(),
        burst: z.int().optional(),
      }),
      z.strictObject({
        ...common,
        algorithm: z.literal("quota"),
        period: z.enum(PERIODS),
        timeZone: z.string(),
        resetDay: ResetDay,
      }),
    ])
    .meta({ description: "In the form that the other endpoints take" }),
  unknown: z.enum(["limit", "timeZone"]).optional().meta({
    description:
      "A setting that the store does not record. `policy` has 1 or UTC in its place. With `timeZone`, any `resetDay` is unknown too",
  }),
});

const LIMITER_POLICIES = {
  operation: "rate-limiting.limiter-policies",
  summary:
    "List the policies that are defined in code: those of the middleware, and those that currently have usage",
  scope: "read",
  mutates: false,
  query: LimitedQuery,
  replies: {
    200: {
      description: SCAN_PAGE_DESCRIPTION,
      schema: z.strictObject({ policies: z.array(ListedPolicy), cursor: NextNames }),
    },
  },
  problems: LIMITER_LIMITED.problems,
} as const satisfies EndpointSpec;

/** Lists the policies of the middleware and of `kv.limiter`, so that an operator can find the callers that they limit. */
export const limiterPoliciesRoute: Endpoint = endpoint(
  "GET /limiter/policies",
  LIMITER_POLICIES,
  async (call) => {
    const page = await discoverPolicies(createInlineContext(call), parseCursor(call.query.cursor));
    return json({ policies: page.items.map(toListedPolicy), cursor: formatCursor(page.next) }, 200);
  },
);

function toListedPolicy(discovered: DiscoveredPolicy): z.output<typeof ListedPolicy> {
  const {
    name,
    algorithm,
    limit,
    windowMs,
    burst,
    timeZone = "UTC",
    resetDay,
    unknown,
  } = discovered;
  const policy =
    algorithm === "quota"
      ? {
          name,
          algorithm,
          limit,
          period: periodOf(discovered),
          timeZone,
          ...(resetDay && { resetDay }),
        }
      : { name, algorithm, limit, windowMs, ...(hasBurst(algorithm) && { burst }) };
  return { policy, ...(unknown && { unknown }) };
}

export const limiterRoutes: readonly Endpoint[] = [
  endpoint("POST /limiter/check", LIMITER_CHECK, async (call) => {
    const { policy, key, cost, timeoutMs } = call.body;
    const context = { ...createInlineContext(call), timeoutMs };
    const decision = await check(context, [{ policy, key, cost }]);
    return checkReply(decision, singleCheckFields(policy.name, "body.policy"));
  }),
  endpoint("POST /limiter/reserve", LIMITER_RESERVE, async (call) => {
    const { policy, key, cost, ttlMs, timeoutMs } = call.body;
    const context = { ...createInlineContext(call), timeoutMs };
    const reservation = context.newId();
    const hold = { id: toHoldId(reservation), ttlMs };
    const checks = [{ policy, key, cost }];
    const decision = await check(context, checks, { hold });
    return reserveReply(decision, singleCheckFields(policy.name, "body.policy"), reservation);
  }),
  endpoint("POST /limiter/settle", LIMITER_SETTLE, (call) =>
    settleReply(call, createInlineContext(call), call.body),
  ),
  endpoint("POST /limiter/usage", LIMITER_USAGE, async (call) => {
    const { policy, key, useRecordedLimit } = call.body;
    const applied = useRecordedLimit ? withRecordedLimits(policy) : policy;
    return json(await readUsage(createInlineContext(call), applied, key), 200);
  }),
  endpoint("POST /limiter/limited", LIMITER_LIMITED, async (call) => {
    const { policy, cursor } = call.body;
    const page = await listLimited(createInlineContext(call), policy, parseCursor(cursor));
    const keys = page.items.map((item) => ({ ...item, key: parseClientKey(item.key) }));
    return json({ keys, cursor: formatCursor(page.next) }, 200);
  }),
  endpoint("POST /limiter/reset", LIMITER_RESET, async (call) => {
    const { policy, key } = call.body;
    await resetUsage(createInlineContext(call), policy, key);
    return empty(204);
  }),
];
