/**
 * @module
 * The errors that operations return and methods throw.
 */
import { asRecord } from "../kernel/as-record.ts";
import { BrandedError } from "../kernel/isolate-wide.ts";
import type { CommonCode, Operations } from "./api.ts";
import { argumentDetail } from "./methods/argument-errors.ts";

export interface Problem<Code extends string = string> {
  /** Stable, so you can branch on it. A newer service may return additional codes. */
  readonly code: Code;
  /** What is wrong, and what to do. */
  readonly detail: string;
  /** HTTP status; 0 if there was no response. */
  readonly status: number;
  /** Whether the same request may succeed later. */
  readonly retryable: boolean;
  /**
   * For a failed write: whether it took effect. If absent, the request was rejected before anything changed.
   * After `unknown`, send the same request again with `idempotencyKey`. If there is none, or the written key is busy,
   * read instead.
   */
  readonly outcome?: "not_applied" | "applied" | "unknown";
  /** The key that the request was sent with. A generated key is valid for a minute. */
  readonly idempotencyKey?: string;
  /** How long to wait before a retry. Absent or 0 if the service gave no delay. */
  readonly retryAfterMs?: number;
  /** Which parts of the request are wrong. */
  readonly errors?: readonly { readonly at: string; readonly message: string }[];
  /** With `held`: who holds the lock. */
  readonly holder?: string | null;
  /** With `held`: your position in the queue. */
  readonly position?: number;
  /** With `deadlock`: the owners who would wait for each other. */
  readonly cycle?: readonly {
    readonly owner: string;
    readonly holds: string;
    readonly waitsFor: string;
  }[];
  /** For a key-value write: the first key or item ID whose condition or increment failed. */
  readonly key?: string;
  /**
   * For a failed condition or increment: no attempt with this idempotency key was applied in the last minute. For the
   * release of a lock: the lease expired or was forced before any release.
   */
  readonly neverApplied?: boolean;
  /** With `retry_too_late`, or in place of `neverApplied` on a busy key: no such attempt was applied in this many milliseconds. */
  readonly remembersMs?: number;
  /** With `retry_too_late` and `not_in_time`: the service's time. */
  readonly checkedAt?: number;
  /** With `stale_fence`: the highest fencing token that was used. */
  readonly highest?: number;
  /** With `not_configured`: the secret or variable that is not set, if that is the cause. */
  readonly missingSetting?: string;
  /** With status 503: a store has used up a quota of its plan. */
  readonly overQuota?: boolean;
  /** With status 503: a store had already been failing for at least five seconds when the request arrived. */
  readonly storeDown?: boolean;
}

/**
 * Whether this is an outage. An exhausted quota and a missing response count even if they are not `retryable`. A wrong
 * secret does not.
 */
export function isUnavailable({ code, retryable, overQuota = false }: Problem): boolean {
  return retryable || overQuota || code === "no_answer";
}

/** Errors that the client detects itself. */
export type ClientCode = "bad_path" | "no_answer" | "not_the_service" | "usage_error";

/** Every code in `docs/errors.md`, so that a misspelled one does not compile. */
export type ErrorCode =
  | Operations[keyof Operations]["code"]
  | CommonCode
  | ClientCode
  // No endpoint declares these, because they come from the router or a middleware.
  | "caller_denied"
  | "method_not_allowed"
  | "no_such_endpoint"
  | "store_unavailable";

/** Thrown by a method when its call is rejected or fails. Branch on `code`; `detail` says what to do. */
export class KvError extends BrandedError {
  protected static override readonly brand: string = "KvError@1";
  override readonly name: string = "KvError";
  /** Stable, so you can branch on it. `docs/errors.md` lists the codes. */
  declare readonly code: ErrorCode;
  /** What is wrong, and what to do. */
  declare readonly detail: string;
  /** HTTP status; 0 if there was no response. */
  declare readonly status: number;
  /** Whether the same call may succeed later. */
  declare readonly retryable: boolean;
  /** For a failed write. After `unknown`, retry the call with `idempotencyKey`. If there is none, or the written key is busy, read instead. */
  declare readonly outcome?: Problem["outcome"];
  /** The key that the write was sent with. A generated key is valid for a minute. */
  declare readonly idempotencyKey?: string;
  /** How long to wait before a retry, if that is known. */
  declare readonly retryAfterMs?: number;
  /** Which parts of the request are wrong. */
  declare readonly errors?: Problem["errors"];
  /** The service's complete error, with fields such as the `holder` of a lock. */
  declare readonly problem: Problem<ErrorCode>;

  constructor(problem: Problem) {
    const detail = argumentDetail(problem);
    super(`${problem.code}: ${detail}`);
    Object.assign(this, problem, { detail, problem });
  }
}

/** The `KvError` of `consume`, `cached` and `forget`. */
export class Refused extends KvError {
  protected static override readonly brand = "Refused@1";
  override readonly name = "Refused";
}

/** More causes and aggregated errors than a console prints. */
const NESTED_ERRORS_MAX = 1_000;

/** Lists what was thrown, its causes and the members of any `AggregateError`, outermost first. */
export function nestedErrors(thrown: unknown): Readonly<Record<string, unknown>>[] {
  const found = new Set([thrown]);
  for (const error of found) {
    const { cause, errors } = asRecord(error);
    for (const inner of [cause, errors].flat())
      if (inner && found.size < NESTED_ERRORS_MAX) found.add(inner);
  }
  return [...found].map(asRecord);
}

/**
 * Prepares an error from the app's code for our log. The console prints an error's enumerable properties, and the key of a
 * failed condition may be personal data. It stays readable.
 */
export function hideKey(thrown: unknown): unknown {
  for (const error of nestedErrors(thrown)) {
    // `kv.request` returns a plain problem, which the app may throw as it is.
    for (const holder of [error, asRecord(error["problem"])]) {
      if ("code" in holder && "retryable" in holder && Object.keys(holder).includes("key"))
        Reflect.defineProperty(holder, "key", { enumerable: false });
    }
  }
  return thrown;
}
