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

// @alert redis_refused, postgres_refused, durable_object_refused: Calls fail, as with a wrong password, an exhausted
//   quota or a rate limit | Follow the error's `detail`. At Cloudflare's spending limit, [raise
//   it](docs/recovery.md#resume-after-a-spending-limit)
// @alert redis_full, postgres_full: The database is full: writes fail, and perhaps reads | Upgrade the plan. [Freeing
//   space](docs/recovery.md#free-space-in-a-full-database) may not work until then
// @alert durable_object_full: Writes fail at an object's storage limit | If on the Free plan, upgrade. A rate limiter
//   recovers as its counters expire
// @alert redis_unavailable, postgres_unavailable, durable_object_unavailable, deadline, invalidation_pending: Calls
//   [wait, then fail](docs/guides/errors.md#how-long-a-call-waits): usually, a store or two nodes are down, slow or
//   overloaded | Check the error's `detail`, the provider and [your timeouts](docs/on-call.md#short-timeouts). For a
//   shard, [promote a replica](docs/databases.md#promote-a-replica). Upstash may have [deleted an idle
//   database](docs/costs.md#free-plan-limits)
// @alert postgres_empty: Items are missing: their table was not found, so an empty one was created | Check
//   `DATABASE_URL`, and whether the table was renamed or left the role's search path. Otherwise, [restore at
//   Neon](docs/recovery.md#choose-which-backup-to-restore). **The alert clears even if the data is still missing**
// @alert data_lost: One shard's keys fail: it is empty, or has the wrong address | [Recover the
//   shard](docs/databases.md#shards-that-lost-data)
// @alert too_few_nodes, too_few_replicas, no_leader: Keys or locks fail: usually, two of three nodes are down or empty
//   | Bring one back. If they are empty or restored, see [Lost nodes](docs/databases.md#lost-nodes)
// @alert other_members: Quorum keys fail: a node's id in `REDIS_NODES` has changed | Restore the previous ids. To
//   replace a database, [move the node](docs/databases.md#move-a-node)
// @alert corrupt, stalled: Some keys or all writes of a sorted store fail: it is damaged, overloaded or nearly full, or
//   R2 is down | Check R2, then [look for damage](docs/recovery.md#damaged-tables). Otherwise, spread the keys over
//   more stores
// @alert partition_full, store_full: Sends or writes fail at a size limit | [Set a
//   retention](docs/guides/queues.md#set-a-retention); delete keys, or [use R2](docs/databases.md#tables-in-r2)
// @alert overloaded, too_many_ops, contended: Large or concurrent requests, or calls to a busy key or store, fail |
//   Send fewer or smaller requests, or spread the writes. If Redis is down, fix that first
// @alert internal: A bug | Roll back if it followed a deployment, and report it with the request id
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
