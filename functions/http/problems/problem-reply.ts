/**
 * @module
 * Problem details (RFC 9457) in this service's form, for any Hono app: middlewares that are used outside of this
 * service respond with them too. `problem.ts` adds what an endpoint of this service knows.
 */
import type { Context } from "hono";
import type { Outcome } from "../../../shared/kernel/errors.ts";

export interface FieldError {
  /** Where in the request: `body.scores.3.member`, `query.limit`, `header.If-Match`. */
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
  /** Stable, snake_case: what a program branches on. */
  readonly code: string;
  readonly title: string;
  /** What to do about it. */
  readonly detail: string;
  /** Whether the same request may succeed later. Default: by status. */
  readonly retryable?: boolean;
  /** Of a failed write. */
  readonly outcome?: Outcome | undefined;
  readonly errors?: readonly FieldError[];
  /** What a program needs to know beside the code: further members of the body. */
  readonly members?: Readonly<Record<string, unknown>>;
  /** On 423, 429 and 503: exact in the body, whole seconds in `Retry-After`. Default 1,000. */
  readonly retryAfterMs?: number;
  readonly headers?: Readonly<Record<string, string>>;
}

const RETRYABLE: ReadonlySet<number> = new Set([423, 429, 503, 504]);
export const WITH_RETRY_AFTER: ReadonlySet<number> = new Set([423, 429, 503]);

export function problemReply(c: Context, problem: Problem): Response {
  const { body, headers } = problemParts(problem);
  return c.body(body, problem.status, headers);
}

/** The body and the headers of the reply. */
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
