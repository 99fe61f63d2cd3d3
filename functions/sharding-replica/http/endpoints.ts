import type { EndpointSpec } from "../../http/endpoint.ts";
import { ListReply, MgetBody, MgetReply } from "../../http/key-value/mget-and-list-schema.ts";
import { msetSpec } from "../../http/key-value/mset-schema.ts";
import { keyValueSpecs } from "../../http/key-value/schema.ts";
import { PAGE_END_DESCRIPTION } from "../../http/key-value/skip-empty-pages.ts";
import type { RequestHeader } from "../../http/request/headers.ts";
import {
  BootstrapBody,
  BootstrapReply,
  FailoverBody,
  FailoverReply,
  KeysQuery,
  LocateQuery,
  LocateReply,
  MigrationParams,
  MigrationReply,
  ReadQuery,
  ShardBody,
  ShardParams,
  ShardsReply,
  StartedReply,
} from "./schema.ts";

/**
 * The header's regular expression accepts any value, because `parseSession` validates the token. An invalid token is
 * rejected with `bad_session`.
 */
const SESSION_HEADER: RequestHeader = {
  name: "Kv-Session",
  pattern: /^/,
  rule: "must be the Kv-Session header of the latest response, unchanged",
  description:
    "A consistency token that records what this caller has written and read. Reads never return older data. It has at most 2 KiB, which is enough for four shards; with more, more reads go to primaries.",
};

const SESSION_RESPONSE_HEADERS = {
  "Kv-Session":
    "The consistency token to send with the next request. Another caller who uses it sees at least what you have seen",
  "Kv-Served-By": "The database that served the request: `<shard>/primary` or `<shard>/replica`",
} as const;

const READ_RESPONSE_HEADERS = {
  ...SESSION_RESPONSE_HEADERS,
  "Kv-Session-Reset":
    "`true`, once, when data that this session may have seen is lost, for example after a failover",
} as const;

const STORE_PROBLEMS = { 503: ["redis_unavailable", "data_lost"], 504: ["deadline"] } as const;
const ROUTED_PROBLEMS = { 400: ["bad_session"], 421: ["stale_epoch"], 503: ["data_lost"] } as const;

export const KEY_SPECS = keyValueSpecs({
  pattern: "sharding-replica",
  readQuery: ReadQuery,
  headers: [SESSION_HEADER],
  replyHeaders: READ_RESPONSE_HEADERS,
  readProblems: ROUTED_PROBLEMS,
  writeProblems: { ...ROUTED_PROBLEMS, 503: [...ROUTED_PROBLEMS[503], "stale_epoch"] },
});

export const LIST = {
  operation: "sharding-replica.list",
  isMain: true,
  summary: "List keys with their values, in no particular order",
  scope: "read",
  mutates: false,
  query: KeysQuery,
  headers: [SESSION_HEADER],
  replies: {
    200: {
      description: `One page. ${PAGE_END_DESCRIPTION}. A page can have fewer keys than \`limit\` even if more follow. The listing is not a snapshot: a key that exists throughout is listed exactly once, and one that is created or deleted in the meantime may be missing`,
      schema: ListReply,
      headers: READ_RESPONSE_HEADERS,
    },
  },
  problems: {
    400: ["bad_session", "bad_cursor"],
    421: ["stale_epoch"],
    503: [...STORE_PROBLEMS[503], "overloaded"],
    504: STORE_PROBLEMS[504],
  },
} as const satisfies EndpointSpec;

export const MGET = {
  operation: "sharding-replica.mget",
  summary: "Read up to 100 keys with one call to each shard",
  scope: "read",
  mutates: false,
  query: ReadQuery,
  headers: [SESSION_HEADER],
  body: MgetBody,
  example: { keys: ["docs-example"] },
  replies: {
    200: {
      description: "One item for each key, in the order of the request",
      schema: MgetReply,
      headers: READ_RESPONSE_HEADERS,
    },
  },
  problems: { 400: ["bad_session"], ...STORE_PROBLEMS },
} as const satisfies EndpointSpec;

