import type { Call } from "../../http/endpoint.ts";
import { defineProblems, type ErrorReply } from "../../http/problems/problem.ts";
import { WRONG_TOKEN } from "../../http/problems/store-limits.ts";
import { IDEMPOTENCY_KEY } from "../../http/request/headers.ts";
import { isSchemaMissing } from "../postgres/auto-migrate.ts";
import { UNEXPIRED_REJECTIONS_MAX, UNEXPIRED_WRITES_MAX } from "../postgres/items.ts";

/** Long enough for a brief Redis fault to pass. */
const REDIS_RETRY_AFTER_MS = 1_000;

const INVALIDATION_PENDING_DETAIL =
  "The write is stored in Postgres, but Redis did not confirm that it removed the old value. Reads can return the old value until it does. The service keeps trying.";

/** The problems that only cache-aside returns. */
export const reject = defineProblems({
  not_found: {
    status: 404,
    title: "Not found",
    detail: "There is no item with this id. Check the id, or create the item first.",
  },
  // @error invalidation_pending: The write is stored in Postgres, but Redis may still serve the old value. Retry with
  //   the same idempotency key within a minute: once that succeeds, the old value is gone.
  invalidation_pending: {
    status: 503,
    title: "Invalidation pending",
    detail: `${INVALIDATION_PENDING_DETAIL} To find out when it is done, send writes with an Idempotency-Key and retry them.`,
    outcome: "applied",
    retryAfterMs: REDIS_RETRY_AFTER_MS,
  },
  too_many_ops: {
    status: 503,
    title: "Too many writes to one item",
    detail: `An item can have at most ${UNEXPIRED_WRITES_MAX} writes and ${UNEXPIRED_REJECTIONS_MAX} rejected writes whose deadline has not passed. Spread the writes over more items, or send a shorter Kv-Deadline-Ms.`,
  },
  postgres_unavailable: {
    status: 503,
    title: "Tables are outdated",
    detail:
      "Postgres lacks tables or functions that this version needs, and the service could not create them. If its role may not alter the tables, run functions/cache-aside/postgres/schema.sql as their owner; Postgres then reports any other obstacle. If another transaction has locked them, end it; the service retries every 10 seconds.",
    outcome: "not_applied",
    retryAfterMs: 10_000,
  },
  overloaded: {
    status: 503,
    title: "Overloaded",
    detail:
      "Redis is unavailable, and this Worker has reached its limit of concurrent Postgres reads. Try again later.",
    retryAfterMs: REDIS_RETRY_AFTER_MS,
  },
  deadline: {
    status: 504,
    title: "Deadline exceeded",
    detail:
      "Another request is loading this value, and did not finish before this request's deadline. Try again, or send a longer Kv-Deadline-Ms.",
  },
});

/** Converts the error for tables that are outdated and could not be migrated into a problem that explains the fix. */
export function explainOutdatedTables(error: unknown): ErrorReply | null {
  return isSchemaMissing(error) ? reject("postgres_unavailable") : null;
}

/** @param version the item version that the write created, or null if there was nothing to delete */
export function invalidationPending(call: Call, version: string | null): ErrorReply {
  const headers = version === null ? {} : { ETag: `"${version}"` };
  if (call.deps.isolate.redis?.rejectsToken()) {
    const detail = `${INVALIDATION_PENDING_DETAIL} ${WRONG_TOKEN.detail}`;
    return reject("invalidation_pending", { ...WRONG_TOKEN, headers, detail });
  }
  if (call.header(IDEMPOTENCY_KEY.name) === undefined) {
    return reject("invalidation_pending", { headers });
  }
  const detail = `${INVALIDATION_PENDING_DETAIL} To find out when it is done, retry the request with the same Idempotency-Key within a minute.`;
  return reject("invalidation_pending", { headers, detail });
}
