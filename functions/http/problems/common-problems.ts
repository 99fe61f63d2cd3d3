/**
 * @module
 * Error responses that any endpoint can return. Pattern-specific ones are in each pattern's `http/problems.ts`.
 */
import { isKeyScope, type Scope } from "../../../shared/config/scopes-and-tenants.ts";
import { RETRY_TIME_MIN_MS } from "../../../shared/kernel/attempts.ts";
import { type Outcome, STORE_DOWN, UpstreamError } from "../../../shared/kernel/errors.ts";
import type { Deps } from "../../runtime/deps.ts";
import { NotConfigured } from "../../runtime/not-configured.ts";
import type { FieldError, Problem } from "../../runtime/problem-reply.ts";
import type { Call, IncomingCall } from "../endpoint.ts";
import { type Authentication, explainMalformedAuthorization } from "../request/auth.ts";
import { ACCEPT_ENCODING, BrokenEncoding } from "../request/content-encoding.ts";
import { Overloaded } from "../request/overloaded.ts";
import { ErrorReply } from "./problem.ts";
import { KNOWN_OUTAGE, STORE_LIMITS } from "./store-limits.ts";

export function invalid(code: string, errors: readonly FieldError[]): ErrorReply {
  const [first] = errors;
  const detail =
    first === undefined ? "The request is not valid." : `${first.at} ${first.message}.`;
  // @error bad_body: An argument or a field of the request body is missing or invalid. Correct what `detail` names.
  // @error bad_query: An option or query parameter is invalid or not supported. Correct what `detail` names, or update
  //   the service if it is older than the client.
  return new ErrorReply({ status: 400, code, title: "Invalid request", detail, errors });
}

/** The path parameters that the library's methods escape, and `kv.request` does not. */
const ESCAPED_NAME = /^path\.(?:board|topic|group|store|policy|space|name)$/;
const STORED_NAME_ADVICE =
  "To use any other string, pass await storedName(name), which escapes it as the methods do";

export function badPath(params: IncomingCall["params"], errors: readonly FieldError[]): ErrorReply {
  // @error bad_key: The key, or a name in the same path, is too long or otherwise invalid. Follow the rule in `detail`.
  // @error bad_name: A name or id is empty, too long, or has characters that are not allowed. Follow the rule in
  //   `detail`, such as that for [plain names](docs/concepts.md#names-and-lists). With `kv.request`, convert a name
  //   with `storedName` first, unless it comes from a listing.
  const advised = errors.map(({ at, message }) => ({
    at,
    message: ESCAPED_NAME.test(at) ? `${message}. ${STORED_NAME_ADVICE}` : message,
  }));
  return invalid("key" in params ? "bad_key" : "bad_name", advised);
}

export function badHeader(error: FieldError): ErrorReply {
  // @error bad_header: A header, or an option that is sent as one (such as `idempotencyKey`), is invalid. Correct or
  //   remove what `detail` names.
  return invalid("bad_header", [error]);
}

/** @param fault completes the sentence "The body …" */
export function malformedJson(fault: string): ErrorReply {
  const detail = `The body ${fault}.`;
  // @error malformed_json: The body is not valid JSON, or is nested too deeply. Correct the fault that `detail`
  //   describes.
  return new ErrorReply({ status: 400, code: "malformed_json", title: "Malformed JSON", detail });
}

export function tooLarge({
  what,
  bytesMax,
}: {
  readonly what: string;
  readonly bytesMax: number;
}): ErrorReply {
  const detail = `The ${what} must be at most ${bytesMax} bytes.`;
  // @error too_large: A value, message, session or request exceeds a size limit, which `detail` names. Send less at
  //   once, or store large data elsewhere, such as in R2.
  return new ErrorReply({ status: 413, code: "too_large", title: "Too large", detail });
}

export function tooManyValues(): ErrorReply {
  const detail = "The body has far more JSON values than any valid request. Send less at once.";
  return new ErrorReply({ status: 413, code: "too_large", title: "Too large", detail });
}

export function uriTooLong(charactersMax: number): ErrorReply {
  const detail = `The URL must be at most ${charactersMax} characters long.`;
  // @error uri_too_long: The URL is too long. Shorten its keys, names or query.
  return new ErrorReply({ status: 414, code: "uri_too_long", title: "URL too long", detail });
}

/** @param detail tells the caller how to fix the request */
export function unsupportedMediaType(detail: string): ErrorReply {
  const title = "Unsupported media type";
  // @error unsupported_media_type: The body is not declared as JSON in UTF-8. Send it with
  //   `Content-Type: application/json`.
  return new ErrorReply({ status: 415, code: "unsupported_media_type", title, detail });
}

export function unsupportedEncoding(): ErrorReply {
  return new ErrorReply({
    status: 415,
    // @error unsupported_encoding: The `Content-Encoding` is not supported. Use `gzip` or `deflate`, or send the body
    //   uncompressed.
    code: "unsupported_encoding",
    title: "Unsupported content encoding",
    detail:
      "Content-Encoding must be either gzip or deflate, applied once. Use one of them, or send the body uncompressed without the header.",
    headers: { "Accept-Encoding": ACCEPT_ENCODING },
  });
}

