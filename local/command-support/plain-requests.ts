/**
 * @module
 * Builds the patterns' operations as plain HTTP requests, for tools that need the raw responses: the load lab, the
 * benchmarks, the torture tests and the cost report. Each request is defined once, and type-checked against its
 * endpoint's declaration.
 *
 * k6 also runs this file, so it must import only types.
 */
import type { Operations } from "../../shared/client/api.ts";

/** A request. `Data` is the type of its response body. */
export interface Call<Data = unknown> {
  readonly method: string;
  /** The path, including the query string. */
  readonly path: string;
  /** Sent as JSON. */
  readonly body?: unknown;
  readonly idempotencyKey?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** A cookie as `name=value`, which is sent with an `Origin` and the API key, as a backend would. */
  readonly cookie?: string;
  /** Carries the response type only, and is never set. */
  readonly data?: Data;
}

type Route = keyof Operations;
type Fields = Readonly<Record<string, unknown>>;
type Part<Of extends Route, Name extends string> = Operations[Of]["input"][Name &
  keyof Operations[Of]["input"]];
type PathOf<Of extends Route> = "path" extends keyof Operations[Of]["input"]
  ? Part<Of, "path">
  : object;
/** A route with a body takes the body as its first argument. */
type Arguments<Of extends Route> = "body" extends keyof Operations[Of]["input"]
  ? [body: Part<Of, "body">, query?: Part<Of, "query">]
  : [query?: Part<Of, "query">];

/** Returns a request builder for `route` with the given path parameters. */
function bindRoute<Of extends Route>(route: Of, parameters: PathOf<Of>) {
  return (...given: Arguments<Of>): Call<Operations[Of]["data"]> => {
    const [method = "", template = ""] = route.split(" ");
    const [body, query] = method === "GET" || method === "DELETE" ? [undefined, given[0]] : given;
    const encoded = (from: unknown, name: string) =>
      encodeURIComponent(String((from as Fields)[name]));
    let path = template.replace(/{(\w+)}/g, (_, name) => encoded(parameters, name));
    for (const name in query as Fields) {
      path += `${path.includes("?") ? "&" : "?"}${name}=${encoded(query, name)}`;
    }
    return { method, path, body };
  };
}

/** The calls that all key-value patterns share. */
export interface ValueCalls {
  get(): Call;
  put(value: unknown): Call;
  delete(): Call;
}

export type KeyPattern = "coordinator-ring" | "quorum-consistency" | "sharding-replica";

export const keyCalls = (pattern: KeyPattern, key: string): ValueCalls => ({
  get: bindRoute(`GET /${pattern}/keys/{key}`, { key }),
  put: bindRoute(`PUT /${pattern}/keys/{key}`, { key }) as ValueCalls["put"],
  delete: bindRoute(`DELETE /${pattern}/keys/{key}`, { key }),
});

/** Reads a key of the shards from a replica. */
export const replicaRead = (key: string): Call =>
  bindRoute("GET /sharding-replica/keys/{key}", { key })({ read: "replica" });

export const storeKeyCalls = (store: string, key: string): ValueCalls => ({
  get: bindRoute("GET /bloom-sstable/stores/{store}/keys/{key}", { store, key }),
  put: bindRoute("PUT /bloom-sstable/stores/{store}/keys/{key}", {
    store,
    key,
  }) as ValueCalls["put"],
  delete: bindRoute("DELETE /bloom-sstable/stores/{store}/keys/{key}", { store, key }),
});

export const storeCalls = (store: string) => ({
  list: bindRoute("GET /bloom-sstable/stores/{store}/keys", { store }),
  batch: bindRoute("POST /bloom-sstable/stores/{store}/batch", { store }),
  stats: bindRoute("GET /bloom-sstable/stores/{store}/stats", { store }),
});

export const itemCalls = (id: string): ValueCalls => ({
  get: bindRoute("GET /cache-aside/items/{id}", { id }),
  put: bindRoute("PUT /cache-aside/items/{id}", { id }),
  delete: bindRoute("DELETE /cache-aside/items/{id}", { id }),
});

/** The operations on several keys at once. */
export const batchCalls = {
  invalidate: bindRoute("POST /cache-aside/invalidate", {}),
  mget: bindRoute("POST /sharding-replica/mget", {}),
  mset: bindRoute("POST /sharding-replica/mset", {}),
  check: bindRoute("POST /rate-limiting/check", {}),
};

