/**
 * @module
 * The endpoint declarations for producers and consumers, from which the OpenAPI document is generated. Those for operators
 * are in `admin-endpoints.ts`.
 */
import * as z from "zod";
import { revisionQuery } from "../../http/definition-revision.ts";
import type { EndpointSpec } from "../../http/endpoint.ts";
import { IDEMPOTENCY_KEY, LAST_EVENT_ID } from "../../http/request/headers.ts";
import { queryInteger } from "../../http/request/names.ts";
import { GroupBody, GroupResponse } from "./group-schema.ts";
import {
  CancelBody,
  CancelResponse,
  MESSAGES_BYTES_MAX,
  MessagesBody,
  ProduceResponse,
} from "./message-schema.ts";
import { withoutPayloads } from "./raw-payloads.ts";
import {
  AckBody,
  ExtendBody,
  GroupParams,
  NackBody,
  PollBody,
  PollResponse,
  PutTopicQuery,
  SettleResponse,
  StoredTopicResponse,
  SubscribeQuery,
  TicketBody,
  TicketResponse,
  TopicBody,
  TopicParams,
  TopicResponse,
} from "./schema.ts";
import { TICKET_AUTH } from "./tickets.ts";

export const STORE_PROBLEMS = { 503: ["redis_unavailable"], 504: ["deadline"] } as const;

export const PUT_TOPIC = {
  operation: "line-streams.put-topic",
  isMain: true,
  summary: "Create a topic, or change its limits; the number of partitions cannot change",
  scope: "write",
  mutates: true,
  params: TopicParams,
  query: PutTopicQuery,
  body: TopicBody,
  example: { partitions: 4, retentionMs: 604_800_000 },
  replies: {
    200: {
      description:
        "The topic already existed, and now has these limits. Revision 1 without limits keeps the stored ones",
      schema: TopicResponse,
    },
    201: { description: "The topic was created", schema: TopicResponse },
  },
  problems: { 409: ["topic_differs", "too_many_topics"], ...STORE_PROBLEMS },
} as const satisfies EndpointSpec;

export const GET_TOPIC = {
  operation: "line-streams.get-topic",
  summary: "Get a topic's configuration and its number of delayed messages",
  scope: "read",
  mutates: false,
  params: TopicParams,
  replies: { 200: { description: "Its configuration", schema: StoredTopicResponse } },
  problems: { 404: ["no_such_topic"], ...STORE_PROBLEMS },
} as const satisfies EndpointSpec;

export const PRODUCE = {
  operation: "line-streams.produce",
  isMain: true,
  summary:
    "Send up to 100 messages atomically, now or later; creates the topic if it does not exist",
  scope: "write",
  mutates: true,
  params: TopicParams,
  body: MessagesBody,
  bodyBytesMax: MESSAGES_BYTES_MAX,
  envelopeOf: withoutPayloads,
  example: { messages: ["ann", "ben", "cleo"].map((key) => ({ key, payload: { total: 12 } })) },
  headers: [IDEMPOTENCY_KEY],
  replies: {
    201: {
      description: "The id and partition of each message, in the order of the request",
      schema: ProduceResponse,
      headers: {
        "Idempotency-Replayed":
          "`true` if this is the stored response to an earlier request with the same Idempotency-Key",
      },
    },
  },
  problems: {
    409: ["already_cancelled", "partition_full", "too_many_topics"],
    413: ["too_large"],
    422: ["idempotency_mismatch"],
    429: ["backlog_full", "delayed_full"],
    ...STORE_PROBLEMS,
    503: ["redis_unavailable", "durable_object_unavailable"],
  },
} as const satisfies EndpointSpec;

export const CANCEL = {
  operation: "line-streams.cancel",
  summary: "Cancel the delayed messages that were sent with this idempotency key",
  scope: "write",
  mutates: true,
  params: TopicParams,
  body: CancelBody,
  example: { idempotencyKey: "remind-4" },
  replies: { 200: { description: "A retry returns the same counts", schema: CancelResponse } },
  problems: { 404: ["no_such_message"], ...STORE_PROBLEMS },
} as const satisfies EndpointSpec;

export const PUT_GROUP = {
  operation: "line-streams.put-group",
  isMain: true,
  summary:
    "Create a consumer group, or change its settings for future deliveries; its start position cannot change",
  scope: "write",
  mutates: true,
  params: GroupParams,
  query: revisionQuery().extend({
    createdAt: queryInteger({ min: 1, max: Number.MAX_SAFE_INTEGER }).optional().meta({
      description:
        "Restores a group from `latest`: it receives all messages sent since this time, even if it has been recreated since",
    }),
    ifAbsent: z.literal("true").optional().meta({
      description: "Only create the group. An existing one is returned unchanged",
    }),
    restore: z.literal("true").optional().meta({
      description:
        "Marks a lost group as restored from a backup. If its handler has since been renamed, the group is retired, so that it holds no messages back",
    }),
  }),
  body: GroupBody,
  example: { from: "earliest", visibilityMs: 60_000, maxDeliveries: 5 },
  replies: {
    200: {
      description: "The group already existed, and now has these settings",
      schema: GroupResponse,
    },
    201: { description: "The group was created", schema: GroupResponse },
  },
  problems: {
    409: ["group_differs", "too_many_groups", "too_many_topics"],
    ...STORE_PROBLEMS,
  },
} as const satisfies EndpointSpec;

