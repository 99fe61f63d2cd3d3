/**
 * @module
 * What every rate-limiting middleware sends: its headers, and its 429 and 503 responses.
 */
import type { Context } from "hono";
import { isolateWide } from "../../../shared/kernel/isolate-wide.ts";
import { writableHeaders } from "../../http/hono/response-headers.ts";
import { NO_TENANT_REASON } from "../../http/tenant-option.ts";
import { problemReply } from "../../runtime/problem-reply.ts";
import { LIST_HEADERS } from "./rate-limit-headers.ts";

/** The policy names that each request's response headers already list, because an inner limiter has added them. */
const listedByRequest = /* @__PURE__ */ isolateWide(
  "listed-policies@1",
  () => new WeakMap<Context, Set<string>>(),
);

export function listedPolicies(c: Context): Set<string> {
  const names = listedByRequest.get(c) ?? new Set();
  listedByRequest.set(c, names);
  return names;
}

/**
 * Adds the headers to the response. Call it in a `finally` block, so that a response from the app's error handler gets
 * them too.
 */
export function addHeaders(c: Context, headers: Readonly<Record<string, string>>): void {
  // This also reads `c.res`. Only then does Hono copy its headers to a response that replaces it.
  const responseHeaders = writableHeaders(c);
  for (const [name, value] of Object.entries(headers)) {
    if (LIST_HEADERS.has(name)) responseHeaders.append(name, value);
    else responseHeaders.set(name, value);
  }
}

export const RATE_LIMITED = {
  // @error rate_limited: The caller has exceeded a rate limit. Retry after the number of seconds in the `Retry-After`
  //   header.
  status: 429,
  title: "Too many requests",
  detail: "The rate limit is exceeded. Try again after the number of seconds in Retry-After.",
} as const;

export function rateLimitedResponse(c: Context, retryAfterMs: number): Response {
  return problemReply(c, { ...RATE_LIMITED, code: "rate_limited", retryAfterMs });
}

export function unavailableResponse(c: Context): Response {
  return problemReply(c, {
    status: 503,
    // @error limiter_unavailable: The rate limiter cannot use its store, so it rejects requests. Retry later, and look
    //   for the cause in the Worker's log.
    code: "limiter_unavailable",
    title: "Limiter unavailable",
    detail:
      "The rate limiter cannot reach its store, so this route rejects requests for now. Try again later.",
  });
}

export function rejectUnknownTenant(c: Context): void {
  // Reading `c.res` preserves the headers of outer middleware.
  void c.res;
  c.res = problemReply(c, {
    status: 400,
    code: "bad_name",
    title: "Invalid request",
    detail: `${NO_TENANT_REASON}.`,
  });
}