export const lockCalls = (space: string, name: string) => ({
  acquire: bindRoute("POST /distributed-lock/{space}/locks/{name}/acquire", { space, name }),
  acquireAll: bindRoute("POST /distributed-lock/{space}/acquire", { space }),
  heartbeat: bindRoute("POST /distributed-lock/{space}/locks/{name}/heartbeat", { space, name }),
  release: bindRoute("POST /distributed-lock/{space}/locks/{name}/release", { space, name }),
  check: bindRoute("POST /distributed-lock/{space}/fences/{resource}/check", {
    space,
    resource: name,
  }),
  state: bindRoute("GET /distributed-lock/{space}/locks/{name}", { space, name }),
  force: bindRoute("DELETE /distributed-lock/{space}/locks/{name}", { space, name }),
});

export const policyCalls = (policy: string, key = "") => ({
  create: bindRoute("PUT /rate-limiting/policies/{policy}", { policy }),
  delete: bindRoute("DELETE /rate-limiting/policies/{policy}", { policy }),
  check: bindRoute("POST /rate-limiting/policies/{policy}/check", { policy }),
  reserve: bindRoute("POST /rate-limiting/policies/{policy}/reserve", { policy }),
  settle: bindRoute("POST /rate-limiting/policies/{policy}/settle", { policy }),
  usage: bindRoute("GET /rate-limiting/policies/{policy}/keys/{key}", { policy, key }),
  reset: bindRoute("DELETE /rate-limiting/policies/{policy}/keys/{key}", { policy, key }),
});

/** The route behind `@upstash/ratelimit`. */
export const upstashCheck = (key: string): Call => ({
  method: "POST",
  path: `/rate-limiting/upstash?key=${encodeURIComponent(key)}`,
});

/** Every call except `begin` needs a `cookie`. */
export const sessionCalls = {
  begin: bindRoute("POST /session-store/sessions", {}),
  read: bindRoute("GET /session-store/session", {}),
  edit: bindRoute("PATCH /session-store/session", {}),
  end: bindRoute("DELETE /session-store/session", {}),
};

export const cartCalls = (sku: string) => ({
  put: bindRoute("PUT /session-store/session/cart/{sku}", { sku }),
  add: bindRoute("POST /session-store/session/cart/{sku}/add", { sku }),
});

export const boardCalls = (board: string, member = "") => ({
  create: bindRoute("PUT /leaderboard/boards/{board}", { board }),
  delete: bindRoute("DELETE /leaderboard/boards/{board}", { board }),
  submit: bindRoute("POST /leaderboard/boards/{board}/scores", { board }),
  submitAll: bindRoute("POST /leaderboard/boards/{board}/scores/batch", { board }),
  top: bindRoute("GET /leaderboard/boards/{board}/top", { board }),
  range: bindRoute("GET /leaderboard/boards/{board}/range", { board }),
  ranks: bindRoute("POST /leaderboard/boards/{board}/members/ranks", { board }),
  rank: bindRoute("GET /leaderboard/boards/{board}/members/{member}", { board, member }),
  around: bindRoute("GET /leaderboard/boards/{board}/members/{member}/around", { board, member }),
});

export const topicCalls = (topic: string) => ({
  create: bindRoute("PUT /line-streams/topics/{topic}", { topic }),
  delete: bindRoute("DELETE /line-streams/topics/{topic}", { topic }),
  send: bindRoute("POST /line-streams/topics/{topic}/messages", { topic }),
  stats: bindRoute("GET /line-streams/topics/{topic}/stats", { topic }),
});

export const groupCalls = (topic: string, group: string, consumer = "") => ({
  create: bindRoute("PUT /line-streams/topics/{topic}/groups/{group}", { topic, group }),
  poll: bindRoute("POST /line-streams/topics/{topic}/groups/{group}/poll", { topic, group }),
  ack: bindRoute("POST /line-streams/topics/{topic}/groups/{group}/ack", { topic, group }),
  nack: bindRoute("POST /line-streams/topics/{topic}/groups/{group}/nack", { topic, group }),
  leave: bindRoute("DELETE /line-streams/topics/{topic}/groups/{group}/consumers/{consumer}", {
    topic,
    group,
    consumer,
  }),
});