export const GET_GROUP = {
  operation: "line-streams.get-group",
  summary: "Get a consumer group's configuration",
  scope: "read",
  mutates: false,
  params: GroupParams,
  replies: { 200: { description: "Its configuration", schema: GroupResponse } },
  problems: { 404: ["no_such_group"], ...STORE_PROBLEMS },
} as const satisfies EndpointSpec;

export const POLL = {
  operation: "line-streams.poll",
  isMain: true,
  servesLate: true,
  summary: "Receive messages; long-polls with waitMs",
  scope: "write",
  mutates: true,
  params: GroupParams,
  body: PollBody,
  example: { consumer: "docs-example", max: 10, waitMs: 1_000 },
  replies: {
    200: {
      description:
        "Messages. No other consumer receives them during the group's visibilityMs. The list is empty when the wait ends without messages. A response holds at most 4 MiB. If the client disconnects before there are messages, they go to other consumers at once and the delivery does not count. If the response is lost, they are redelivered after visibilityMs and it does count. A waiting poll survives a restart of the Durable Object and the recreation of its group",
      schema: PollResponse,
    },
  },
  problems: {
    404: ["no_such_group"],
    409: ["too_many_consumers"],
    429: ["too_many_pending", "too_many_waiters"],
    503: ["redis_unavailable", "durable_object_unavailable"],
    504: ["deadline"],
  },
} as const satisfies EndpointSpec;

const SETTLE_SPEC_BASE = {
  scope: "write",
  mutates: true,
  params: GroupParams,
  replies: {
    200: {
      description:
        "The status of each receipt: `ok`; `stale` if the message has been redelivered; `gone` if it was acknowledged or became a dead letter. A retried ack or nack returns the same statuses until 30 s after its deadline. In an ordered group, a nack also returns the messages behind it without counting their delivery, so pass only the receipt of the one that failed. A failing message is retried alone before it becomes a dead letter",
      schema: SettleResponse,
    },
  },
  problems: {
    400: ["bad_receipt"],
    404: ["no_such_group"],
    409: ["stale_receipt"],
    ...STORE_PROBLEMS,
  },
} as const satisfies Partial<EndpointSpec>;

export const ACK = {
  ...SETTLE_SPEC_BASE,
  operation: "line-streams.ack",
  isMain: true,
  summary: "Acknowledge messages; responds with 409 if no receipt is valid",
  body: AckBody,
  example: { receipts: ["{last.messages.0.receipt}"] },
} as const satisfies EndpointSpec;

export const NACK = {
  ...SETTLE_SPEC_BASE,
  operation: "line-streams.nack",
  summary:
    "Return messages for redelivery, immediately or after a delay, or report that they failed permanently",
  body: NackBody,
  example: { receipts: ["{last.messages.1.receipt}"] },
} as const satisfies EndpointSpec;

export const EXTEND = {
  ...SETTLE_SPEC_BASE,
  operation: "line-streams.extend",
  summary: "Extend the visibility timeout of messages; their receipts stay valid",
  body: ExtendBody,
  example: { receipts: ["{last.messages.2.receipt}"], visibilityMs: 120_000 },
} as const satisfies EndpointSpec;

export const CREATE_TICKET = {
  operation: "line-streams.create-ticket",
  servesLate: true,
  summary: "Create a ticket that lets a browser subscribe without an API key",
  scope: "write",
  mutates: false,
  params: GroupParams,
  body: TicketBody,
  example: { consumer: "docs-example" },
  replies: {
    200: {
      description:
        "Open `…/subscribe?ticket=…` with it. It is valid for this subscription only, until it expires or the group is deleted. The page passes receipts to your server, which acknowledges them. `EventSource` reconnects by itself until the ticket expires; when its `readyState` is `CLOSED`, request another ticket. Tickets are signed with `SESSION_SECRETS`, and the page's origin must be in `CORS_ORIGINS`",
      schema: TicketResponse,
    },
  },
  problems: STORE_PROBLEMS,
} as const satisfies EndpointSpec;

export const SUBSCRIBE = {
  operation: "line-streams.subscribe",
  summary: "Receive messages as server-sent events, each with its receipt",
  scope: "write",
  guest: TICKET_AUTH,
  mutates: true,
  params: GroupParams,
  query: SubscribeQuery,
  headers: [LAST_EVENT_ID],
  replies: {
    200: {
      description:
        "Each `message` event holds one message, in the form that poll returns. A keep-alive comment is sent at least every 10 s. The stream ends after 5 minutes, before it exceeds the subrequests of the Workers plan, or when the group is recreated. Reconnect with `Last-Event-ID` to receive missed messages at once, without counting that delivery. Give each connection its own `consumer`",
      contentType: "text/event-stream",
      schema: z.string(),
    },
  },
  problems: {
    403: ["bad_ticket", "ticket_expired"],
    404: ["no_such_group"],
    ...STORE_PROBLEMS,
  },
} as const satisfies EndpointSpec;
