import { revisionQuery } from "../../http/definition-revision.ts";
import type { EndpointSpec } from "../../http/endpoint.ts";
import { SCAN_PAGE_DESCRIPTION } from "../../http/key-value/skip-empty-pages.ts";
import { IDEMPOTENCY_KEY } from "../../http/request/headers.ts";
import {
  LimiterCheckBody,
  LimiterKeyBody,
  LimiterLimitedBody,
  LimiterLimitedReply,
  LimiterReserveBody,
  LimiterSettleBody,
  LimiterUsageBody,
} from "./limiter-schema.ts";
import {
  CheckBody,
  CheckReply,
  ChecksBody,
  ChecksReply,
  KeyBody,
  KeyParams,
  LimitedQuery,
  LimitedReply,
  PoliciesReply,
  PolicyBody,
  PolicyParams,
  PolicyReply,
  ProtectedReply,
  ReserveBody,
  ReservedReply,
  SettleBody,
  SettledReply,
} from "./schema.ts";

const STORE_PROBLEMS = {
  503: ["redis_unavailable", "durable_object_unavailable"],
  504: ["deadline"],
} as const;

export const LIMIT_HEADERS = {
  "RateLimit-Policy": "For each policy: its name, the limit `q` and the window `w` in seconds",
  RateLimit:
    "For each policy: its name, the units that are left (`r` and `a`), and the seconds until more are available, or until a rejected check can be retried (`t` and `w`). Clients of draft-ietf-httpapi-ratelimit-headers-10 read `r` and `t`, and those of draft 12 `a` and `w`",
  "Kv-Limiter":
    "`fail-open` when the store was unavailable and the request was allowed because all its policies have `onError: open`",
};

const REJECTED_HEADERS = {
  ...LIMIT_HEADERS,
  "Retry-After": "Seconds until the same check can be allowed, at least 1",
};

const CHECK_PROBLEMS = {
  404: ["no_such_policy"],
  422: ["cost_too_high"],
  ...STORE_PROBLEMS,
} as const;

export const PUT_POLICY = {
  operation: "rate-limiting.put-policy",
  isMain: true,
  summary:
    "Create or change a policy. Usage is preserved, unless a token bucket gets another burst",
  scope: "write",
  mutates: true,
  params: PolicyParams,
  query: revisionQuery(),
  body: PolicyBody,
  example: { algorithm: "gcra", limit: 5, windowMs: 10_000, onError: "closed" },
  replies: {
    200: {
      description:
        "The policy was updated, was unchanged, or has a higher `definitionRevision`. Other isolates follow within 5 s; until then, the larger burst and the faster rate are the bound. The algorithm, a quota's period and time zone, and the window of any algorithm but `gcra` cannot change (409 `policy_differs`)",
      schema: PolicyReply,
    },
    201: { description: "The policy is created", schema: PolicyReply },
  },
  problems: { 409: ["policy_differs", "too_many_policies"], ...STORE_PROBLEMS },
} as const satisfies EndpointSpec;

export const GET_POLICY = {
  operation: "rate-limiting.get-policy",
  summary: "Read a policy",
  scope: "read",
  mutates: false,
  params: PolicyParams,
  replies: { 200: { description: "The policy", schema: PolicyReply } },
  problems: { 404: ["no_such_policy"], ...STORE_PROBLEMS },
} as const satisfies EndpointSpec;

export const DELETE_POLICY = {
  operation: "rate-limiting.delete-policy",
  summary: "Delete a policy. Succeeds even if it does not exist",
  scope: "write",
  mutates: true,
  params: PolicyParams,
  replies: {
    204: {
      description:
        "The policy is deleted, or did not exist. If it is created again, every key starts from zero. Other isolates follow within 5 s",
    },
  },
  problems: STORE_PROBLEMS,
} as const satisfies EndpointSpec;

export const LIST_POLICIES = {
  operation: "rate-limiting.list-policies",
  summary: "List all policies, sorted by name",
  scope: "read",
  mutates: false,
  replies: { 200: { description: "All policies of the tenant", schema: PoliciesReply } },
  problems: STORE_PROBLEMS,
} as const satisfies EndpointSpec;

