/**
 * @module
 * The responses of an operation: those that it declares, and the problems that every endpoint of its kind can return.
 */
import * as z from "zod";
import { WITH_RETRY_AFTER } from "../../runtime/problem-reply.ts";
import type { EndpointSpec, ReplySpec } from "../endpoint.ts";
import { BINARY_CONTENT, type ResponseObject, toJsonSchema } from "./spec-types.ts";

/** The schema of an error response. Some problems have additional members (RFC 9457 section 3.2). */
export const ProblemSchema = z
  .looseObject({
    type: z.string().meta({ format: "uri" }),
    title: z.string(),
    status: z.int().min(400).max(599),
    code: z
      .string()
      .meta({ description: "A stable, snake_case error code for programs to branch on" }),
    detail: z.string().meta({ description: "What is wrong and what to do" }),
    retryable: z.boolean().meta({ description: "Whether the same request may succeed later" }),
    outcome: z
      .enum(["not_applied", "applied", "unknown"])
      .optional()
      .meta({ description: "For a failed write: whether it took effect" }),
    overQuota: z.boolean().optional().meta({
      description: "With 503: a store has used up a quota of its plan. It is not misconfigured",
    }),
    storeDown: z.boolean().optional().meta({
      description:
        "With 503: a store had already been failing for at least five seconds, so a retry is unlikely to help soon",
    }),
    key: z.string().optional().meta({
      description:
        "For a key-value write: the first key or item id whose condition or increment failed",
    }),
    neverApplied: z.boolean().optional().meta({
      description:
        "For a failed condition or increment: no request with this Idempotency-Key was applied in the last minute. For the release of a lock: the lease expired or was forced before any release",
    }),
    remembersMs: z.int().optional().meta({
      description:
        "With `retry_too_late`, or in place of `neverApplied` on a busy key: no request with this Idempotency-Key was applied in this many milliseconds. If you sent your first attempt more recently than that, counted up to the arrival of this response, it was not applied",
    }),
    checkedAt: z
      .int()
      .optional()
      .meta({ description: "With `retry_too_late` and `not_in_time`: the service's time" }),
    retryAfterMs: z
      .int()
      .optional()
      .meta({ description: "On 423, 429 and 503: when to try again" }),
    errors: z.array(z.object({ at: z.string(), message: z.string() })).optional(),
  })
  .meta({ description: "Problem details (RFC 9457)" });

/** Common response headers, as components that responses refer to. */
export const COMMON_HEADERS = headerObjects({
  "Kv-Request-Id": "The id of this request in the service's log",
  "Kv-Time": "The service's time in milliseconds since 1970, for `Kv-Sent-At`",
  "Kv-Cost":
    "`trips=N, requests=N`: sequential round trips to stores, and total requests to stores",
  "Kv-Object-Trips":
    "Sequential calls to Durable Objects, which `Kv-Cost` does not count. Absent if there were none",
  "Server-Timing":
    "How long the request waited for Redis (`redis`), Postgres (`db`) and Durable Objects (`do`), in milliseconds",
  "Kv-Durability":
    "`single-database` if all data is in one Redis database, so losing it loses everything",
  "Retry-After": "Whole seconds, at least 1",
});

const COMMON_HEADER_REFS = headerRefs(
  "Kv-Request-Id",
  "Kv-Time",
  "Kv-Cost",
  "Kv-Object-Trips",
  "Server-Timing",
  "Kv-Durability",
);

const STATUS_TEXT: Readonly<Record<number, string>> = {
  400: "Invalid request",
  401: "Missing or unknown credential",
  403: "Not allowed",
  404: "Not found",
  409: "Conflict",
  412: "Precondition failed",
  413: "Too large",
  414: "URL too long",
  415: "Unsupported media type",
  421: "The owner of the data has changed, and nothing was applied",
  422: "Unprocessable request",
  423: "Locked",
  429: "Too many requests",
  500: "Internal error: a bug in the service",
  503: "A dependency is unavailable, or the service is overloaded",
  504: "Deadline exceeded",
};

