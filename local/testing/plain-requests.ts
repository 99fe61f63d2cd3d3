/**
 * @module
 * The operations of the patterns as plain HTTP requests, for the programs that measure and must see each answer as it is: the
 * lab, the bench, the torture and the count of costs. Each is written once, and checked against the declaration of its endpoint.
 *
 * k6 runs this file too: it imports only types.
 */
import type { Operations } from "../../shared/client/api.ts";

/** A request. `Data` is the type of its answer. */
export interface Call<Data = unknown> {
  readonly method: string;
  /** With the query. */
  readonly path: string;
  /** Sent as JSON. */
  readonly body?: unknown;
  readonly idempotencyKey?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** `name=value`. The call is then sent as by a browser, with this cookie instead of the API key. */
  readonly cookie?: string;
  /** Never set. */
  readonly data?: Data;
}

type Route = keyof Operations;
type Fields = Readonly<Record<string, unknown>>;
type Part<Of extends Route, Name extends string> = Operations[Of]["input"][Name &
  keyof Operations[Of]["input"]];
type PathOf<Of extends Route> = "path" extends keyof Operations[Of]["input"]
  ? Part<Of, "path">
  : object;
/** A route with a body takes it first. */
type Arguments<Of extends Route> = "body" extends keyof Operations[Of]["input"]
  ? [body: Part<Of, "body">, query?: Part<Of, "query">]
  : [query?: Part<Of, "query">];

/** Returns the function that makes the requests of `route` with these parameters of its path. */
function at<Of extends Route>(route: Of, parameters: PathOf<Of>) {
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

/** What all patterns that store values by name have. */
export interface ValueCalls {
  get(): Call;
  put(value: unknown): Call;
  delete(): Call;
}

export type KeyPattern = "coordinator-ring" | "quorum-consistency" | "sharding-replica";

export const keyCalls = (pattern: KeyPattern, key: string): ValueCalls => ({
  get: at(`GET /${pattern}/keys/{key}`, { key }),
  put: at(`PUT /${pattern}/keys/{key}`, { key }) as ValueCalls["put"],
  delete: at(`DELETE /${pattern}/keys/{key}`, { key }),
});

export const storeKeyCalls = (store: string, key: string): ValueCalls => ({
  get: at("GET /bloom-sstable/stores/{store}/keys/{key}", { store, key }),
  put: at("PUT /bloom-sstable/stores/{store}/keys/{key}", { store, key }) as ValueCalls["put"],
  delete: at("DELETE /bloom-sstable/stores/{store}/keys/{key}", { store, key }),
});

export const storeCalls = (store: string) => ({
  list: at("GET /bloom-sstable/stores/{store}/keys", { store }),
  batch: at("POST /bloom-sstable/stores/{store}/batch", { store }),
  stats: at("GET /bloom-sstable/stores/{store}/stats", { store }),
});

export const itemCalls = (id: string): ValueCalls => ({
  get: at("GET /cache-aside/items/{id}", { id }),
  put: at("PUT /cache-aside/items/{id}", { id }),
  delete: at("DELETE /cache-aside/items/{id}", { id }),
});

/** The operations on several names at once. */
export const batchCalls = {
  invalidate: at("POST /cache-aside/invalidate", {}),
  mget: at("POST /sharding-replica/mget", {}),
  mset: at("POST /sharding-replica/mset", {}),
  check: at("POST /rate-limiting/check", {}),
};

export const lockCalls = (space: string, name: string) => ({
  acquire: at("POST /distributed-lock/{space}/locks/{name}/acquire", { space, name }),
  acquireAll: at("POST /distributed-lock/{space}/acquire", { space }),
  heartbeat: at("POST /distributed-lock/{space}/locks/{name}/heartbeat", { space, name }),
  release: at("POST /distributed-lock/{space}/locks/{name}/release", { space, name }),
  check: at("POST /distributed-lock/{space}/fences/{resource}/check", { space, resource: name }),
  state: at("GET /distributed-lock/{space}/locks/{name}", { space, name }),
  force: at("DELETE /distributed-lock/{space}/locks/{name}", { space, name }),
});

export const policyCalls = (policy: string, key = "") => ({
  create: at("PUT /rate-limiting/policies/{policy}", { policy }),
  delete: at("DELETE /rate-limiting/policies/{policy}", { policy }),
  check: at("POST /rate-limiting/policies/{policy}/check", { policy }),
  reserve: at("POST /rate-limiting/policies/{policy}/reserve", { policy }),
  settle: at("POST /rate-limiting/policies/{policy}/settle", { policy }),
  usage: at("GET /rate-limiting/policies/{policy}/keys/{key}", { policy, key }),
  reset: at("DELETE /rate-limiting/policies/{policy}/keys/{key}", { policy, key }),
});

/** The route behind `@upstash/ratelimit`. */
export const upstashCheck = (key: string): Call => ({
  method: "POST",
  path: `/rate-limiting/upstash?key=${encodeURIComponent(key)}`,
});

/** All but `begin` need the `cookie`. */
export const sessionCalls = {
  begin: at("POST /session-store/sessions", {}),
  read: at("GET /session-store/session", {}),
  edit: at("PATCH /session-store/session", {}),
  end: at("DELETE /session-store/session", {}),
};

export const cartCalls = (sku: string) => ({
  put: at("PUT /session-store/session/cart/{sku}", { sku }),
  add: at("POST /session-store/session/cart/{sku}/add", { sku }),
});

export const boardCalls = (board: string, member = "") => ({
  create: at("PUT /leaderboard/boards/{board}", { board }),
  delete: at("DELETE /leaderboard/boards/{board}", { board }),
  submit: at("POST /leaderboard/boards/{board}/scores", { board }),
  submitAll: at("POST /leaderboard/boards/{board}/scores/batch", { board }),
  top: at("GET /leaderboard/boards/{board}/top", { board }),
  range: at("GET /leaderboard/boards/{board}/range", { board }),
  ranks: at("POST /leaderboard/boards/{board}/members/ranks", { board }),
  rank: at("GET /leaderboard/boards/{board}/members/{member}", { board, member }),
  around: at("GET /leaderboard/boards/{board}/members/{member}/around", { board, member }),
});

export const topicCalls = (topic: string) => ({
  create: at("PUT /line-streams/topics/{topic}", { topic }),
  delete: at("DELETE /line-streams/topics/{topic}", { topic }),
  send: at("POST /line-streams/topics/{topic}/messages", { topic }),
  stats: at("GET /line-streams/topics/{topic}/stats", { topic }),
});

export const groupCalls = (topic: string, group: string, consumer = "") => ({
  create: at("PUT /line-streams/topics/{topic}/groups/{group}", { topic, group }),
  poll: at("POST /line-streams/topics/{topic}/groups/{group}/poll", { topic, group }),
  ack: at("POST /line-streams/topics/{topic}/groups/{group}/ack", { topic, group }),
  nack: at("POST /line-streams/topics/{topic}/groups/{group}/nack", { topic, group }),
  leave: at("DELETE /line-streams/topics/{topic}/groups/{group}/consumers/{consumer}", {
    topic,
    group,
    consumer,
  }),
});
