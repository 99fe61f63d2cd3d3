/**
 * @module
 * Classifies errors from Postgres and from Neon's proxy: the error code, and whether the statement took effect.
 *
 * The proxy has no SQLSTATE for what it rejects itself, so such errors get codes of their own here. It connects to the
 * database before it sends a statement: a call that could not connect has applied nothing (neondatabase/neon,
 * `sql_over_http.rs`, `serverless/error.rs` and `control_plane/messages.rs`).
 */
import type { Outcome, UpstreamFault } from "../kernel/errors.ts";

export interface Refusal {
  readonly fault: Extract<UpstreamFault, "refused" | "unreachable">;
  readonly outcome: Outcome;
  readonly storeCode?: string;
}

/** How the driver writes an answer that has another status than 200 and 400. */
const OTHER_STATUS = /^Server error \(HTTP status (\d+)\): (.*)$/s;
const PAYMENT_REQUIRED = "402";

/** A monthly amount of the plan is used up, such as compute time or transferred data. */
const QUOTA = "QUOTA";

/** How the proxy begins what it says before a statement was sent. Without a code: it did not reach the database. */
const NOT_SENT: readonly (readonly [start: RegExp, storeCode?: string])[] = [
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

/** The statement ran, but its rows are more than the proxy returns. */
const TOO_MANY_ROWS = /^response is too large/;

/**
 * SQLSTATE classes after which a statement may have committed: connection exceptions, operator intervention, system errors
 * (PostgreSQL docs, appendix A). In any other class it was rolled back. The exceptions say that there was no connection.
 */
const MAYBE_COMMITTED = /^(?:08(?!00[14])|57P(?!03)|58|XX)/;

/** Null when the text is no answer of Neon or Postgres. */
export function refusalOf(message: string, sqlState: string | undefined): Refusal | null {
  const [, status, body = ""] = OTHER_STATUS.exec(message) ?? [];
  const said = status === undefined ? { message, code: sqlState } : partsOf(body);
  if (status === PAYMENT_REQUIRED) return notApplied(QUOTA);
  const known = NOT_SENT.find(([start]) => start.test(said.message));
  if (known !== undefined) return notApplied(known[1]);
  if (TOO_MANY_ROWS.test(said.message)) {
    return { fault: "refused", outcome: "unknown", storeCode: "RESPONSE_SIZE" };
  }
  if (!said.code) return null;
  const outcome = MAYBE_COMMITTED.test(said.code) ? "unknown" : "not_applied";
  return { fault: "refused", outcome, storeCode: said.code };
}

function notApplied(storeCode: string | undefined): Refusal {
  const outcome = "not_applied";
  return storeCode === undefined
    ? { fault: "unreachable", outcome }
    : { fault: "refused", outcome, storeCode };
}

/** The body is JSON if the proxy wrote it, and any text if something before the proxy did. */
function partsOf(body: string): { readonly message: string; readonly code: string | undefined } {
  try {
    const parsed: unknown = JSON.parse(body);
    const { message, code } = Object(parsed) as Readonly<Record<string, unknown>>;
    return {
      message: typeof message === "string" ? message : "",
      code: typeof code === "string" ? code : undefined,
    };
  } catch {
    return { message: body, code: undefined };
  }
}
