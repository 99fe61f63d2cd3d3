import * as z from "zod";
import { measureJson } from "../../../shared/kernel/json/measure-json.ts";
import { NAME } from "../../../shared/kernel/name-rule.ts";
import type { EndpointSpec } from "../../http/endpoint.ts";
import { LateRetryQuery } from "../../http/key-value/late-retry.ts";
import { msetBody, msetReply } from "../../http/key-value/mset-schema.ts";
import { VALUE_BYTES_MAX } from "../../http/request/body.ts";
import {
  IDEMPOTENCY_KEY,
  IF_MATCH,
  IF_NONE_MATCH,
  IF_NONE_MATCH_ANY,
} from "../../http/request/headers.ts";
import { JSON_DEPTH_MAX } from "../../http/request/json-depth.ts";
import { BAD_NAME, EXAMPLE, Name, NextNames, namesPageQuery } from "../../http/request/names.ts";
import {
  FOREIGN_ID_BYTES_MAX,
  FOREIGN_ID_RULE,
  isForeignId,
  isUtf8Within,
} from "../../http/request/utf8-text.ts";
import { PAGE_BYTES_MAX } from "../postgres/item-list.ts";

/** The escaped form in which the library sends strings that are not valid ids (`storedCacheId`). */
const ESCAPED_ID = /^[\w.~:@=-]{128}={129}$/;

/**
 * Schema for the id of a value that callers load themselves.
 */
export const CacheId = z
  .string()
  .refine((id) => isForeignId(id) || ESCAPED_ID.test(id), {
    error: FOREIGN_ID_RULE,
    params: { [BAD_NAME]: true },
  })
  .meta({
    description: `1 to ${FOREIGN_ID_BYTES_MAX} bytes of UTF-8 without control characters, not \`.\` or \`..\`, percent-encoded in a path. The library sends any other string escaped, and padded with \`=\` to 257 characters`,
    pattern: `^(?!\\.{1,2}$)[^\\u0000-\\u001f\\u007f-\\u009f]{1,256}$|${ESCAPED_ID.source}`,
    ...EXAMPLE,
  });

export const INVALIDATE_IDS_MAX = 1_000;
export const MGET_IDS_MAX = 100;

const ItemParams = z.strictObject({ id: Name });

const WriteQuery = LateRetryQuery.extend({
  invalidate: z.literal("async").optional().meta({
    description:
      "Respond before the cached value is invalidated. Until it is, reads can return the old value.",
  }),
});

const AnyJson = z.unknown().meta({
  description: `Any JSON value, at most ${VALUE_BYTES_MAX} bytes, nested at most ${JSON_DEPTH_MAX} deep`,
});

const Version = z
  .string()
  .meta({ description: "Changes with every write. Compare it only for equality" });

const ITEM_IDEMPOTENCY_KEY = {
  ...IDEMPOTENCY_KEY,
  description: `${IDEMPOTENCY_KEY.description} An item remembers it for a minute after the write's deadline.`,
};

const WRITE_REQUEST_HEADERS = [ITEM_IDEMPOTENCY_KEY, IF_MATCH, IF_NONE_MATCH_ANY];

const WRITE_PROBLEMS = {
  409: ["retry_too_late"],
  412: ["precondition_failed"],
  422: ["idempotency_mismatch"],
  503: ["invalidation_pending", "too_many_ops", "postgres_unavailable"],
  504: ["deadline"],
} as const;

const WRITE_RESPONSE_HEADERS = {
  "Idempotency-Replayed":
    "`true` if this is the stored response to an earlier request with the same Idempotency-Key",
  "Kv-Invalidation": "`pending` after `invalidate=async`: reads can still return the old value",
};

const PUT_RESPONSE_HEADERS = { ...WRITE_RESPONSE_HEADERS, ETag: "The version, quoted" };

const PutResponse = z.object({ id: Name, version: Version });

