/**
 * @module
 * Lists the policies of the middleware and of `kv.limiter`, so that an operator can find the callers that they limit.
 */
import * as z from "zod";
import { type Endpoint, type EndpointSpec, endpoint } from "../../http/endpoint.ts";
import { SCAN_PAGE } from "../../http/key-value/skip-empty-pages.ts";
import { json } from "../../http/reply.ts";
import { NextNames } from "../../http/request/names.ts";
import { discoverPolicies, type FoundPolicy } from "../inline/discover-policies.ts";
import { ALGORITHMS, hasBurst, periodOf } from "../policy.ts";
import { PERIODS } from "../quota/periods.ts";
import { createInlineContext } from "./call-context.ts";
import { LIMITER_LIMITED } from "./endpoints.ts";
import { formatCursor, LimitedQuery, parseCursor } from "./schema.ts";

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
      }),
    ])
    .meta({ description: "In the form that the other endpoints take" }),
  unknown: z.enum(["limit", "timeZone"]).optional().meta({
    description: "A setting that the store does not record. `policy` has 1 or UTC in its place",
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
      description: SCAN_PAGE,
      schema: z.strictObject({ policies: z.array(ListedPolicy), cursor: NextNames }),
    },
  },
  problems: LIMITER_LIMITED.problems,
} as const satisfies EndpointSpec;

export const limiterPoliciesRoute: Endpoint = endpoint(
  "GET /limiter/policies",
  LIMITER_POLICIES,
  async (call) => {
    const page = await discoverPolicies(createInlineContext(call), parseCursor(call.query.cursor));
    return json({ policies: page.items.map(toListedPolicy), cursor: formatCursor(page.next) }, 200);
  },
);

function toListedPolicy(found: FoundPolicy): z.output<typeof ListedPolicy> {
  const { name, algorithm, limit, windowMs, burst, timeZone = "UTC", unknown } = found;
  const policy =
    algorithm === "quota"
      ? { name, algorithm, limit, period: periodOf(found), timeZone }
      : { name, algorithm, limit, windowMs, ...(hasBurst(algorithm) && { burst }) };
  return { policy, ...(unknown && { unknown }) };
}
