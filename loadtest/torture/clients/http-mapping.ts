/**
 * @module
 * Maps a call on a key to an HTTP request, and the response to an outcome. Every claim in a response is taken
 * literally, so that the history check holds the service to it.
 */
import type {
  Condition,
  KeyValueCall,
  KeyValueResult,
} from "../../../shared/histories/register-model.ts";

export interface KeyRequest {
  readonly method: "GET" | "PUT" | "DELETE";
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | null;
  /** The query string, including its question mark. */
  readonly query?: string;
  /**
   * True for a session read, which guarantees read-your-writes and monotonic reads but may not return the latest value.
   */
  readonly isSessionRead: boolean;
}

export interface CallOptions {
  readonly deadlineMs: number;
  readonly idempotencyKey: string | null;
  readonly isSessionRead?: boolean;
}

export function buildRequest(call: KeyValueCall, options: CallOptions): KeyRequest {
  const headers: Record<string, string> = { "kv-deadline-ms": String(options.deadlineMs) };
  const { isSessionRead = false } = options;
  if (call.kind === "read") return { method: "GET", headers, body: null, isSessionRead };
  Object.assign(headers, conditionHeader(call.only));
  if (options.idempotencyKey !== null) headers["idempotency-key"] = options.idempotencyKey;
  if (call.kind === "delete") return { method: "DELETE", headers, body: null, isSessionRead };
  headers["content-type"] = "text/plain";
  const { value: body, ttlMs } = call;
  const query = ttlMs === undefined ? {} : { query: `?ttlMs=${ttlMs}` };
  return { method: "PUT", headers, body, isSessionRead, ...query };
}

function conditionHeader(only: Condition | undefined): Readonly<Record<string, string>> {
  switch (only?.kind) {
    case "absent":
      return { "if-none-match": "*" };
    case "present":
      return { "if-match": "*" };
    case "version":
      return { "if-match": `"${only.version}"` };
    default:
      return {};
  }
}

export interface KeyResponse {
  readonly status: number;
  readonly etag: string | null;
  readonly isReplayed: boolean;
  readonly text: string;
}

export type CallOutcome =
  | { readonly kind: "answered"; readonly answer: KeyValueResult }
  /** The call certainly changed nothing. */
  | { readonly kind: "not applied"; readonly code: string }
  /** If `isSettled`, the write can no longer take effect once a later write has been acknowledged. */
  | { readonly kind: "unknown"; readonly code: string; readonly isSettled: boolean }
  /** The response violates the API contract. */
  | { readonly kind: "breach"; readonly detail: string };

export function interpretResponse(call: KeyValueCall, response: KeyResponse): CallOutcome {
  const version = response.etag?.replace(/^W\//, "").slice(1, -1);
  const { status, text } = response;
  if (call.kind === "read" && status === 200 && version !== undefined) {
    return toResultOutcome({ kind: "found", record: { value: text, version } });
  }
  if (call.kind === "delete" && status === 204) return toResultOutcome({ kind: "done" });
  if (call.kind === "write" && (status === 200 || status === 201) && version !== undefined) {
    if (text !== JSON.stringify({ version })) return toContractViolation(response);
    return toResultOutcome({ kind: "done", version, created: status === 201 });
  }
  const problem = parseProblem(text);
  if (problem === null || status === 500) return toContractViolation(response);
  const { code, outcome } = problem;
  const isFailure = status >= 500 || ALLOWED_FAILURE_STATUSES.has(status);
  if (call.kind === "read") {
    if (code === "not_found") return toResultOutcome({ kind: "found", record: null });
    return isFailure ? { kind: "not applied", code } : toContractViolation(response);
  }
  if (code === "precondition_failed" && outcome === "not_applied" && call.only !== undefined) {
    return toResultOutcome({ kind: "refused", record: version === undefined ? null : { version } });
  }
  if (!isFailure) return toContractViolation(response);
  if (outcome === "applied") return toResultOutcome({ kind: "done" });
  if (outcome === "not_applied" || status === 429) return { kind: "not applied", code };
  if (outcome !== "unknown") return toContractViolation(response);
  return { kind: "unknown", code, isSettled: status === 503 || status === 504 };
}

/** The statuses other than 5xx with which the contract allows a call to fail. */
const ALLOWED_FAILURE_STATUSES: ReadonlySet<number> = new Set([409, 421, 429]);

const toResultOutcome = (answer: KeyValueResult): CallOutcome => ({ kind: "answered", answer });

const toContractViolation = ({ status, text }: KeyResponse): CallOutcome => ({
  kind: "breach",
  detail: `${status} ${text.slice(0, DETAIL_LENGTH_MAX)}`,
});

const DETAIL_LENGTH_MAX = 300;

function parseProblem(text: string): { readonly code: string; readonly outcome?: string } | null {
  try {
    const problem: unknown = JSON.parse(text);
    if (typeof problem !== "object" || problem === null || !("code" in problem)) return null;
    const { code, outcome } = problem as { code: unknown; outcome?: unknown };
    return typeof code === "string"
      ? { code, ...(typeof outcome === "string" && { outcome }) }
      : null;
  } catch {
    return null;
  }
}

/**
 * Combines the outcomes of a write's attempts under one `Idempotency-Key`. Once any attempt may have been applied, `not
 * applied` from another attempt proves nothing. Only a definite result of the write resolves it.
 */
export function combineOutcomes(attempts: readonly CallOutcome[]): CallOutcome {
  const last = attempts.at(-1);
  if (last === undefined) return { kind: "not applied", code: "not_sent" };
  if (last.kind !== "not applied" || attempts.every(({ kind }) => kind === "not applied")) {
    if (last.kind !== "unknown") return last;
    const isSettled = attempts.every((one) => one.kind !== "unknown" || one.isSettled);
    return { ...last, isSettled };
  }
  return { kind: "unknown", code: last.code, isSettled: false };
}
