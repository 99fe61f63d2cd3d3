/**
 * @module
 * The endpoint declarations for operators. Those for producers and consumers are in `endpoints.ts`.
 */
import type { EndpointSpec } from "../../http/endpoint.ts";
import { STORE_PROBLEMS } from "./endpoints.ts";
import {
  ConsumerParams,
  DiscardBody,
  DiscardResponse,
  GroupParams,
  LettersQuery,
  LettersResponse,
  PendingQuery,
  PendingResponse,
  ReassignBody,
  ReassignResponse,
  RedriveBody,
  RedriveResponse,
  RemovalQuery,
  RemoveConsumerResponse,
  StatsResponse,
  TopicParams,
  TopicsQuery,
  TopicsResponse,
} from "./schema.ts";

const GROUP_PROBLEMS = { 404: ["no_such_group"], ...STORE_PROBLEMS } as const;
export const PAGE_PROBLEMS = { 400: ["bad_cursor"], ...GROUP_PROBLEMS } as const;

export const LIST_TOPICS = {
  operation: "line-streams.list-topics",
  summary: "List topics in name order",
  scope: "read",
  mutates: false,
  query: TopicsQuery,
  replies: { 200: { description: "One page", schema: TopicsResponse } },
  problems: STORE_PROBLEMS,
} as const satisfies EndpointSpec;

export const DELETE_TOPIC = {
  operation: "line-streams.delete-topic",
  summary: "Delete a topic with its groups and messages; succeeds if it does not exist",
  scope: "admin",
  mutates: true,
  params: TopicParams,
  replies: {
    204: { description: "The topic no longer exists. After a 503, call again to delete the rest" },
  },
  problems: STORE_PROBLEMS,
} as const satisfies EndpointSpec;

export const STATS = {
  operation: "line-streams.stats",
  summary: "Get a topic's length, and each group's lag, pending messages and consumers",
  scope: "read",
  mutates: false,
  params: TopicParams,
  replies: { 200: { description: "A consistent snapshot", schema: StatsResponse } },
  problems: { 404: ["no_such_topic"], ...STORE_PROBLEMS },
} as const satisfies EndpointSpec;

export const DELETE_GROUP = {
  operation: "line-streams.delete-group",
  summary:
    "Delete a consumer group and its dead letters; the topic keeps its messages; succeeds if the group does not exist",
  scope: "admin",
  mutates: true,
  params: GroupParams,
  replies: { 204: { description: "The group no longer exists" } },
  problems: STORE_PROBLEMS,
} as const satisfies EndpointSpec;

export const PENDING = {
  operation: "line-streams.pending",
  summary: "List the messages that were delivered and not yet acknowledged",
  scope: "read",
  mutates: false,
  params: GroupParams,
  query: PendingQuery,
  replies: { 200: { description: "Ordered by partition and id", schema: PendingResponse } },
  problems: PAGE_PROBLEMS,
} as const satisfies EndpointSpec;

export const REASSIGN = {
  operation: "line-streams.reassign",
  summary:
    "Reassign a consumer's unacknowledged messages to another consumer; their receipts become stale",
  scope: "write",
  mutates: true,
  params: GroupParams,
  body: ReassignBody,
  example: { from: "docs-example", to: "docs-example-2" },
  replies: {
    200: {
      description:
        "How many messages were moved. They are due at once, for whoever polls first. This also wakes the group's handler or webhook in this Worker",
      schema: ReassignResponse,
    },
  },
  problems: { ...GROUP_PROBLEMS, 409: ["too_many_consumers"] },
} as const satisfies EndpointSpec;

export const REMOVE_CONSUMER = {
  operation: "line-streams.remove-consumer",
  summary:
    "Remove a consumer; its unacknowledged messages are redelivered immediately, but those that await a retry keep their delay",
  scope: "write",
  mutates: true,
  params: ConsumerParams,
  query: RemovalQuery,
  replies: {
    200: {
      description: "How many unacknowledged messages it had. Its waiting polls end",
      schema: RemoveConsumerResponse,
    },
  },
  problems: GROUP_PROBLEMS,
} as const satisfies EndpointSpec;

export const DEAD_LETTERS = {
  operation: "line-streams.dead-letters",
  summary:
    "List dead letters: messages that used up maxDeliveries or failed permanently, each with its last error",
  scope: "read",
  mutates: false,
  params: GroupParams,
  query: LettersQuery,
  replies: {
    200: { description: "Oldest message first", schema: LettersResponse },
  },
  problems: PAGE_PROBLEMS,
} as const satisfies EndpointSpec;

export const REDRIVE = {
  operation: "line-streams.redrive",
  summary: "Redrive dead letters: send them to this group again, with the same ids",
  scope: "write",
  mutates: true,
  params: GroupParams,
  body: RedriveBody,
  example: {},
  replies: {
    200: {
      description: "How many were redriven. After a 503, call again to redrive the rest",
      schema: RedriveResponse,
    },
  },
  problems: {
    ...GROUP_PROBLEMS,
    503: ["redis_unavailable", "durable_object_unavailable"],
    409: ["partition_full"],
  },
} as const satisfies EndpointSpec;

export const DISCARD = {
  operation: "line-streams.discard",
  summary: "Permanently delete some or all of this group's dead letters",
  scope: "write",
  mutates: true,
  params: GroupParams,
  body: DiscardBody,
  example: { ids: ["1766188800000-0-0"] },
  replies: {
    200: {
      description: "How many were deleted. Unknown ids are ignored",
      schema: DiscardResponse,
    },
  },
  problems: GROUP_PROBLEMS,
} as const satisfies EndpointSpec;