export const PUT_ITEM = {
  operation: "cache-aside.put",
  isMain: true,
  summary: "Write an item to Postgres, and invalidate its cached value before responding",
  scope: "write",
  mutates: true,
  params: ItemParams,
  query: WriteQuery,
  body: AnyJson,
  example: { name: "Mug", price: 12 },
  bodyBytesMax: VALUE_BYTES_MAX,
  headers: WRITE_REQUEST_HEADERS,
  replies: {
    200: {
      description: "The item was replaced. No later read returns an older value",
      schema: PutResponse,
      headers: PUT_RESPONSE_HEADERS,
    },
    201: {
      description: "The item was created",
      schema: PutResponse,
      headers: PUT_RESPONSE_HEADERS,
    },
  },
  problems: WRITE_PROBLEMS,
} as const satisfies EndpointSpec;

function isItemJson(text: string): boolean {
  if (!isUtf8Within(text, VALUE_BYTES_MAX) || measureJson(text).depth > JSON_DEPTH_MAX)
    return false;
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

const ITEM_JSON_RULE = `JSON text of at most ${VALUE_BYTES_MAX} bytes, nested at most ${JSON_DEPTH_MAX} deep`;

const ValueJson = z
  .string()
  .refine(isItemJson, `must be ${ITEM_JSON_RULE}`)
  .meta({ description: `The value as ${ITEM_JSON_RULE}. It is stored exactly as written` });

export const MSET = {
  operation: "cache-aside.mset",
  summary: "Write up to 100 items with one statement; each write succeeds or fails independently",
  scope: "write",
  mutates: true,
  query: LateRetryQuery,
  headers: [ITEM_IDEMPOTENCY_KEY],
  body: msetBody(z.strictObject({ id: Name, valueJson: ValueJson }), ({ id }) => id),
  // The values are escaped twice on their way to Postgres.
  bodyCopies: 6,
  example: { items: [{ id: "docs-example", valueJson: '{"name":"Mug","price":12}' }] },
  replies: {
    200: {
      description:
        "One item for each id, in the order of the request. After 200 or 201, no read returns an older value",
      schema: msetReply({ id: Name }),
    },
  },
} as const satisfies EndpointSpec;

export const DELETE_ITEM = {
  operation: "cache-aside.delete",
  isMain: true,
  summary: "Delete an item",
  scope: "write",
  mutates: true,
  params: ItemParams,
  query: WriteQuery,
  headers: WRITE_REQUEST_HEADERS,
  replies: {
    204: {
      description: "The item was deleted, or did not exist. No later read finds it",
      headers: WRITE_RESPONSE_HEADERS,
    },
  },
  problems: WRITE_PROBLEMS,
} as const satisfies EndpointSpec;

const READ_HEADERS = {
  ETag: "The version, quoted",
  Age: "Seconds since the value was loaded from Postgres",
  "Cache-Status":
    "`edge-kv; hit|fwd=miss|fwd=stale|fwd=bypass; ttl=<seconds of freshness left>` (RFC 9211)",
};

export const GET_ITEM = {
  operation: "cache-aside.get",
  isMain: true,
  summary: "Read an item through the cache",
  scope: "read",
  mutates: false,
  params: ItemParams,
  query: z.strictObject({
    cache: z.literal("bypass").optional().meta({
      description:
        "Read from Postgres, and do not fill the cache. Use it before a conditional write",
    }),
  }),
  headers: [IF_NONE_MATCH],
  replies: {
    200: {
      description: "The JSON value as it was written",
      schema: AnyJson,
      headers: READ_HEADERS,
    },
    304: {
      description: "The item still has the version in `If-None-Match`",
      headers: READ_HEADERS,
    },
  },
  problems: {
    404: ["not_found"],
    503: ["overloaded", "postgres_unavailable"],
    504: ["deadline"],
  },
} as const satisfies EndpointSpec;

export const MGET = {
  operation: "cache-aside.mget",
  servesLate: true,
  summary: "Read several items through the cache. All misses are loaded with one query",
  scope: "read",
  mutates: false,
  body: z.strictObject({ ids: z.array(Name).min(1).max(MGET_IDS_MAX) }),
  example: { ids: ["docs-example"] },
  replies: {
    200: {
      description: "The items, in the order of the ids, with at most 4 MiB of values",
      schema: z.object({
        items: z.array(
          z.object({
            id: Name,
            status: z.union([z.literal(200), z.literal(404), z.literal(413), z.literal(503)]).meta({
              description:
                "404: the item does not exist. 413: the value did not fit into this response; read it separately. 503: it is not cached, and Postgres timed out; try again",
            }),
            version: Version.optional(),
            value: AnyJson.optional().meta({ description: "The JSON value as it was written" }),
          }),
        ),
      }),
    },
  },
  problems: { 503: ["overloaded"], 504: ["deadline"] },
} as const satisfies EndpointSpec;

export const LIST_ITEMS = {
  operation: "cache-aside.list",
  isMain: true,
  summary: "List the items with their values, by id. Reads Postgres, and does not fill the cache",
  scope: "read",
  mutates: false,
  query: namesPageQuery((cursor) => NAME.test(cursor)),
  replies: {
    200: {
      description: `One page: at most \`limit\` items, fewer if their values exceed ${PAGE_BYTES_MAX / 1024 ** 2} MiB. Not a snapshot: an item that changes during the listing has its old or its new value`,
      schema: z.object({
        items: z.array(
          z.object({
            id: Name,
            version: Version,
            value: AnyJson.meta({ description: "The JSON value as it was written" }),
          }),
        ),
        cursor: NextNames,
      }),
    },
  },
  problems: { 503: ["postgres_unavailable"], 504: ["deadline"] },
} as const satisfies EndpointSpec;

export const INVALIDATE = {
  operation: "cache-aside.invalidate",
  isMain: true,
  summary:
    "Invalidate these ids: items that another program changed in Postgres, and values that callers loaded",
  scope: "write",
  mutates: true,
  body: z.strictObject({
    ids: z.array(CacheId).max(INVALIDATE_IDS_MAX),
  }),
  example: { ids: ["docs-example"] },
  replies: {
    200: {
      description: "Nothing is cached under these ids",
      schema: z.object({
        invalidated: z.int().meta({
          description:
            "How many of the ids were cached or being loaded. Can be too low if the call to Redis was retried",
        }),
      }),
    },
  },
  problems: { 503: ["redis_unavailable"], 504: ["deadline"] },
} as const satisfies EndpointSpec;

const Counter = z.int().min(0);

export const STATS = {
  operation: "cache-aside.stats",
  summary: "Get this deployment's cache statistics. They lag by about a second",
  scope: "operator:read",
  mutates: false,
  replies: {
    200: {
      description: "Totals across all isolates",
      schema: z.object({
        hits: Counter.meta({
          description: "Reads served from a fresh entry, including a cached miss",
        }),
        misses: Counter.meta({
          description: "Reads that had to load the value",
        }),
        stale: Counter.meta({ description: "Reads served from a stale entry" }),
        fills: Counter.meta({ description: "Loaded values that were stored in the cache" }),
        coalesced: Counter.meta({
          description: "Reads that waited until another read had loaded the value",
        }),
        databaseQueries: Counter.meta({ description: "Queries that load an item from Postgres" }),
        outboxPending: Counter.nullable().meta({
          description:
            "Written items whose old value may still be cached, because Redis has not confirmed the removal. Null if Postgres is unavailable or not configured",
        }),
        breaker: z.enum(["closed", "open"]).meta({
          description:
            "`open` if the responding isolate's recent requests to Redis have all failed",
        }),
      }),
    },
  },
  problems: { 503: ["durable_object_unavailable"], 504: ["deadline"] },
} as const satisfies EndpointSpec;