export const CHECK = {
  operation: "rate-limiting.check",
  isMain: true,
  servesLate: true,
  summary: "Check a key, and count it if it is allowed. A retry counts again",
  scope: "write",
  mutates: true,
  params: PolicyParams,
  body: CheckBody,
  example: { key: "docs-example" },
  replies: {
    200: {
      description: "Allowed and counted",
      schema: CheckReply,
      headers: LIMIT_HEADERS,
    },
    429: {
      description: "Rejected and not counted",
      schema: CheckReply,
      headers: REJECTED_HEADERS,
    },
  },
  problems: CHECK_PROBLEMS,
} as const satisfies EndpointSpec;

export const CHECK_ALL = {
  operation: "rate-limiting.check-all",
  servesLate: true,
  summary:
    "Check 1 to 8 policies as one decision: all of them are charged, or none. Several must all be `gcra` or `quota`",
  scope: "write",
  mutates: true,
  body: ChecksBody,
  example: { checks: [{ policy: "docs-example", key: "docs-example" }] },
  replies: {
    200: {
      description:
        "Allowed and counted by all policies. In Durable Objects, a check of different keys takes two round trips: the units are reserved, and then all charged or all refunded. In between, they can cause another check to be rejected and told to wait for up to 10 s. If such a check fails, it may stay counted for some of its keys",
      schema: ChecksReply,
      headers: LIMIT_HEADERS,
    },
    429: {
      description: "At least one policy rejects it, and none counts it",
      schema: ChecksReply,
      headers: REJECTED_HEADERS,
    },
  },
  problems: { ...CHECK_PROBLEMS, 422: ["cost_too_high", "not_combinable"] },
} as const satisfies EndpointSpec;

export const RESERVE = {
  operation: "rate-limiting.reserve",
  servesLate: true,
  summary: "Reserve units of a `gcra` or `quota` until they are settled, or expire",
  scope: "write",
  mutates: true,
  params: PolicyParams,
  body: ReserveBody,
  example: { key: "docs-example", cost: 1, ttlMs: 1_000 },
  replies: {
    200: { description: "The units are reserved", schema: ReservedReply, headers: LIMIT_HEADERS },
    429: {
      description: "Not enough units are left, and nothing is reserved",
      schema: ReservedReply,
      headers: REJECTED_HEADERS,
    },
  },
  problems: { ...CHECK_PROBLEMS, 422: ["cost_too_high", "not_reservable"] },
} as const satisfies EndpointSpec;

export const SETTLE = {
  operation: "rate-limiting.settle",
  summary: "Settle the actual usage: refund part of the checked cost, or charge more",
  scope: "write",
  mutates: true,
  params: PolicyParams,
  body: SettleBody,
  example: { key: "docs-example", units: -1 },
  headers: [IDEMPOTENCY_KEY],
  replies: {
    200: {
      description: "Settled. The other fields are what a check of cost 1 would return",
      schema: SettledReply,
      headers: {
        "Idempotency-Replayed":
          "`true` when this is the stored response to an earlier request with the same Idempotency-Key or reservation. Responses are stored for 24 hours. Reusing either with another `key` is 422 in Redis, and a separate settlement in Durable Objects",
      },
    },
  },
  problems: {
    404: ["no_such_policy"],
    422: ["idempotency_mismatch", "not_reservable"],
    ...STORE_PROBLEMS,
  },
} as const satisfies EndpointSpec;

export const GET_USAGE = {
  operation: "rate-limiting.get-usage",
  isMain: true,
  summary: "Read what a check of cost 1 would return, without counting one",
  scope: "read",
  mutates: false,
  params: KeyParams,
  replies: { 200: { description: "The result that a check would return", schema: CheckReply } },
  problems: { 404: ["no_such_policy"], ...STORE_PROBLEMS },
} as const satisfies EndpointSpec;

export const LIST_LIMITED = {
  operation: "rate-limiting.list-limited",
  summary: "List the keys that have nothing left",
  scope: "read",
  mutates: false,
  params: PolicyParams,
  query: LimitedQuery,
  replies: { 200: { description: SCAN_PAGE_DESCRIPTION, schema: LimitedReply } },
  problems: { 404: ["no_such_policy"], ...STORE_PROBLEMS },
} as const satisfies EndpointSpec;

export const RESET_USAGE = {
  operation: "rate-limiting.reset-usage",
  summary: "Reset a key: clear its usage of the policy",
  scope: "write",
  mutates: true,
  params: KeyParams,
  replies: {
    204: {
      description:
        "The key has its full allowance. Other isolates may go on rejecting it for up to 1 s",
    },
  },
  problems: { 404: ["no_such_policy"], ...STORE_PROBLEMS },
} as const satisfies EndpointSpec;

