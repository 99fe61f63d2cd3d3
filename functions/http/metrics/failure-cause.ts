import { SQLITE_FULL, UpstreamError } from "../../../shared/kernel/errors.ts";
import { PERMANENT_CAUSES } from "../../../shared/protocols/metrics/health-signals.ts";
import { STORE_LIMITS } from "../problems/store-limits.ts";
import type { StoreTime } from "./store-time.ts";

/** A timeout counts against a store only if the store had this long. */
const STORE_TIME_MS_MIN = 500;

/** Errors that a store's outage causes, but so does a deadline that is too short for the store. */
const OUT_OF_TIME_CODES: ReadonlySet<string | null> = new Set([
  "invalidation_pending",
  "no_leader",
  "too_few_nodes",
  "too_few_replicas",
]);

const STORAGE_FULL_CODES: ReadonlySet<string | null> = new Set(["OOM", "53100", SQLITE_FULL]);

interface FailedCall {
  readonly status: number;
  readonly code: string | null;
  readonly error: unknown;
}

/** Returns the cause of a failed request, as named in the alert. Returns null if the service is not at fault. */
export function classifyFailure({ status, code, error }: FailedCall): string | null {
  if (status < 500) return code !== null && PERMANENT_CAUSES.has(code) ? code : null;
  if (!(error instanceof UpstreamError)) return code ?? "internal";
  const store = error.dependency.replace("-", "_");
  if (STORAGE_FULL_CODES.has(error.storeCode)) return `${store}_full`;
  const limit = STORE_LIMITS.get(error.storeCode);
  // A limit that rejects only this request, such as its size, has no `retryAfterMs`.
  const rejectsAllRequests = limit?.retryable === false && limit.retryAfterMs !== undefined;
  if (rejectsAllRequests) return `${store}_refused`;
  return code === "deadline" || code === null ? `${store}_unavailable` : code;
}

/**
 * Whether the call may have failed only because its caller left the store too little time: with a short deadline or
 * `timeoutMs`, or with a slow upload.
 */
export function isShortTimeout(call: FailedCall, { allowedMs, ranMs }: StoreTime): boolean {
  const { status, code, error } = call;
  if (PERMANENT_CAUSES.has(classifyFailure(call) ?? "")) return false;
  if (OUT_OF_TIME_CODES.has(code)) return allowedMs < STORE_TIME_MS_MIN;
  const hasTimedOut =
    status === 504 || (error instanceof UpstreamError && error.fault === "timeout");
  return hasTimedOut && ranMs < STORE_TIME_MS_MIN;
}

/** The cause that a short timeout has if a probe confirms it. The errors that name no store come from Redis. */
export function suspectedCause({ error }: FailedCall): string {
  const store = error instanceof UpstreamError ? error.dependency : "redis";
  return `${store.replace("-", "_")}_unavailable`;
}
