import * as z from "zod";
import type { EndpointSpec } from "../../http/endpoint.ts";
import { manyKeysSpecs } from "../../http/key-value/mget-and-list-schema.ts";
import { msetSpec } from "../../http/key-value/mset-schema.ts";
import { Key, keyValueSpecs, Version } from "../../http/key-value/schema.ts";
import { operationSpecs } from "../../http/long-running-operations.ts";
import { Name } from "../../http/request/names.ts";

const NO_QUORUM_CODES = ["too_few_nodes", "other_members"] as const;

const READ_PROBLEMS = { 503: ["contended", ...NO_QUORUM_CODES] } as const;

const ReadQuery = z.strictObject({
  level: z.literal("one").optional().meta({
    description: "`one` returns the value of the first node to respond, which may be stale",
  }),
});

const CONSISTENCY_HEADER = {
  "Kv-Consistency": "`eventual` with `level=one`, otherwise `linearizable`",
} as const;

export const KEYS = keyValueSpecs({
  // The value as base64, which is a third larger, and again in the request to each of three nodes.
  writeCopies: 6,
  pattern: "quorum-consistency",
  readQuery: ReadQuery,
  replyHeaders: {
    "Kv-Acks": "`n/3`: how many nodes are known to hold the record",
    "Kv-Hinted":
      "How many nodes had failed when the response was sent. They receive the record later",
    "Kv-Repaired": "How many stale nodes this read repaired",
    ...CONSISTENCY_HEADER,
  },
  readProblems: READ_PROBLEMS,
  writeProblems: { 409: ["contended"], 503: NO_QUORUM_CODES },
});

const MANY_KEYS_SPECS = manyKeysSpecs({
  pattern: "quorum-consistency",
  readQuery: ReadQuery,
  replyHeaders: CONSISTENCY_HEADER,
  readProblems: READ_PROBLEMS,
});
export const MGET = MANY_KEYS_SPECS.mget;
export const LIST = MANY_KEYS_SPECS.list;

export const MSET = msetSpec({
  pattern: "quorum-consistency",
  replyHeaders: {},
  writeProblems: { 503: ["overloaded"] },
  // The text, the parsed values, and the requests to three nodes.
  writeCopies: 6,
});

const NODE_PROBLEMS = { 503: ["redis_unavailable", "too_few_nodes"], 504: ["deadline"] } as const;

export const REPLICAS = {
  operation: "quorum-consistency.replicas",
  summary: "Show which version of a key each node holds",
  scope: "read",
  mutates: false,
  params: z.strictObject({ key: Key }),
  replies: {
    200: {
      description: "The three nodes",
      schema: z.object({
        replicas: z.array(
          z.object({
            node: z.string(),
            state: z.enum(["ok", "behind", "unreachable", "recovering"]).meta({
              description: "`recovering`: the node has lost its data and does not vote yet",
            }),
            version: Version.nullable(),
          }),
        ),
      }),
    },
  },
  problems: NODE_PROBLEMS,
} as const satisfies EndpointSpec;

export const HINTS = {
  operation: "quorum-consistency.hints",
  summary: "Show how many writes each node has missed",
  scope: "operator:read",
  mutates: false,
  replies: {
    200: {
      description: "The three nodes",
      schema: z.object({
        nodes: z.array(
          z.object({
            node: z.string(),
            pending: z
              .int()
              .meta({ description: "Keys that still have to be replayed to the node" }),
            oldestAt: z.int().nullable().meta({
              description: "When the oldest write was missed, in milliseconds since 1970 UTC",
            }),
            overflowed: z.boolean().meta({
              description:
                "The node missed too many writes to track, so all records are compared instead",
            }),
          }),
        ),
      }),
    },
  },
  problems: NODE_PROBLEMS,
} as const satisfies EndpointSpec;

const OBJECT_PROBLEMS = { 503: ["durable_object_unavailable"], 504: ["deadline"] } as const;

const OPERATION_SPECS = operationSpecs({
  pattern: "quorum-consistency",
  counted:
    "The progress of the operation. `moved` and `total` count records; for a repair they count the 64 stripes of the key space",
  problems: OBJECT_PROBLEMS,
});

export const BOOTSTRAP = OPERATION_SPECS.bootstrap;
export const OPERATION = OPERATION_SPECS.operation;

const ADMIN_SPEC_BASE = {
  ...OPERATION_SPECS.begin,
  problems: { 422: ["unknown_node"], ...OBJECT_PROBLEMS },
  body: z.strictObject({ node: Name.optional() }),
  isBodyOptional: true,
  example: {},
} as const;

export const REPLAY = {
  ...ADMIN_SPEC_BASE,
  operation: "quorum-consistency.replay",
  summary: "Replay missed writes to one node or to all (hinted handoff)",
} as const satisfies EndpointSpec;

export const REPAIR = {
  ...ADMIN_SPEC_BASE,
  operation: "quorum-consistency.repair",
  summary: "Compare all records on all nodes and bring each node up to date",
} as const satisfies EndpointSpec;
