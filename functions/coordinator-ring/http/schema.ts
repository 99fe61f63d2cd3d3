import * as z from "zod";
import type { EndpointSpec } from "../../http/endpoint.ts";
import { manyKeysSpecs } from "../../http/key-value/mget-and-list-schema.ts";
import { msetSpec } from "../../http/key-value/mset-schema.ts";
import { Key, keyValueSpecs, NO_QUERY } from "../../http/key-value/schema.ts";
import { operationSpecs } from "../../http/long-running-operations.ts";
import { LogPageQuery, Name } from "../../http/request/names.ts";

const RING_PROBLEMS = {
  421: ["stale_epoch"],
  503: ["no_leader", "too_few_replicas"],
} as const;

export const KEYS = keyValueSpecs({
  pattern: "coordinator-ring",
  readQuery: NO_QUERY,
  replyHeaders: {
    "Kv-Epoch": "Epoch of the configuration that served the key",
    "Kv-Node": "The node that served the request: the key's leader, or another of its replicas",
  },
  readProblems: RING_PROBLEMS,
  writeProblems: { ...RING_PROBLEMS, 503: [...RING_PROBLEMS[503], "stale_epoch"] },
});

const MANY_KEYS_SPECS = manyKeysSpecs({
  pattern: "coordinator-ring",
  readQuery: NO_QUERY,
  replyHeaders: {},
  readProblems: RING_PROBLEMS,
});
export const MGET = MANY_KEYS_SPECS.mget;
export const LIST = MANY_KEYS_SPECS.list;

export const MSET = msetSpec({
  pattern: "coordinator-ring",
  replyHeaders: {},
  writeProblems: { 503: ["overloaded"] },
  // The text, the parsed values, and the requests to three nodes.
  writeCopies: 6,
});

const OBJECT_PROBLEMS = {
  503: ["no_leader", "durable_object_unavailable"],
  504: ["deadline"],
} as const;

const Epoch = z.int().meta({ description: "Increases whenever the replicas or the leader change" });
const Timestamp = z.int().meta({ description: "Milliseconds since 1970 UTC" });

const RingReply = z.object({
  epoch: Epoch,
  checksum: z
    .string()
    .meta({ description: "Changes whenever the leader or the replicas of any partition change" }),
  partitions: z.int(),
  virtualNodes: z.int(),
  copying: z.int().meta({ description: "Partitions whose data is being copied between nodes" }),
  lost: z.int().meta({
    description:
      "Partitions that have lost their data on two nodes. Their keys are unavailable until an operator accepts the loss (`POST /coordinator-ring/recover`)",
  }),
  nodes: z.array(
    z.object({
      id: z.string(),
      state: z.enum(["alive", "suspect", "down", "joining", "leaving"]),
      detail: z.string().optional().meta({ description: "Why the node is down or suspect" }),
      partitions: z.object({ leader: z.int(), follower: z.int() }),
      lastProbeAt: Timestamp.nullable(),
      probeMs: z.number().nullable(),
    }),
  ),
});

export const RING = {
  operation: "coordinator-ring.ring",
  summary: "Show the state of all nodes",
  scope: "read",
  mutates: false,
  replies: { 200: { description: "The state of the ring", schema: RingReply } },
  problems: OBJECT_PROBLEMS,
} as const satisfies EndpointSpec;

export const LOCATE = {
  operation: "coordinator-ring.locate",
  summary: "Find the nodes that store a key",
  scope: "read",
  mutates: false,
  query: z.strictObject({ key: Key }),
  replies: {
    200: {
      description: "The partition of the key, and its nodes",
      schema: z.object({
        partition: z.int(),
        epoch: Epoch,
        leader: z.string(),
        inSync: z.array(z.string()),
        replicas: z.array(z.string()),
      }),
    },
  },
  problems: OBJECT_PROBLEMS,
} as const satisfies EndpointSpec;

export const PARTITION_LEADERS = {
  operation: "coordinator-ring.partitions",
  summary: "Show the leader of each partition",
  scope: "read",
  mutates: false,
  replies: {
    200: {
      description:
        "All partitions, sorted by number. The nodes are not probed: a failure appears as soon as a read or write has run into it",
      schema: z.object({
        epoch: Epoch,
        partitions: z.array(
          z.object({
            leader: z.string().nullable().meta({ description: "`null` while there is no leader" }),
            state: z.enum(["ok", "degraded", "no_leader", "too_few_replicas", "lost"]).meta({
              description:
                "`degraded`: available, but a node is down or still catching up. `no_leader`: requests wait for a leader to be elected. `too_few_replicas`: fewer than two nodes are healthy. `lost`: see `POST /coordinator-ring/recover`",
            }),
          }),
        ),
      }),
    },
  },
  problems: OBJECT_PROBLEMS,
} as const satisfies EndpointSpec;

export const EVENTS = {
  operation: "coordinator-ring.events",
  summary: "List past elections, failures and operations, oldest first",
  scope: "read",
  mutates: false,
  query: LogPageQuery,
  replies: {
    200: {
      description: "A page of events. Send `next` as `after` to get the following page",
      schema: z.object({
        events: z.array(
          z.object({
            seq: z.int(),
            at: Timestamp,
            kind: z.string(),
            node: z.string().optional(),
            partition: z.int().optional(),
            epoch: Epoch,
            detail: z.string(),
          }),
        ),
        next: z.int(),
      }),
    },
  },
  problems: OBJECT_PROBLEMS,
} as const satisfies EndpointSpec;

const OPERATION_SPECS = operationSpecs({
  pattern: "coordinator-ring",
  counted: "`moved` is the number of finished partitions, `total` the number being reassigned",
  problems: OBJECT_PROBLEMS,
});

export const BOOTSTRAP = {
  ...OPERATION_SPECS.bootstrap,
  problems: { 409: ["operation_running"], ...OPERATION_SPECS.bootstrap.problems },
} as const satisfies EndpointSpec;
export const OPERATION = OPERATION_SPECS.operation;

export const RECOVER = {
  operation: "coordinator-ring.recover",
  summary:
    "Recover the partitions that have lost their data on two nodes, from the data that remains",
  scope: "operator",
  mutates: true,
  body: z.strictObject({
    acceptLoss: z
      .literal(true)
      .meta({ description: "Confirms that data which is no longer on any node is lost" }),
  }),
  example: { acceptLoss: false },
  replies: {
    200: {
      description: "Repeat the call while `lost` is above 0",
      schema: z.object({
        recovered: z.int().meta({ description: "Partitions that are available again" }),
        lost: z.int().meta({
          description:
            "Partitions that are still unavailable: no node has their data, or a node has failed",
        }),
      }),
    },
  },
  problems: { 422: ["would_lose_quorum"], ...OBJECT_PROBLEMS },
} as const satisfies EndpointSpec;

const ADMIN_SPEC_BASE = {
  ...OPERATION_SPECS.begin,
  problems: {
    409: ["operation_running", "already_member"],
    422: ["unknown_node", "would_lose_quorum"],
    ...OBJECT_PROBLEMS,
  },
} as const;

export const JOIN = {
  ...ADMIN_SPEC_BASE,
  operation: "coordinator-ring.join",
  summary: "Add a node from REDIS_NODES to the ring",
  body: z.strictObject({ id: Name }),
  example: { id: "docs-example" },
} as const satisfies EndpointSpec;

export const LEAVE = {
  ...ADMIN_SPEC_BASE,
  operation: "coordinator-ring.leave",
  summary: "Move all data off a node and remove it from the ring, or cancel adding it",
  params: z.strictObject({ id: Name }),
} as const satisfies EndpointSpec;
