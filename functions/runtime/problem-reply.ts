/**
 * @module
 * Problem details (RFC 9457) in this service's format. Works in any Hono app, so the standalone middleware uses it too.
 * `functions/http/problems/problem.ts` adds the information that only an endpoint has.
 */
import type { Context } from "hono";
import type { Outcome } from "../../shared/kernel/errors.ts";

export interface FieldError {
  /** The location in the request, such as `body.scores.3.member`, `query.limit` or `header.If-Match`. */
  readonly at: string;
  readonly message: string;
}

export type ProblemStatus =
  | 400
  | 401
  | 403
  | 404
  | 405
  | 409
  | 412
  | 413
  | 414
  | 415
  | 421
  | 422
  | 423
  | 429
  | 500
  | 503
  | 504;

export interface Problem {
  readonly status: ProblemStatus;
  /** A stable snake_case code for programs to branch on. */
  readonly code: string;
  readonly title: string;
  /** What went wrong and how to fix it. */
  readonly detail: string;
  /** Whether the same request may succeed later. The default depends on the status. */
  readonly retryable?: boolean;
  /** For a failed write: whether it took effect. */
  readonly outcome?: Outcome | undefined;
  readonly errors?: readonly FieldError[];
  /** Additional machine-readable members of the response body. */
  readonly members?: Readonly<Record<string, unknown>>;
  /**
   * When to retry, for 423, 429 and 503. The body has the exact value, and `Retry-After` rounds it up to seconds.
   * Default: 1,000.
   */
  readonly retryAfterMs?: number;
  readonly headers?: Readonly<Record<string, string>>;
}

const RETRYABLE: ReadonlySet<number> = new Set([423, 429, 503, 504]);
export const WITH_RETRY_AFTER: ReadonlySet<number> = new Set([423, 429, 503]);

export function problemReply(c: Context, problem: Problem): Response {
  const { body, headers } = problemParts(problem);
  return c.body(body, problem.status, headers);
}

/** Builds the body and headers of an error response. */
export function problemParts(problem: Problem): {
  readonly body: string;
  readonly headers: Record<string, string>;
} {
  const { status, code, title, detail, outcome } = problem;
  const retryAfterMs = WITH_RETRY_AFTER.has(status) ? (problem.retryAfterMs ?? 1_000) : undefined;
  const body = {
    type: `urn:edge-kv:problem:${code}`,
    title,
    status,
    code,
    detail,
    retryable: problem.retryable ?? RETRYABLE.has(status),
    ...(outcome === undefined ? {} : { outcome }),
    ...(retryAfterMs === undefined ? {} : { retryAfterMs }),
    ...(problem.errors === undefined ? {} : { errors: problem.errors }),
    ...problem.members,
  };
  const headers: Record<string, string> = {
    ...problem.headers,
    "Content-Type": "application/problem+json",
  };
  if (retryAfterMs !== undefined) {
    headers["Retry-After"] = String(Math.max(1, Math.ceil(retryAfterMs / 1000)));
  }
  return { body: JSON.stringify(body), headers };
}
