/**
 * @module
 * Classifies errors from Redis and Upstash: the error code, and whether the command took effect.
 */
import type { Outcome, UpstreamError } from "../kernel/errors.ts";

export interface ClassifiedError {
  readonly storeCode: string;
  readonly outcome: Outcome;
}

/**
 * Codes with which Redis rejects a command before executing anything (redis.io, "Error replies"). Any other error may
 * come from the middle of a script or from a gateway in front of Redis, so its outcome is unknown.
 */
const REJECTED_BEFORE_EXECUTION = new Set([
  "NOSCRIPT",
  "OOM",
  "LOADING",
  "READONLY",
  "MISCONF",
  "BUSY",
  "NOAUTH",
  "WRONGPASS",
  "NOPERM",
  "MASTERDOWN",
  "NOREPLICAS",
]);

/** The database has reached a monthly limit of its plan, or the budget that its owner has set. */
export const MAX_REQUESTS = "MAX_REQUESTS";

/** Upstash has blocked the database for an unspecified time. */
export const RATE_LIMITED = "RATE_LIMITED";

/** A request, or its response, is larger than the plan of the database allows. */
export const MAX_REQUEST_SIZE = "MAX_REQUEST_SIZE";

/**
 * Errors with which Upstash rejects a whole command because of a plan limit (Upstash docs, "Troubleshooting"). They have
 * the code `ERR` or none, so they are mapped to more specific codes here. `OOM` is the code that Redis itself uses when
 * it is full.
 */
const PLAN_LIMIT_ERRORS: readonly (readonly [start: string, storeCode: string])[] = [
  ["max requests limit exceeded", MAX_REQUESTS],
  ["max daily request limit exceeded", MAX_REQUESTS],
  ["max monthly bandwidth limit exceeded", MAX_REQUESTS],
  ["This database has been suspended", MAX_REQUESTS],
  ["max request size exceeded", MAX_REQUEST_SIZE],
  ["DB capacity quota exceeded", "OOM"],
  // Undocumented. The first continues with "Fixed plan limits", also on a free database that has used its bandwidth.
  ["This database has reached current", MAX_REQUESTS],
  ["Your database has been temporarily rate-limited", RATE_LIMITED],
];

/** The token is wrong, or it is the database's read-only token. */
const TOKEN_REJECTIONS: ReadonlySet<string | null> = new Set(["WRONGPASS", "NOAUTH", "NOPERM"]);

/** Whether the database rejected its token. Unlike an outage, this lasts until the secret is corrected. */
export function isTokenRejected({ storeCode }: UpstreamError): boolean {
  return TOKEN_REJECTIONS.has(storeCode);
}

/** Every Redis error starts with a code. An error without a code comes from a gateway that could not reach Redis. */
const REDIS_CODE = /^[A-Z]{2,}/;

/** The suffix of an error that aborted a script, which may already have changed data. Valkey 9 omits the hash. */
const ABORTED_SCRIPT_SUFFIX = / script: (?:\S+, )?on @\w+:\d+\.$/;

/**
 * The prefix of an Upstash error that aborted a script. The original error and a stack trace follow (upstash/redis-js,
 * `functions.integration.test.ts`). A rethrown error has more than one source position.
 */
const UPSTASH_ABORTED_SCRIPT_PREFIX = /^ERR Error running script: (?:@\w+:\d+: )*/;

/** Returns null if the text is not a Redis error. */
export function classifyRedisError(error: string): ClassifiedError | null {
  const innerError = error.replace(UPSTASH_ABORTED_SCRIPT_PREFIX, "");
  if (innerError !== error) {
    // The outcome is unknown for any code: Upstash checks each command of a script separately, so earlier commands may
    // have taken effect.
    return { storeCode: classifyRedisError(innerError)?.storeCode ?? "ERR", outcome: "unknown" };
  }
  // Upstash also reports a wrong token as a 401 with this message (Upstash docs, "REST API").
  if (/^Unauthorized\b/.test(error)) return { storeCode: "WRONGPASS", outcome: "not_applied" };
  const text = error.replace(/^ERR /, "");
  const limit = PLAN_LIMIT_ERRORS.find(([start]) => text.startsWith(start));
  if (limit !== undefined) {
    return {
      storeCode: limit[1],
      outcome: ABORTED_SCRIPT_SUFFIX.test(error) ? "unknown" : "not_applied",
    };
  }
  const code = REDIS_CODE.exec(error)?.[0];
  if (code === undefined) return null;
  return {
    storeCode: code,
    outcome: REJECTED_BEFORE_EXECUTION.has(code) ? "not_applied" : "unknown",
  };
}

/** Whether the code alone tells an operator what is wrong. `ERR`, for example, does not. */
export function isRecognized(error: ClassifiedError | null): boolean {
  const storeCode = error?.storeCode ?? "";
  return (
    REJECTED_BEFORE_EXECUTION.has(storeCode) ||
    PLAN_LIMIT_ERRORS.some(([, limitCode]) => limitCode === storeCode)
  );
}
