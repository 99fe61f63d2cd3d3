/**
 * @module
 * Classifies errors from Postgres and from Neon's proxy: the error code, and whether the statement took effect.
 *
 * The proxy's own errors have no SQLSTATE, so this module assigns codes to them. The proxy connects to the database
 * before it sends a statement, so a call that could not connect has applied nothing (neondatabase/neon,
 * `sql_over_http.rs`, `serverless/error.rs` and `control_plane/messages.rs`).
 */
import { asRecord } from "../kernel/as-record.ts";
import type { Outcome, UpstreamFault } from "../kernel/errors.ts";

export interface ClassifiedError {
  readonly fault: Extract<UpstreamFault, "refused" | "unreachable">;
  readonly outcome: Outcome;
  readonly storeCode?: string;
}

/** Matches the driver's message for an HTTP status other than 200 or 400. */
const HTTP_STATUS_MESSAGE = /^Server error \(HTTP status (\d+)\): (.*)$/s;
const PAYMENT_REQUIRED = "402";
const FORBIDDEN = "403";

/** The spending limit is reached, or a monthly quota of the plan, such as compute time or data transfer. */
const QUOTA = "QUOTA";

/**
 * Prefixes of the errors that the proxy returns before it sends a statement. An entry without a code means that the
 * database was unreachable.
 */
const ERRORS_BEFORE_SEND: readonly (readonly [start: RegExp, storeCode?: string])[] = [
  [/^Your (?:account or )?project has exceeded /, QUOTA],
  [/^(?:The endpoint has been|Control plane request failed: endpoint is) disabled/, "DISABLED"],
  [/^(?:The requested|Control plane request failed:) endpoint c.* be found/, "NO_ENDPOINT"],
  [/^(?:password|SASL) authentication failed/, "28P01"],
  [/^(?:missing authentication credentials|(?:missing|invalid) username)/, "28P01"],
  [/^(?:missing|invalid) database name/, "3D000"],
  [/^(?:(?:missing|invalid) hostname|malformed endpoint|invalid connection string)/, "NO_ENDPOINT"],
  [/^This (?:IP address .* is not allowed|connection .* from a blocked network)/, "NOT_ALLOWED"],
  [/^(?:Too many connections|Failed to acquire permit to connect)/, "53300"],
  [/^request is too large/, "REQUEST_SIZE"],
  [/^(?:Control plane request failed|Couldn't connect to compute|error connecting to server)/],
];

/** The statement ran, but its result exceeds the proxy's size limit. */
const RESPONSE_TOO_LARGE = /^response is too large/;

/**
 * SQLSTATE classes after which a statement may have committed: connection exceptions, operator intervention and system
 * errors (PostgreSQL docs, appendix A). In any other class, the statement was rolled back. The excluded codes mean that
 * no connection was established.
 */
const MAYBE_COMMITTED_SQLSTATE = /^(?:08(?!00[14])|57P(?!03)|58|XX)/;

/** Returns null if the message is not an error from Neon or Postgres. */
export function classifyPostgresError(
  message: string,
  sqlState: string | undefined,
): ClassifiedError | null {
  const error = parseError(message, sqlState);
  if (error.status === PAYMENT_REQUIRED) return notApplied(QUOTA);
  // Neon does not document which field has this code.
  if (error.status === FORBIDDEN && message.includes("SPENDING_LIMIT_EXCEEDED"))
    return notApplied(QUOTA);
  const proxyError = ERRORS_BEFORE_SEND.find(([start]) => start.test(error.message));
  if (proxyError !== undefined) return notApplied(proxyError[1]);
  if (RESPONSE_TOO_LARGE.test(error.message)) {
    return { fault: "refused", outcome: "unknown", storeCode: "RESPONSE_SIZE" };
  }
  if (!error.code) return null;
  const outcome = MAYBE_COMMITTED_SQLSTATE.test(error.code) ? "unknown" : "not_applied";
  return { fault: "refused", outcome, storeCode: error.code };
}

/** Returns the text of an error that has no code, or only that of an internal error, which Neon uses for its own. */
export function unrecognizedText(message: string, sqlState: string | undefined): string | null {
  const classified = classifyPostgresError(message, sqlState);
  if (classified !== null && !classified.storeCode?.startsWith("XX")) return null;
  const error = parseError(message, sqlState);
  return error.status === undefined ? error.message : `HTTP ${error.status} ${error.message}`;
}

function parseError(message: string, sqlState: string | undefined) {
  const [, status, body = ""] = HTTP_STATUS_MESSAGE.exec(message) ?? [];
  return { status, ...(status === undefined ? { message, code: sqlState } : parseErrorBody(body)) };
}

function notApplied(storeCode: string | undefined): ClassifiedError {
  const outcome = "not_applied";
  return storeCode === undefined
    ? { fault: "unreachable", outcome }
    : { fault: "refused", outcome, storeCode };
}

/**
 * The body is JSON if it comes from the proxy, but may be any text if it comes from a gateway in front of the proxy.
 */
function parseErrorBody(body: string): {
  readonly message: string;
  readonly code: string | undefined;
} {
  try {
    const { message, code } = asRecord(JSON.parse(body));
    return {
      message: typeof message === "string" ? message : "",
      code: typeof code === "string" ? code : undefined,
    };
  } catch {
    return { message: body, code: undefined };
  }
}