function brokenEncoding(): ErrorReply {
  const detail =
    "The body does not match its Content-Encoding, or is truncated. Compress it again, or send it uncompressed without the header.";
  return new ErrorReply({
    status: 400,
    // @error bad_encoding: The body is truncated, or does not match its `Content-Encoding`. Compress it again, or send
    //   it uncompressed without the header.
    code: "bad_encoding",
    title: "Invalid content encoding",
    detail,
  });
}

export function unauthorized(
  kind: Exclude<Authentication["kind"], "known"> | "cookie_only",
  authorization = "",
): ErrorReply {
  const detail = {
    missing: "Send an API key: `Authorization: Bearer <key>`.",
    malformed: `The Authorization header must be \`Bearer <key>\`. ${explainMalformedAuthorization(authorization)}`,
    unknown:
      "This API key is not valid for this deployment. Check the URL and the key; the local stack prints both when it starts.",
    unauthenticated: "You are not authenticated. Sign in first.",
    cookie_only:
      "A session cookie alone cannot read, change or rotate a session. Make this call from your backend, with its API key and the browser's cookie. A browser reads its cart with GET /session-store/session/cart.",
  }[kind];
  const headers = { "WWW-Authenticate": 'Bearer realm="edge-kv-patterns"' };
  return new ErrorReply({
    status: 401,
    // @error unauthorized: The API key is missing or not valid for this deployment, or the caller of a mounted route is
    //   not signed in. Send a valid key as `Authorization: Bearer <key>`, or sign in.
    code: "unauthorized",
    title: "Unauthorized",
    detail,
    headers,
  });
}

export function missingScope(scope: Scope, { isByKey }: Pick<IncomingCall, "isByKey">): ErrorReply {
  const isMounted = !isByKey;
  const remedy = isMounted
    ? "To grant it, return it in the scopes from the `caller` option of the app that mounts these routes."
    : "Add it to your key's entry in API_KEYS, or use another key.";
  const needed = isMounted ? "the scope" : "an API key with the scope";
  // @error missing_scope: The caller lacks the scope that `detail` names. Use a key that has it, or grant it in
  //   `API_KEYS` or the `caller` option of mounted routes.
  const detail = `This call needs ${needed} "${scope}". ${remedy}`;
  return new ErrorReply({ status: 403, code: "missing_scope", title: "Missing scope", detail });
}

/**
 * Rejects an API key that is limited to certain patterns. The message does not suggest adding the scope, because the
 * key may be public.
 */
export function limitedKeyProblem(
  grantedScopes: readonly string[],
  scope: Scope,
  operation: string,
): ErrorReply {
  const patternScope = `${operation.split(".", 1)[0]}:${scope}`;
  const needed = isKeyScope(patternScope) ? `"${scope}" or "${patternScope}"` : `"${scope}"`;
  const detail = `This call needs an API key with the scope ${needed}. This key is limited to ${grantedScopes.join(", ")}: use another one.`;
  return new ErrorReply({ status: 403, code: "missing_scope", title: "Missing scope", detail });
}

export function tenantSwitchDenied(): ErrorReply {
  const detail = 'Kv-Tenant needs an API key whose entry in API_KEYS lists the scope "operator".';
  return new ErrorReply({ status: 403, code: "missing_scope", title: "Missing scope", detail });
}

/** @param advice what to change, or where to look */
export function notFound(advice: string): ErrorReply {
  const detail = `No endpoint matches this path. ${advice}`;
  // @error no_such_endpoint: No endpoint has this path. Check the URL, that the pattern is mounted, and that the
  //   service is not older than the client.
  return new ErrorReply({ status: 404, code: "no_such_endpoint", title: "Not found", detail });
}

export function methodNotAllowed(allowed: readonly string[]): ErrorReply {
  const allow = allowed.join(", ");
  return new ErrorReply({
    status: 405,
    // @error method_not_allowed: The path does not support this HTTP method. Use one from the `Allow` header, or update
    //   the service if it is older than the client.
    code: "method_not_allowed",
    title: "Method not allowed",
    detail: `This path does not support this method. Use one of: ${allow}.`,
    headers: { Allow: allow },
  });
}

/** @param version the stored version, or null if the resource does not exist */
export function preconditionFailed(
  call: Pick<Call, "header">,
  resource: "item" | "key" | "session",
  version: string | null,
  members: Problem["members"] = {},
): ErrorReply {
  const conflict =
    call.header("If-None-Match") === "*" ? "already exists" : "has a different version";
  return new ErrorReply({
    status: 412,
    // @error precondition_failed: A condition such as `ifUnchanged` or `ifAbsent` does not hold. Read the current value,
    //   and write again if your change still applies.
    code: "precondition_failed",
    title: "Precondition failed",
    detail:
      version === null
        ? `The ${resource} does not exist, so the precondition cannot be met. Create it first, or drop the condition.`
        : `The ${resource} ${conflict}. The ETag header has its current version: read it again, and retry if your change still applies.`,
    headers: version === null ? {} : { ETag: `"${version}"` },
    members,
  });
}

