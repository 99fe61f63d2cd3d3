/**
 * @module
 * Error details for a database that rejects all requests until someone changes its plan, its settings or a secret.
 */
import {
  MISSING_METHOD,
  OBJECT_OVERLOADED,
  SQLITE_FULL,
  SUBREQUEST_LIMIT_CODE,
} from "../../../shared/kernel/errors.ts";
import { MAX_REQUESTS, RATE_LIMITED } from "../../../shared/redis/classify-error.ts";
import type { Problem } from "../../runtime/problem-reply.ts";

type StoreLimit = Pick<Problem, "detail" | "retryable" | "retryAfterMs" | "members">;

/** A failure that persists until an operator intervenes. */
const persistentFailure = (detail: string): StoreLimit => ({
  detail,
  retryable: false,
  retryAfterMs: 60_000,
});

/** Unlike a wrong secret, an exhausted quota resets by itself, so clients treat it as an outage. */
const overQuota = (detail: string): StoreLimit => ({
  ...persistentFailure(detail),
  members: { overQuota: true },
});

const WRONG_DATABASE_URL = persistentFailure(
  "Neon rejected the database name, user or password in DATABASE_URL. Copy the connection string from the Neon console, and set the secret again.",
);

export const WRONG_TOKEN: StoreLimit = /* @__PURE__ */ persistentFailure(
  "The Redis database rejected the token. Copy it from the Upstash console, and set the secret again.",
);

/** Tells clients that the outage began well before their request, so that they can fail fast. */
export const KNOWN_OUTAGE: Pick<Problem, "members"> = { members: { storeDown: true } };

/** Keyed by the `storeCode` of an `UpstreamError` (see each store's `classify-error.ts`). */
export const STORE_LIMITS: ReadonlyMap<string | null, StoreLimit> = new Map([
  [
    "QUOTA",
    overQuota(
      "The Neon project has reached its spending limit, or exceeded a monthly quota of its plan, such as compute time or data transfer. Raise the limit or upgrade the plan in the Neon console, or wait until next month.",
    ),
  ],
  [
    "FREE_TIER",
    overQuota(
      "The Cloudflare account has exceeded the Free plan's daily limit for Durable Objects. Upgrade to the Workers Paid plan, or wait until midnight UTC.",
    ),
  ],
  [
    "SPENDING_LIMIT",
    overQuota(
      "The Cloudflare account has reached its spending limit for Durable Objects. Raise or remove it under Billing > Spend Management, or wait for the next billing period. If the block lasts a week, wake the consumers of your topics afterwards.",
    ),
  ],
  [
    SQLITE_FULL,
    {
      detail:
        "A Durable Object has reached its storage limit: 1 GB on the Workers Free plan, which also allows only 5 GB per account, and 10 GB on the Paid plan. Upgrade the plan, or wait until its data expires.",
    },
  ],
  [
    OBJECT_OVERLOADED,
    {
      detail:
        "A Durable Object is overloaded, or was reset at one of Cloudflare's limits. An immediate retry would add to its load. Send fewer requests, or spread them over more stores, lock spaces or topics.",
      // At least the default deadline, so that clients do not retry within the same call.
      retryAfterMs: 10_000,
    },
  ],
  [
    MISSING_METHOD,
    {
      detail:
        "A Durable Object runs another version of edge-kv-patterns than this Worker. Retry once the deployment is complete. If this persists, deploy the same version to every Worker that exports or binds the object.",
    },
  ],
  [
    SUBREQUEST_LIMIT_CODE,
    {
      detail:
        "This request exceeded the subrequest limit of the Workers plan (on the Free plan, 50 to Redis, Postgres and other hosts, and 1,000 to Durable Objects). Split it into smaller requests, or upgrade to the Workers Paid plan.",
    },
  ],
  ["DISABLED", persistentFailure("The Neon endpoint is disabled. Enable it in the Neon console.")],
  [
    "NOT_ALLOWED",
    persistentFailure(
      "Neon's IP allow list blocks the Worker's address. Remove the IP allow list in the Neon console.",
    ),
  ],
  ["NO_ENDPOINT", WRONG_DATABASE_URL],
  ["28P01", WRONG_DATABASE_URL],
  ["28000", WRONG_DATABASE_URL],
  ["3D000", WRONG_DATABASE_URL],
  [
    "42501",
    persistentFailure(
      "The user in DATABASE_URL lacks a privilege on the library's tables. Grant it, or use the connection string of the tables' owner.",
    ),
  ],
  [
    "53100",
    {
      detail:
        "The Postgres database is full and rejects writes. Upgrade to a plan with more storage, or delete items and then run VACUUM FULL in Postgres. Until then, an item can only be deleted unconditionally, and a minute after its last write.",
    },
  ],
  ["WRONGPASS", WRONG_TOKEN],
  ["NOAUTH", WRONG_TOKEN],
  [
    "NOPERM",
    persistentFailure(
      "The Redis token lacks a permission, and may be the read-only one. Copy the read-write token from the Upstash console, and set the secret again.",
    ),
  ],
  [
    MAX_REQUESTS,
    overQuota(
      "The Redis database has reached the monthly limit of its plan or budget, such as commands or bandwidth, and rejects commands. Upgrade the plan in the Upstash console, or raise the budget.",
    ),
  ],
  [
    RATE_LIMITED,
    overQuota(
      "Upstash has temporarily rate-limited the Redis database, which rejects commands until that is lifted. Check its usage against the plan's limits in the Upstash console, then upgrade the plan or contact Upstash's support.",
    ),
  ],
  [
    "MAX_REQUEST_SIZE",
    {
      detail:
        "The request exceeds the maximum request size of the Redis database. Send smaller values, or fewer per request.",
      retryable: false,
    },
  ],
  [
    "OOM",
    {
      detail:
        "The Redis database is full and rejects writes. Upgrade to a plan with more storage in the Upstash console, or raise maxmemory on your own Redis. Until then, it may also reject reads and deletes.",
    },
  ],
]);

/**
 * Whether a problem or a `KvError` from this isolate reports the subrequest limit. It compares the detail, because the
 * code is the same as for any unavailable store.
 */
export function isSubrequestProblem(problem: object): boolean {
  return "detail" in problem && problem.detail === STORE_LIMITS.get(SUBREQUEST_LIMIT_CODE)?.detail;
}
