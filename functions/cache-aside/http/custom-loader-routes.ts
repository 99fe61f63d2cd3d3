/**
 * @module
 * The routes behind `kv.cached`: values that callers load themselves. They do not use Postgres.
 */
import * as z from "zod";
import { hasScope } from "../../../shared/config/scopes-and-tenants.ts";
import { attemptRead } from "../../../shared/kernel/attempts.ts";
import { isScanCursor, SCAN_START, scanKeys } from "../../../shared/redis/scan.ts";
import { type Call, type Endpoint, type EndpointSpec, endpoint } from "../../http/endpoint.ts";
import { TTL_MS_MAX } from "../../http/key-value/expiry.ts";
import {
  SCAN_PAGE_DESCRIPTION,
  SCAN_REQUESTS_MAX,
  scanPage,
} from "../../http/key-value/skip-empty-pages.ts";
import { json, jsonText } from "../../http/reply.ts";
import { VALUE_BYTES_MAX } from "../../http/request/body.ts";
import { NextNames, pageCursor, queryInteger } from "../../http/request/names.ts";
import { pollLoaded, storeLoaded, waitForLoaded } from "../custom-loader.ts";
import {
  GRANT_TTL_MS,
  type Grant,
  LOADER_LEASE_MS,
  LOADER_LEASE_MS_MAX,
  renewLoaderLease,
} from "../redis/cache.ts";
import { dataKey, type ItemRef } from "../redis/keys.ts";
import { reject } from "./problems.ts";
import { createReadContext } from "./request-context.ts";
import { CacheId } from "./schema.ts";

const TTL_MS_DEFAULT = 60_000;

const TOKEN = /^[\w-]{1,64}$/;
const GRANT = /^([\w-]{1,64})\.(\d{16})$/;

const IdParams = z.strictObject({ id: CacheId });
const Value = z.unknown().optional().meta({
  description: "The loaded value as JSON. Omitted for `undefined`",
});
const GrantText = z
  .string()
  .regex(GRANT, "must be the `grant` of `GET /cache-aside/loaded/{id}`")
  .meta({
    description: "From `GET /cache-aside/loaded/{id}`",
    examples: ["docs-example.1767225600000000"],
  });
const StaleWindow = queryInteger({ min: 0, max: TTL_MS_MAX }).default(0);

const PROBLEMS = { 503: ["redis_unavailable"], 504: ["deadline"] } as const;

const GET_LOADED = {
  operation: "cache-aside.get-loaded",
  isOptional: true,
  summary:
    "Read a value that callers load themselves, or get a grant to load it. Without `token`, waits while another caller loads it",
  scope: "read",
  mutates: false,
  params: IdParams,
  query: z.strictObject({
    token: z
      .string()
      .regex(TOKEN, "must be 1 to 64 characters of A-Z a-z 0-9 _ -")
      .optional()
      .meta({
        description:
          "A random id, the same for all polls of one read. With it, the request returns `cursor` instead of waiting, and a retry gets the same grant",
      }),
    cursor: queryInteger({ min: 0, max: Number.MAX_SAFE_INTEGER }).optional().meta({
      description: "The `cursor` of the previous poll with this `token`, or a `staleCursor`",
    }),
    peek: z.literal("true").optional().meta({
      description: "Only read. A miss returns a null `grant`, and makes no other caller wait",
    }),
    withTtl: z.literal("true").optional().meta({ description: "Return `ttlMs` with the value" }),
    staleWhileRevalidateMs: StaleWindow.meta({
      description:
        "Accept a value that expired less than this long ago. Ignored with `peek`, or if the API key may not write",
    }),
  }),
  replies: {
    200: {
      description: "The value; or a `grant`: load the value; or a `cursor`: poll again",
      schema: z.object({
        value: Value,
        ttlMs: z.int().min(0).optional().meta({
          description: "With `withTtl`: the time until the value expires",
        }),
        grant: z.string().nullable().optional().meta({
          description:
            "Load the value, then store it with this grant. Null: it cannot be cached, because it is too large or the API key may not write",
        }),
        cursor: z.int().optional().meta({
          description: "Another caller is loading the value. Pause, then poll again with this",
        }),
        loadId: z.string().optional().meta({
          description:
            "With `cursor`: identifies the load that is replacing an expired value. If it changes between polls, the earlier load has failed",
        }),
        staleCursor: z.int().optional().meta({
          description:
            "The value has expired. Use it, then poll once with a `token` and this `cursor`, and refresh the value if you get a `grant`. The grant is null if the value was invalidated in between",
        }),
      }),
    },
  },
  problems: PROBLEMS,
} as const satisfies EndpointSpec;

const HEARTBEAT_LOADED = {
  operation: "cache-aside.heartbeat-loaded",
  isOptional: true,
  summary: `Keep other callers waiting for a slow load. Without a heartbeat, the next one loads after ${LOADER_LEASE_MS} ms`,
  scope: "write",
  mutates: true,
  params: IdParams,
  query: z.strictObject({
    grant: GrantText,
    leaseMs: queryInteger({ min: LOADER_LEASE_MS, max: LOADER_LEASE_MS_MAX })
      .default(LOADER_LEASE_MS)
      .meta({ description: "How long other callers wait from now on" }),
  }),
  replies: {
    200: {
      description: "Whether the lease was renewed",
      schema: z.object({
        renewed: z.boolean().meta({
          description: "False if the grant is no longer valid. Send no further heartbeats",
        }),
      }),
    },
  },
  problems: PROBLEMS,
} as const satisfies EndpointSpec;

