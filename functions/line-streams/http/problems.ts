import {
  CONSUMERS_MAX,
  PARTITION_PENDING_MAX,
  PENDING_MAX,
} from "../../../shared/protocols/line-streams/limits.ts";
import { WAITERS_MAX } from "../../../shared/protocols/waiting/monitor.ts";
import { SAME_REVISION, sameRevision } from "../../http/definition-revision.ts";
import { type ProblemDetails, problemsOf } from "../../http/problems/problem.ts";
import type { FieldError } from "../../http/problems/problem-reply.ts";
import type { GroupName } from "../context.ts";
import { differences, GROUPS_MAX, type Group, type GroupDefinition } from "../group-config.ts";
import { BACKLOG_RETRY_MS, DELAYED_MAX } from "../produce.ts";
import { TOPICS_MAX } from "../topic-config.ts";
import { PAYLOAD_BYTES_MAX } from "./message-schema.ts";

/** The problems that only line-streams answers. */
export const refuse = problemsOf({
  no_such_topic: {
    status: 404,
    title: "No such topic",
    detail:
      "Create the topic first: PUT /line-streams/topics/{topic}. Sending a message to it also creates it.",
    outcome: "not_applied",
  },
  no_such_group: {
    status: 404,
    title: "No such group",
    detail:
      "Create the group first: PUT /line-streams/topics/{topic}/groups/{group}, or give topic.group its definition.",
    outcome: "not_applied",
  },
  no_such_message: {
    status: 404,
    title: "No such message",
    detail:
      "No delayed message is known by this idempotency key. A key is forgotten a day after its last message was due.",
    outcome: "not_applied",
  },
  already_cancelled: {
    status: 409,
    title: "Already cancelled",
    detail:
      "The send with this idempotency key was cancelled, so nothing was sent. Use a new idempotency key to send the message again.",
    outcome: "not_applied",
  },
  topic_differs: {
    status: 409,
    title: "Topic differs",
    detail:
      "The topic exists with another number of partitions. This number cannot change, because it decides which partition a key belongs to. Send the existing number, or use another name.",
  },
  group_differs: {
    status: 409,
    title: "Group differs",
    detail:
      "The group exists and starts elsewhere, and where a group starts cannot change. Nothing was changed. Send `from` as it is on the group, or use another name.",
  },
  same_revision: SAME_REVISION,
  too_many_topics: {
    status: 409,
    title: "Too many topics",
    detail: `A tenant can have at most ${TOPICS_MAX} topics. Delete one first.`,
  },
  too_many_groups: {
    status: 409,
    title: "Too many groups",
    detail: `A topic can have at most ${GROUPS_MAX} groups. Delete one first.`,
  },
  too_many_consumers: {
    status: 409,
    title: "Too many consumers",
    detail: `${CONSUMERS_MAX} consumers of the group hold messages. Wait until one has acknowledged its messages, or use the name of an existing consumer.`,
  },
  too_many_pending: {
    status: 429,
    title: "Too many unacknowledged messages",
    detail: `A consumer can hold at most ${PENDING_MAX} unacknowledged messages, and ${PARTITION_PENDING_MAX} of one partition. Acknowledge some of them first.`,
    outcome: "not_applied",
  },
  too_many_waiters: {
    status: 429,
    title: "Too many waiting polls",
    detail: `At most ${WAITERS_MAX} polls can wait on a topic at the same time. Poll with waitMs 0, or try again later.`,
    outcome: "not_applied",
  },
  backlog_full: {
    status: 429,
    title: "Backlog full",
    detail:
      "A partition has reached the topic's maxLength, and a group has not yet acknowledged the oldest messages. Nothing was appended. Try again when consumers have acknowledged more messages, or raise maxLength.",
    retryAfterMs: BACKLOG_RETRY_MS,
    outcome: "not_applied",
  },
  delayed_full: {
    status: 429,
    title: "Too many delayed messages",
    detail: `At most ${DELAYED_MAX} messages of a topic can be delayed at the same time. Nothing was stored. Try again when some of them are due.`,
    outcome: "not_applied",
  },
  partition_full: {
    status: 409,
    title: "Partition full",
    detail:
      "A partition holds as many bytes as its database allows in one key: 100 MB on Upstash, more on its larger plans. Nothing was appended. Set maxLength or retentionMs, or a smaller one, so that old messages are deleted, or use a topic with more partitions.",
  },
  too_large: {
    status: 413,
    title: "Too large",
    detail: `A payload must have at most ${PAYLOAD_BYTES_MAX} bytes as JSON.`,
    outcome: "not_applied",
  },
  stale_receipt: {
    status: 409,
    title: "Stale receipt",
    detail:
      "None of these receipts is valid any more. `stale`: the message was delivered again or moved to another consumer. `gone`: the message was acknowledged or is a dead letter.",
  },
  bad_ticket: {
    status: 403,
    title: "Bad ticket",
    detail:
      "The ticket is not for this topic and group, the group was deleted and created again, or this deployment did not sign the ticket. Send it exactly as you received it, or ask for another: POST /line-streams/topics/{topic}/groups/{group}/tickets.",
  },
  ticket_expired: {
    status: 403,
    title: "Ticket expired",
    detail:
      "The ticket has ended. Ask for another one with an API key, and open a new EventSource: POST /line-streams/topics/{topic}/groups/{group}/tickets.",
  },
  bad_cursor: {
    status: 400,
    title: "Bad cursor",
    detail:
      "Send the cursor exactly as you received it, or leave it out to start at the first page. A cursor ends with its group, also if a group with the same name is created later.",
    errors: [{ at: "query.cursor", message: "is not a cursor of this group" }],
  },
});

/** Of `too_large`: the payload that stands `at` this place of the request. */
export function largePayload(at: string): ProblemDetails {
  return { errors: [{ at, message: `must have at most ${PAYLOAD_BYTES_MAX} bytes as JSON` }] };
}

/** Of `too_large`: a batch that no partition of the topic could ever hold. */
export const LARGE_BATCH: ProblemDetails = {
  detail:
    "The request has more messages for one partition than the topic's maxLength. Send fewer messages, or raise maxLength.",
  errors: [
    { at: "body.messages", message: "must have at most maxLength messages for each partition" },
  ],
};

/** Of `same_revision`. */
export function otherGroup(of: GroupName, present: Group, wanted: GroupDefinition): ProblemDetails {
  return sameRevision(`group "${of.group}" of the topic "${of.topic}"`, differing(present, wanted));
}

/** Each field in which the group differs from the wanted one. */
export function differing(present: Group, wanted: GroupDefinition): FieldError[] {
  return differences(present, wanted).map(({ field, present }) => ({
    at: `body.${field}`,
    message: `is ${present} on the group`,
  }));
}
