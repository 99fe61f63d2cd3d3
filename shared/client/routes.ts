/**
 * @module
 * What the client must know about an operation to send it and to retry it. `api.test.ts` compares these lists with the OpenAPI
 * document.
 */
import { asRecord } from "../kernel/as-record.ts";
import type { Operations } from "./api.ts";

/** Method and path, as `/docs` shows them. */
export type Route = keyof Operations;

/** Writes that take an `Idempotency-Key`: a retry with the same key is applied once and gets the first response. */
const IDEMPOTENCY_KEY_ROUTES: ReadonlySet<string> = new Set<Route>([
  "PUT /bloom-sstable/stores/{store}/keys/{key}",
  "DELETE /bloom-sstable/stores/{store}/keys/{key}",
  "POST /bloom-sstable/stores/{store}/keys/{key}/increment",
  "POST /bloom-sstable/stores/{store}/batch",
  "PUT /cache-aside/items/{id}",
  "DELETE /cache-aside/items/{id}",
  "PUT /coordinator-ring/keys/{key}",
  "DELETE /coordinator-ring/keys/{key}",
  "POST /leaderboard/boards/{board}/scores",
  "POST /leaderboard/boards/{board}/scores/batch",
  "POST /line-streams/topics/{topic}/messages",
  "PUT /quorum-consistency/keys/{key}",
  "DELETE /quorum-consistency/keys/{key}",
  "POST /rate-limiting/limiter/settle",
  "POST /rate-limiting/policies/{policy}/settle",
  "POST /session-store/sessions",
  "POST /session-store/session/cart/{sku}/add",
  "PUT /sharding-replica/keys/{key}",
  "DELETE /sharding-replica/keys/{key}",
  "POST /sharding-replica/mset",
]);

/** Reads that use POST because they need a body. */
const READ_ONLY_POSTS: ReadonlySet<string> = new Set<Route>([
  "POST /bloom-sstable/stores/{store}/mget",
  "POST /cache-aside/mget",
  "POST /coordinator-ring/mget",
  "POST /leaderboard/boards/{board}/members/ranks",
  "POST /leaderboard/boards/{board}/rank-among",
  "POST /quorum-consistency/mget",
  "POST /rate-limiting/limiter/limited",
  "POST /rate-limiting/limiter/usage",
  "POST /rate-limiting/policies/{policy}/usage",
  "POST /sharding-replica/mget",
]);

/** Writes that are safe to retry without a key: a lease or receipt identifies them, or they set a state. */
const IDEMPOTENT_WRITES: ReadonlySet<string> = new Set<Route>([
  "DELETE /bloom-sstable/stores/{store}",
  "POST /cache-aside/invalidate",
  "POST /cache-aside/loaded/{id}/heartbeat",
  "POST /distributed-lock/{space}/fences/{resource}/check",
  "POST /distributed-lock/{space}/locks/{name}/heartbeat",
  "POST /distributed-lock/{space}/locks/{name}/release",
  "POST /leaderboard/boards/{board}/restore",
  "POST /line-streams/topics/{topic}/cancel",
  "POST /line-streams/topics/{topic}/groups/{group}/ack",
  "POST /line-streams/topics/{topic}/groups/{group}/extend",
  "POST /line-streams/topics/{topic}/groups/{group}/nack",
  "POST /line-streams/topics/{topic}/groups/{group}/tickets",
]);

const EVENT_STREAM: Route = "GET /line-streams/topics/{topic}/groups/{group}/subscribe";

/** Reads whose response is not JSON: a stored value, a page or a stream. */
const RAW_READS: ReadonlySet<string> = new Set<Route>([
  "GET /docs",
  "GET /metrics",
  "GET /bloom-sstable/stores/{store}/keys/{key}",
  "GET /coordinator-ring/keys/{key}",
  "GET /coordinator-ring/keys/{key}/watch",
  "GET /quorum-consistency/keys/{key}",
  "GET /quorum-consistency/keys/{key}/watch",
  "GET /sharding-replica/keys/{key}",
  "GET /sharding-replica/keys/{key}/watch",
  EVENT_STREAM,
]);

export const takesIdempotencyKey = (route: string): boolean => IDEMPOTENCY_KEY_ROUTES.has(route);
/** Whether the operation writes to one of the five key-value patterns, which forget a write early if they are busy. */
export const isKeyValueWrite = (route: string): boolean =>
  takesIdempotencyKey(route) && /\/(keys|items|stores|mset)\b/.test(route);
export const isRead = (route: string): boolean =>
  route.startsWith("GET ") || READ_ONLY_POSTS.has(route);
export const isRaw = (route: string): boolean => RAW_READS.has(route);
export const isStream = (route: string): boolean => route === EVENT_STREAM;

/** Whether the operation is retried even in a known outage, because giving up would lose a lock or redeliver a message. */
export const waitsOutOutages = (route: Route): boolean =>
  route.startsWith("POST /distributed-lock/") || /\/(ack|nack|extend)$/.test(route);

/** Whether the operation may be retried although it may have been applied. */
export function isSafeToRetry(route: string, body: unknown): boolean {
  return (
    isRead(route) ||
    takesIdempotencyKey(route) ||
    route.startsWith("PUT ") ||
    IDEMPOTENT_WRITES.has(route) ||
    // The lock service recognizes a retry by its `requestId`.
    asRecord(body)["requestId"] !== undefined
  );
}

/** Whether a retry after this error could do harm, even though the failed attempt was not applied. */
export function isUnsafeAfter(route: Route, code: string): boolean {
  // Once the nodes are back, a forced release could end a newer holder's lease.
  return code === "too_few_nodes" && route.startsWith("DELETE /distributed-lock/");
}
