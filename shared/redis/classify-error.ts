/**
 * @module
 * Classifies errors from Redis and Upstash: the error code, and whether the command took effect.
 */
import type { Outcome, UpstreamError } from "../kernel/errors.ts";

export interface Refusal {
  readonly storeCode: string;
  readonly outcome: Outcome;
}

/**
 * Codes with which Redis refuses before it executes anything (redis.io, "Error replies"). Any other
 * error may come from the middle of a script or from the front of the store, so its outcome is unknown.
 */
const REFUSED_BEFORE_EXECUTION = new Set([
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

/** The plan of the database, or the budget that its owner has set, allows no further commands this month. */
export const MAX_REQUESTS = "MAX_REQUESTS";

/** A request, or its response, is larger than the plan of the database allows. */
export const MAX_REQUEST_SIZE = "MAX_REQUEST_SIZE";

/**
 * With these errors Upstash refuses a whole command because of a limit of the plan (Upstash docs, "Troubleshooting"). All of
 * them have the code `ERR`, so they get codes of their own here. `OOM` is what Redis says when it is full.
 */
const LIMITS: readonly (readonly [start: string, storeCode: string])[] = [
  ["ERR max requests limit exceeded", MAX_REQUESTS],
  ["ERR max daily request limit exceeded", MAX_REQUESTS],
  ["ERR max monthly bandwidth limit exceeded", MAX_REQUESTS],
  ["ERR This database has been suspended", MAX_REQUESTS],
  ["ERR max request size exceeded", MAX_REQUEST_SIZE],
  ["ERR DB capacity quota exceeded", "OOM"],
];

/** The token is wrong, or it is the database's read-only token. */
const TOKEN_REJECTIONS: ReadonlySet<string | null> = new Set(["WRONGPASS", "NOAUTH", "NOPERM"]);

/** Unlike an outage, this lasts until someone corrects the secret. */
export function isTokenRejected({ storeCode }: UpstreamError): boolean {
  return TOKEN_REJECTIONS.has(storeCode);
}

/** With which every error of Redis begins. One without it comes from the front, which could not ask Redis. */
const REDIS_CODE = /^[A-Z]{2,}/;

/** How Redis ends an error that stopped a script. The script may have changed something before. */
const STOPPED_SCRIPT = / script: \S+, on @\w+:\d+\.$/;

/**
 * How Upstash starts such an error. The original error and a stack trace follow (upstash/redis-js,
 * `functions.integration.test.ts`). An error that is raised again has more than one position.
 */
const STOPPED_UPSTASH_SCRIPT = /^ERR Error running script: (?:@\w+:\d+: )*/;

/** Null when the text is no error of Redis. */
export function refusalOf(error: string): Refusal | null {
  const inner = error.replace(STOPPED_UPSTASH_SCRIPT, "");
  if (inner !== error) {
    // Whatever the code: Upstash checks each command of a script, so earlier ones may have taken effect.
    return { storeCode: refusalOf(inner)?.storeCode ?? "ERR", outcome: "unknown" };
  }
  // The other form of Upstash's 401 (Upstash docs, "REST API").
  if (/^Unauthorized\b/.test(error)) return { storeCode: "WRONGPASS", outcome: "not_applied" };
  const code = REDIS_CODE.exec(error)?.[0];
  if (code === undefined) return null;
  const limit = LIMITS.find(([start]) => error.startsWith(start));
  if (limit !== undefined) {
    return { storeCode: limit[1], outcome: STOPPED_SCRIPT.test(error) ? "unknown" : "not_applied" };
  }
  return {
    storeCode: code,
    outcome: REFUSED_BEFORE_EXECUTION.has(code) ? "not_applied" : "unknown",
  };
}