export function buildResponses(spec: EndpointSpec): Readonly<Record<string, ResponseObject>> {
  const replies = new Map<number, ResponseObject>();
  for (const [status, reply] of Object.entries(spec.replies)) {
    replies.set(Number(status), declaredResponse(reply));
  }
  for (const [status, codes] of problemCodes(spec)) {
    replies.set(status, withProblem(replies.get(status), status, codes));
  }
  return Object.fromEntries([...replies].sort(([a], [b]) => a - b));
}

function declaredResponse({
  description,
  schema,
  contentType,
  headers,
}: ReplySpec): ResponseObject {
  return {
    description,
    headers: { ...COMMON_HEADER_REFS, ...headerObjects(headers ?? {}) },
    ...(schema === undefined
      ? {}
      : {
          content: {
            ...(contentType === "*/*" ? BINARY_CONTENT : {}),
            [contentType ?? "application/json"]: { schema: toJsonSchema(schema, "output") },
          },
        }),
  };
}

/**
 * Returns problem codes by status: those that the endpoint declares, and those implied by its parameters, body and
 * scope.
 */
export function problemCodes(spec: EndpointSpec): ReadonlyMap<number, ReadonlySet<string>> {
  const codes = new Map<number, Set<string>>();
  const add = (status: number, ...newCodes: readonly string[]) => {
    const statusCodes = codes.get(status) ?? new Set();
    for (const code of newCodes) statusCodes.add(code);
    codes.set(status, statusCodes);
  };
  for (const [status, declaredCodes] of Object.entries(spec.problems ?? {}))
    add(Number(status), ...declaredCodes);
  add(400, "bad_query", "bad_header");
  if (spec.params !== undefined || spec.body !== undefined) add(400, "bad_name");
  if (hasKey(spec)) add(400, "bad_key");
  if (spec.takesBytes || spec.body !== undefined) {
    add(413, "too_large");
    add(503, "overloaded");
    add(400, "bad_encoding");
    add(415, "unsupported_encoding");
  }
  if (spec.body !== undefined) {
    add(400, "bad_body", "malformed_json");
    add(415, "unsupported_media_type");
  }
  if (spec.mutates) add(409, "not_in_time");
  add(414, "uri_too_long");
  add(500, "internal");
  if (spec.credential !== undefined) add(503, "not_configured");
  if (spec.scope === null) return codes;
  add(401, "unauthorized");
  add(403, "missing_scope");
  add(503, "not_configured");
  return codes;
}

/**
 * Whether the path has a `key` parameter. Keys are validated by different rules than names, and have their own error
 * code.
 */
function hasKey({ params }: EndpointSpec): boolean {
  return params instanceof z.ZodObject && "key" in params.shape;
}

function withProblem(
  reply: ResponseObject | undefined,
  status: number,
  codes: ReadonlySet<string>,
): ResponseObject {
  const sortedCodes = [...codes].sort();
  const summary = reply?.description ?? STATUS_TEXT[status] ?? "Problem";
  return {
    description: [summary, ...sortedCodes.map((code) => `\`${code}\``)].join(" "),
    "x-error-codes": sortedCodes,
    headers: {
      ...COMMON_HEADER_REFS,
      ...(WITH_RETRY_AFTER.has(status) ? headerRefs("Retry-After") : {}),
      ...reply?.headers,
    },
    content: {
      ...reply?.content,
      "application/problem+json": { schema: { $ref: "#/components/schemas/Problem" } },
    },
  };
}

function headerRefs(...names: readonly string[]) {
  return Object.fromEntries(
    names.map((name) => [name, { $ref: `#/components/headers/${name}` }] as const),
  );
}

function headerObjects(headers: Readonly<Record<string, string>>) {
  return Object.fromEntries(
    Object.entries(headers).map(([name, description]) => [
      name,
      { description, schema: { type: "string" as const } },
    ]),
  );
}