/** @param highest the highest fencing token used so far */
export function staleFence(highest: number): ErrorReply {
  return new ErrorReply({
    status: 409,
    // @error stale_fence: A later holder of the lock has already used a higher fencing token. Stop the work, because
    //   you no longer hold the lock.
    code: "stale_fence",
    title: "Stale fencing token",
    detail:
      "A higher fencing token has already been used, so another client has acquired the lock. Stop working on this resource.",
    members: { highest },
  });
}

export function idempotencyMismatch(): ErrorReply {
  return new ErrorReply({
    status: 422,
    // @error idempotency_mismatch: The idempotency key was already used for a different write. Use a new key for each
    //   write, and reuse one only to retry.
    code: "idempotency_mismatch",
    title: "Idempotency key reused",
    detail:
      "This Idempotency-Key was already used with a different body. Use a new key for each new request.",
    retryable: false,
    outcome: "not_applied",
  });
}

function notConfigured({ problem: missing }: NotConfigured): ErrorReply {
  return new ErrorReply({ ...missing, outcome: "not_applied" });
}

export function overloaded(): ErrorReply {
  return new ErrorReply({
    status: 503,
    // @error overloaded: The isolate has no memory for another large request, or has too many Postgres reads in flight
    //   while Redis is down. Retry later, with smaller or fewer concurrent requests.
    code: "overloaded",
    title: "Too many large requests",
    detail:
      "Other large requests are using all the memory of this Worker isolate. Retry after the delay in Retry-After, and send smaller requests or fewer at a time.",
    outcome: "not_applied",
  });
}

export function deadlineExceeded(detail: string, outcome: Outcome): ErrorReply {
  // @error deadline: The call ran out of time, because a store or the upload was slow. Retry with a higher `deadlineMs`
  //   (`Kv-Deadline-Ms` over HTTP), but [check the `outcome`](docs/guides/errors.md#find-out-whether-a-write-took-effect) of a write first.
  return new ErrorReply({
    status: 504,
    code: "deadline",
    title: "Deadline exceeded",
    detail,
    outcome,
  });
}

export const LATE_BODY_DETAIL =
  "The request's body arrived late, and its upload counts toward the deadline. Allow more time with the Kv-Deadline-Ms header, or send less at once.";

/**
 * Converts a dependency's failure to a problem: 504 if it timed out and the deadline leaves no time for a retry,
 * otherwise 503.
 */
function upstreamProblem(error: UpstreamError, { attempts }: Deps): ErrorReply {
  const { outcome } = error;
  const leftMs = attempts.deadline.remainingMs();
  if (error.fault === "timeout" && leftMs <= RETRY_TIME_MIN_MS) {
    const detail = `${error.dependency} did not respond before the deadline. Retry, or allow more time with the Kv-Deadline-Ms header.`;
    return deadlineExceeded(detail, outcome);
  }
  return dependencyUnavailable(error);
}

/** Plain words for the faults whose names mean nothing to a caller. */
const FAULT_TEXTS: Partial<Record<UpstreamError["fault"], string>> = {
  circuit_open: "recent calls have failed",
  garbage: "invalid response",
};

export function dependencyUnavailable(error: UpstreamError): ErrorReply {
  return new ErrorReply({
    status: 503,
    // @error redis_unavailable: Redis is unreachable, full or misconfigured, or the call exceeded a plan's limit. Retry
    //   after an outage, or [fix the cause](docs/on-call.md#respond-to-an-alert) that `detail` names.
    // @error postgres_unavailable: Postgres is unreachable, full or misconfigured, its tables are outdated, or the call
    //   exceeded a plan's limit. Retry after an outage, or [fix the cause](docs/on-call.md#respond-to-an-alert) that
    //   `detail` names.
    // @error durable_object_unavailable: A Durable Object is unreachable, overloaded or full, or the call exceeded a
    //   plan's limit. Retry after `retryAfterMs`, or [fix the cause](docs/on-call.md#respond-to-an-alert) that `detail`
    //   names.
    code: `${error.dependency.replace("-", "_")}_unavailable`,
    title: "Dependency unavailable",
    detail: `${error.dependency} is not available (${FAULT_TEXTS[error.fault] ?? error.fault}). Try again later.`,
    ...STORE_LIMITS.get(error.storeCode),
    ...(error.storeCode === STORE_DOWN && KNOWN_OUTAGE),
    outcome: error.outcome,
  });
}

/**
 * Converts any error thrown by a handler to a problem. The message of an unexpected error is never included, because it
 * may contain user data.
 */
export function toProblem(error: unknown, deps: Deps): ErrorReply {
  if (error instanceof UpstreamError) return upstreamProblem(error, deps);
  if (error instanceof NotConfigured) return notConfigured(error);
  if (error instanceof Overloaded) return overloaded();
  if (error instanceof BrokenEncoding) return brokenEncoding();
  const detail =
    "This is a bug in the service. Please report it with the Kv-Request-Id of this response.";
  // @error internal: The call hit a bug in this package. Report it, with the error's entry in the Worker's log.
  return new ErrorReply({ status: 500, code: "internal", title: "Internal error", detail });
}