export const GET_USAGE_BY_BODY = {
  ...GET_USAGE,
  operation: "rate-limiting.get-usage-by-body",
  summary:
    "Read the usage of a key that does not fit in a URL path, such as `..` or a very long one",
  params: PolicyParams,
  body: KeyBody,
  example: { key: "docs-example" },
} as const satisfies EndpointSpec;

export const RESET_USAGE_BY_BODY = {
  ...RESET_USAGE,
  operation: "rate-limiting.reset-usage-by-body",
  summary: "Reset a key that does not fit in a URL path, such as `..` or a very long one",
  params: PolicyParams,
  body: KeyBody,
  example: { key: "docs-example" },
} as const satisfies EndpointSpec;

const LIMITER_EXAMPLE = {
  policy: { name: "docs-example", algorithm: "gcra", limit: 5, windowMs: 10_000 },
  key: "docs-example",
};

/**
 * The `write` scope may send its own limits, because it can already store any policy and reset any key of its tenant.
 * The `read` scope may send them too, because its calls change nothing.
 */
export const LIMITER_CHECK = {
  operation: "rate-limiting.limiter-check",
  servesLate: true,
  summary:
    "Check a key against the policy in the request, and count it if it is allowed. A retry counts again",
  scope: "write",
  mutates: true,
  body: LimiterCheckBody,
  example: LIMITER_EXAMPLE,
  replies: CHECK.replies,
  problems: { 422: ["cost_too_high"], ...STORE_PROBLEMS },
} as const satisfies EndpointSpec;

export const LIMITER_RESERVE = {
  operation: "rate-limiting.limiter-reserve",
  servesLate: true,
  summary:
    "Reserve units of the `gcra` or `quota` policy in the request, until they are settled or expire",
  scope: "write",
  mutates: true,
  body: LimiterReserveBody,
  example: { ...LIMITER_EXAMPLE, cost: 1, ttlMs: 1_000 },
  replies: RESERVE.replies,
  problems: { 422: ["cost_too_high", "not_reservable"], ...STORE_PROBLEMS },
} as const satisfies EndpointSpec;

export const LIMITER_SETTLE = {
  operation: "rate-limiting.limiter-settle",
  summary: "Settle the actual usage under the policy in the request: refund units, or charge more",
  scope: "write",
  mutates: true,
  body: LimiterSettleBody,
  example: { ...LIMITER_EXAMPLE, units: -1 },
  headers: [IDEMPOTENCY_KEY],
  replies: SETTLE.replies,
  problems: { 422: ["idempotency_mismatch", "not_reservable"], ...STORE_PROBLEMS },
} as const satisfies EndpointSpec;

export const LIMITER_USAGE = {
  operation: "rate-limiting.limiter-usage",
  summary:
    "Read what a key has left of the policy in the request, including what the middleware has counted",
  scope: "read",
  mutates: false,
  body: LimiterUsageBody,
  example: LIMITER_EXAMPLE,
  replies: GET_USAGE.replies,
  problems: STORE_PROBLEMS,
} as const satisfies EndpointSpec;

export const LIMITER_LIMITED = {
  operation: "rate-limiting.limiter-limited",
  summary:
    "List the keys that have nothing left of the policy in the request, including those of the middleware",
  scope: "read",
  mutates: false,
  body: LimiterLimitedBody,
  example: { policy: LIMITER_EXAMPLE.policy },
  replies: { 200: { description: SCAN_PAGE_DESCRIPTION, schema: LimiterLimitedReply } },
  problems: STORE_PROBLEMS,
} as const satisfies EndpointSpec;

export const LIMITER_RESET = {
  operation: "rate-limiting.limiter-reset",
  summary:
    "Clear a key's usage of the policy in the request, including what the middleware has counted",
  scope: "write",
  mutates: true,
  body: LimiterKeyBody,
  example: LIMITER_EXAMPLE,
  replies: RESET_USAGE.replies,
  problems: STORE_PROBLEMS,
} as const satisfies EndpointSpec;

export const PROTECTED = {
  operation: "rate-limiting.protected",
  summary: "An example of a route behind the middleware: 100 requests a minute for each API key",
  scope: "read",
  mutates: false,
  replies: {
    200: { description: "The request was allowed", schema: ProtectedReply, headers: LIMIT_HEADERS },
  },
  problems: { 429: ["rate_limited"], ...STORE_PROBLEMS, 503: ["limiter_unavailable"] },
} as const satisfies EndpointSpec;