const PUT_LOADED = {
  operation: "cache-aside.put-loaded",
  isOptional: true,
  summary: "Store a value that was loaded with a grant, unless its id was invalidated since then",
  scope: "write",
  mutates: true,
  params: IdParams,
  query: z.strictObject({
    grant: GrantText,
    ttlMs: queryInteger({ min: 0, max: TTL_MS_MAX }).default(TTL_MS_DEFAULT).meta({
      description:
        "The value's time to live, counted from the grant. Send 0 if the load failed: that stores nothing, and lets the next caller load",
    }),
    loadMs: queryInteger({ min: 0, max: GRANT_TTL_MS }).default(0).meta({
      description:
        "How long the load took. With it, callers that are already waiting get the value even if the load used up `ttlMs`",
    }),
    staleWhileRevalidateMs: StaleWindow.meta({
      description: "How long the value is retained after `ttlMs`, for reads that accept it",
    }),
  }),
  body: z.strictObject({
    value: Value,
    grant: z.null().optional().meta({
      description: "Send it instead of a value that is too large, so that nobody waits for one",
    }),
  }),
  example: { value: { price: 42 } },
  bodyBytesMax: VALUE_BYTES_MAX,
  replies: {
    200: {
      description: "Whether the value was stored",
      schema: z.object({
        stored: z.boolean().meta({
          description: "False if the id was invalidated, or another caller stored a value first",
        }),
      }),
    },
  },
  problems: PROBLEMS,
} as const satisfies EndpointSpec;

export const loadedRoutes = [
  endpoint("GET /{id}", GET_LOADED, async (call) => {
    const item = toLoadedRef(call, call.params.id);
    const { token, cursor, peek, withTtl, staleWhileRevalidateMs } = call.query;
    const mayStore = !peek && hasScope(call.principal.scopes, "write", call.spec.operation);
    const read = { mayStore, staleWhileRevalidateMs };
    const result =
      token === undefined
        ? await waitForLoaded(createReadContext(call.deps), item, read)
        : await pollLoaded(createReadContext(call.deps), item, { ...read, token, cursor });
    switch (result.kind) {
      case "value":
        return jsonText(withTtl ? withField(result.text, "ttlMs", result.ttlMs) : result.text);
      case "stale": {
        const text = withField(result.text, "staleCursor", result.cursor);
        return jsonText(withTtl ? withField(text, "ttlMs", 0) : text);
      }
      case "granted":
        return json({ grant: `${result.grant.token}.${result.grant.grant}` }, 200);
      case "none":
        return json({ grant: null }, 200);
      case "loading":
        if (token === undefined) return reject("deadline");
        return json({ cursor: result.cursor, loadId: result.loadId }, 200);
    }
  }),
  endpoint("POST /{id}/heartbeat", HEARTBEAT_LOADED, async (call) => {
    const item = toLoadedRef(call, call.params.id);
    const { redis, attempts } = call.deps;
    const { grant, leaseMs } = call.query;
    const renewed = await attemptRead(attempts, (timeoutMs) =>
      renewLoaderLease(redis, item, { ...parseGrant(grant), leaseMs, timeoutMs }),
    );
    return json({ renewed }, 200);
  }),
  endpoint("PUT /{id}", PUT_LOADED, async (call) => {
    const item = toLoadedRef(call, call.params.id);
    const { grant, ...durations } = call.query;
    const value = { grant: parseGrant(grant), text: call.bodyText, ...durations };
    return json({ stored: await storeLoaded(createReadContext(call.deps), item, value) }, 200);
  }),
];

function toLoadedRef(call: Call, id: string): ItemRef {
  const { config } = call.deps;
  return { instance: config.instance, tenant: call.principal.tenant, id, kind: "loaded" };
}

/** Adds a field to the stored JSON object without parsing its value. */
function withField(text: string, name: "ttlMs" | "staleCursor", value: number): string {
  const fields = text.slice(text.indexOf("{") + 1).trimStart();
  return `{"${name}":${value}${fields.startsWith("}") ? "" : ","}${fields}`;
}

function parseGrant(text: string): Grant {
  const [, token = "", grant = ""] = GRANT.exec(text) ?? [];
  return { token, grant };
}

const KEYS_PER_SCAN = 1_000;

const LIST_LOADED = {
  operation: "cache-aside.list-loaded",
  summary: "List the ids of the cached values that callers have loaded themselves",
  scope: "read",
  mutates: false,
  query: z.strictObject({ cursor: pageCursor(isScanCursor) }),
  replies: {
    200: {
      description: SCAN_PAGE_DESCRIPTION,
      schema: z.object({ ids: z.array(z.string()), cursor: NextNames }),
    },
  },
  problems: { 503: ["redis_unavailable"], 504: ["deadline"] },
} as const satisfies EndpointSpec;

/**
 * Lists the ids of the values that `kv.cached` has stored. There is no index, so it scans Redis.
 */
export const listLoadedRoute: Endpoint = endpoint("GET /loaded", LIST_LOADED, async (call) => {
  const { config, redis, attempts } = call.deps;
  const { tenant } = call.principal;
  const prefix = dataKey({ instance: config.instance, tenant, id: "", kind: "loaded" });
  const scanOnce = async (cursor: string | null) => {
    const from = cursor ?? (call.query.cursor || SCAN_START);
    const { keys, next } = await attemptRead(attempts, (timeoutMs) =>
      scanKeys(redis, { from, glob: `${prefix}*`, count: KEYS_PER_SCAN }, { timeoutMs }),
    );
    return { items: keys.map((key) => decodeURIComponent(key.slice(prefix.length))), next };
  };
  const { items, next } = await scanPage(attempts.deadline, scanOnce, SCAN_REQUESTS_MAX);
  return json({ ids: items, cursor: next }, 200);
});