export const MSET = msetSpec({
  pattern: "sharding-replica",
  headers: [SESSION_HEADER],
  replyHeaders: SESSION_RESPONSE_HEADERS,
  writeProblems: { 400: ["bad_session"], ...STORE_PROBLEMS },
});

export const GET_SHARDS = {
  operation: "sharding-replica.get-shards",
  summary: "List the shards with their slots and replication lag",
  scope: "read",
  mutates: false,
  replies: { 200: { description: "All shards that have or had slots", schema: ShardsReply } },
  problems: STORE_PROBLEMS,
} as const satisfies EndpointSpec;

export const LOCATE = {
  operation: "sharding-replica.locate",
  summary: "Find the shard of a key",
  scope: "read",
  mutates: false,
  query: LocateQuery,
  replies: {
    200: { description: "The key's shard, whether or not the key exists", schema: LocateReply },
  },
  problems: STORE_PROBLEMS,
} as const satisfies EndpointSpec;

const MIGRATION_STARTED_REPLIES = {
  202: { description: "The migration has started", schema: StartedReply },
} as const;

export const ADD_SHARD = {
  operation: "sharding-replica.add-shard",
  summary: "Add a shard from REDIS_SHARDS, and migrate its share of the slots to it",
  scope: "operator",
  mutates: true,
  body: ShardBody,
  example: { id: "docs-example" },
  replies: MIGRATION_STARTED_REPLIES,
  problems: {
    409: ["already_member", "migration_running"],
    422: ["unknown_shard"],
    ...STORE_PROBLEMS,
  },
} as const satisfies EndpointSpec;

export const REMOVE_SHARD = {
  operation: "sharding-replica.remove-shard",
  summary: "Remove a shard: all its slots move to the others",
  scope: "operator",
  mutates: true,
  params: ShardParams,
  replies: MIGRATION_STARTED_REPLIES,
  problems: { 409: ["migration_running"], 422: ["unknown_shard", "last_shard"], ...STORE_PROBLEMS },
} as const satisfies EndpointSpec;

export const GET_MIGRATION = {
  operation: "sharding-replica.get-migration",
  summary: "Show the progress of one of the last 100 migrations",
  scope: "operator:read",
  mutates: false,
  params: MigrationParams,
  replies: { 200: { description: "The phase and the counts", schema: MigrationReply } },
  problems: { 404: ["no_such_migration"], ...STORE_PROBLEMS },
} as const satisfies EndpointSpec;

export const ROLL_BACK = {
  operation: "sharding-replica.roll-back",
  summary: "Roll back a migration, preserving all writes made since it started",
  scope: "operator",
  mutates: true,
  params: MigrationParams,
  replies: { 202: { description: "The slots are moving back", schema: StartedReply } },
  problems: { 404: ["no_such_migration"], 409: ["too_late"], ...STORE_PROBLEMS },
} as const satisfies EndpointSpec;

export const FAIL_OVER = {
  operation: "sharding-replica.fail-over",
  summary: "Promote the replica with the newest data to the shard's primary",
  scope: "operator",
  mutates: true,
  params: ShardParams,
  body: FailoverBody,
  isBodyOptional: true,
  example: { acceptLoss: false },
  replies: {
    202: {
      description: "The replica is now the primary and accepts writes",
      schema: FailoverReply,
    },
  },
  problems: { 409: ["may_lose_writes"], 422: ["unknown_shard", "no_candidate"], ...STORE_PROBLEMS },
} as const satisfies EndpointSpec;

export const BOOTSTRAP = {
  operation: "sharding-replica.bootstrap",
  summary: "Accept that shards have lost data, and serve their slots again",
  scope: "operator",
  mutates: true,
  body: BootstrapBody,
  example: { discard: false },
  replies: {
    202: {
      description:
        "The lost keys now read as missing, and can be written again. Slots that had just moved get their data back from their previous shard, if it still has it",
      schema: BootstrapReply,
    },
  },
  problems: STORE_PROBLEMS,
} as const satisfies EndpointSpec;
