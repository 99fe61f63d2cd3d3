import * as z from "zod";
import { NAME } from "../../../shared/kernel/name-rule.ts";
import type { EndpointSpec } from "../../http/endpoint.ts";
import { VALUE_BYTES_MAX } from "../../http/request/body.ts";
import {
  IDEMPOTENCY_KEY,
  IF_MATCH,
  IF_NONE_MATCH,
  IF_NONE_MATCH_ANY,
} from "../../http/request/headers.ts";
import { JSON_DEPTH_MAX } from "../../http/request/json-depth.ts";
import { ForeignId, Name, NextNames, namesPage } from "../../http/request/names.ts";
import { PAGE_BYTES_MAX } from "../postgres/item-list.ts";

export const INVALIDATE_IDS_MAX = 1_000;
export const MGET_IDS_MAX = 100;

const ItemParams = z.strictObject({ id: Name });

const WriteQuery = z.strictObject({
  invalidate: z.literal("async").optional().meta({
    description:
      "Reply before Redis has removed the old value. Until it has, reads can return the old value.",
  }),
});

const AnyJson = z.unknown().meta({
  description: `Any JSON value, at most ${VALUE_BYTES_MAX} bytes, nested at most ${JSON_DEPTH_MAX} deep`,
});

const Version = z
  .string()
  .meta({ description: "Changes with every write. Compare it only for equality" });

const KEY = {
  ...IDEMPOTENCY_KEY,
  description: `${IDEMPOTENCY_KEY.description} An item knows it for a minute after the deadline of the write.`,
};

const CONDITIONS = [KEY, IF_MATCH, IF_NONE_MATCH_ANY];

const WRITE_PROBLEMS = {
  412: ["precondition_failed"],
  422: ["idempotency_mismatch"],
  503: ["invalidation_pending", "too_many_ops", "postgres_unavailable"],
  504: ["deadline"],
} as const;

const WRITE_HEADERS = {
  "Idempotency-Replayed":
    "`true` when this is the answer to an earlier request with the same Idempotency-Key",
  "Kv-Invalidation": "`pending` after `invalidate=async`: reads can still return the old value",
};

const WRITTEN_HEADERS = { ...WRITE_HEADERS, ETag: "The version, quoted" };

const Written = z.object({ id: Name, version: Version });

export const PUT_ITEM = {
  operation: "cache-aside.put",
  summary: "Write an item to Postgres, and remove its old value from the cache before the reply",
  scope: "write",
  mutates: true,
  params: ItemParams,
  query: WriteQuery,
  body: AnyJson,
  example: { name: "Mug", price: 12 },
  bodyBytesMax: VALUE_BYTES_MAX,
  headers: CONDITIONS,
  replies: {
    200: {
      description: "The item is replaced. No read returns an older value from now on",
      schema: Written,
      headers: WRITTEN_HEADERS,
    },
    201: { description: "The item is created", schema: Written, headers: WRITTEN_HEADERS },
  },
  problems: WRITE_PROBLEMS,
} as const satisfies EndpointSpec;

export const DELETE_ITEM = {
  operation: "cache-aside.delete",
  summary: "Delete an item",
  scope: "write",
  mutates: true,
  params: ItemParams,
  query: WriteQuery,
  headers: CONDITIONS,
  replies: {
    204: {
      description: "The item is deleted, also if there was none. No read finds it from now on",
      headers: WRITE_HEADERS,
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
  summary: "Read an item through the cache",
  scope: "read",
  mutates: false,
  params: ItemParams,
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
  summary:
    "Read several items through the cache. Those that are not cached take one query together",
  scope: "read",
  mutates: false,
  body: z.strictObject({ ids: z.array(Name).min(1).max(MGET_IDS_MAX) }),
  example: { ids: ["docs-example"] },
  replies: {
    200: {
      description: "The items, in the order of the ids",
      schema: z.object({
        items: z.array(
          z.object({
            id: Name,
            status: z.union([z.literal(200), z.literal(404), z.literal(413), z.literal(503)]).meta({
              description:
                "404: there is no such item. 413: the value did not fit into this reply. Read it by itself. 503: it is not cached, and Postgres did not answer in time. Try again",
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
  summary: "List the items with their values, by id. Reads Postgres, and does not fill the cache",
  scope: "read",
  mutates: false,
  query: namesPage((cursor) => NAME.test(cursor)),
  replies: {
    200: {
      description: `One page: at most \`limit\` items, and fewer if their values have more than ${PAGE_BYTES_MAX / 1024 ** 2} MiB. No snapshot: an item that changes meanwhile has its old or its new value`,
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
  summary:
    "Remove from the cache what has these ids: items that another program has changed in Postgres, and values that callers have loaded",
  scope: "write",
  mutates: true,
  body: z.strictObject({
    ids: z.array(ForeignId).max(INVALIDATE_IDS_MAX),
  }),
  example: { ids: ["docs-example"] },
  replies: {
    200: {
      description: "Nothing is cached under these ids",
      schema: z.object({
        invalidated: z.int().meta({
          description:
            "For how many of the ids something was cached or being loaded. Too low when the service had to ask Redis twice, because the first attempt had removed some",
        }),
      }),
    },
  },
  problems: { 503: ["redis_unavailable"], 504: ["deadline"] },
} as const satisfies EndpointSpec;

const Sum = z.int().min(0);

export const STATS = {
  operation: "cache-aside.stats",
  summary: "Count what the cache did in this deployment. About a second late",
  scope: "operator:read",
  mutates: false,
  replies: {
    200: {
      description: "The counts of all isolates together",
      schema: z.object({
        hits: Sum.meta({
          description:
            "Reads answered from a fresh entry, also one that says that there is no item",
        }),
        misses: Sum.meta({
          description: "Reads that had to load the value",
        }),
        stale: Sum.meta({ description: "Reads answered from an entry that was no longer fresh" }),
        fills: Sum.meta({ description: "Loaded values that were stored in the cache" }),
        coalesced: Sum.meta({
          description: "Reads that waited until another read had loaded the value",
        }),
        databaseQueries: Sum.meta({ description: "Queries that load an item from Postgres" }),
        outboxPending: Sum.nullable().meta({
          description:
            "Written items whose old value may still be cached, because Redis has not confirmed the removal. Null while Postgres does not answer",
        }),
        breaker: z.enum(["closed", "open", "half_open"]).meta({
          description:
            "The circuit breaker for Redis, in the isolate that answers. `open`: Redis is not asked at the moment",
        }),
      }),
    },
  },
  problems: { 503: ["durable_object_unavailable"], 504: ["deadline"] },
} as const satisfies EndpointSpec;
