import {
  CONSUMERS_MAX,
  PARTITION_PENDING_MAX,
  PENDING_MAX,
} from "../../../shared/protocols/line-streams/limits.ts";
import { WAITERS_MAX } from "../../../shared/protocols/waiting/monitor.ts";
import { SAME_REVISION, sameRevision } from "../../http/definition-revision.ts";
import { defineProblems, type ProblemDetails } from "../../http/problems/problem.ts";
import type { FieldError } from "../../http/problems/problem-reply.ts";
import type { GroupName } from "../context.ts";
import { findDifferences, GROUPS_MAX, type Group, type GroupDefinition } from "../group-config.ts";
import { BACKLOG_RETRY_MS, DELAYED_MESSAGES_MAX } from "../produce.ts";
import { limitDifferences, TOPICS_MAX, type Topic, type TopicLimits } from "../topic-config.ts";
import { PAYLOAD_BYTES_MAX } from "./message-schema.ts";

/** The problems specific to line-streams. */
export const reject = defineProblems({
  no_such_topic: {
    status: 404,
    title: "No such topic",
    detail:
      "The topic does not exist. Send a message to it, or create it with PUT /line-streams/topics/{topic}.",
    outcome: "not_applied",
  },
  no_such_group: {
    status: 404,
    title: "No such group",
    detail:
      "The consumer group does not exist. A group of consumers() is created by the topic's first message. For any other, pass a definition to topic.group(), such as {} for the defaults, or create it with PUT /line-streams/topics/{topic}/groups/{group}.",
    outcome: "not_applied",
  },
  no_such_message: {
    status: 404,
    title: "No such message",
    detail:
      "No message was sent with this idempotency key. A key expires a day after its last message was due.",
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
      "The topic already exists with a different number of partitions. That number cannot change, because it determines the partition of each key. Use the existing number, or a new topic name.",
  },
  group_differs: {
    status: 409,
    title: "Group differs",
    detail:
      "The group already exists with a different start position, which cannot change. Nothing was changed. Use the group's current `from`, or a new group name.",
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
    detail: `All ${CONSUMERS_MAX} consumers of the group have unacknowledged messages. Wait until one has finished, or reuse the name of an existing consumer.`,
  },
  too_many_pending: {
    status: 429,
    title: "Too many unacknowledged messages",
    detail: `A consumer can have at most ${PENDING_MAX} unacknowledged messages, and at most ${PARTITION_PENDING_MAX} in one partition. Acknowledge some of them first.`,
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
    detail: `At most ${DELAYED_MESSAGES_MAX} messages of a topic can be delayed at the same time. Nothing was stored. Try again when some of them are due.`,
    outcome: "not_applied",
  },
  partition_full: {
    status: 409,
    title: "Partition full",
    detail:
      "A partition has reached the database's size limit for one key (100 MB on Upstash, more on its larger plans). Nothing was appended. Set or lower maxLength or retentionMs so that old messages are deleted, or use a topic with more partitions.",
  },
  too_large: {
    status: 413,
    title: "Too large",
    detail: `A payload must be at most ${PAYLOAD_BYTES_MAX} bytes as JSON. Store larger data elsewhere, such as in R2, and send its key.`,
    outcome: "not_applied",
  },
  stale_receipt: {
    status: 409,
    title: "Stale receipt",
    detail:
      "None of these receipts is still valid. `stale`: the message was redelivered or reassigned to another consumer. `gone`: it was acknowledged or became a dead letter. Settle messages within visibilityMs, or extend them.",
  },
  bad_ticket: {
    status: 403,
    title: "Bad ticket",
    detail:
      "The ticket is for another topic or group, the group was deleted and recreated, or another deployment signed it. Send it exactly as you received it, or request a new one with POST /line-streams/topics/{topic}/groups/{group}/tickets.",
  },
  ticket_expired: {
    status: 403,
    title: "Ticket expired",
    detail:
      "The ticket has expired. Request a new one with an API key (POST /line-streams/topics/{topic}/groups/{group}/tickets), and open a new EventSource.",
  },
  bad_cursor: {
    status: 400,
    title: "Bad cursor",
    detail:
      "Send the cursor exactly as you received it, or omit it to start at the first page. A cursor becomes invalid when its group is deleted, even if the group is recreated.",
    errors: [{ at: "query.cursor", message: "is not a cursor of this group" }],
  },
});

/** Details of `too_large` for the payload at the request path `at`. */
export function largePayload(at: string): ProblemDetails {
  return { errors: [{ at, message: `must have at most ${PAYLOAD_BYTES_MAX} bytes as JSON` }] };
}

/** Details of `too_large` for a batch that no partition of the topic could ever hold. */
export const LARGE_BATCH: ProblemDetails = {
  detail:
    "The request has more messages for one partition than the topic's maxLength. Send fewer messages, or raise maxLength.",
  errors: [
    { at: "body.messages", message: "must have at most maxLength messages for each partition" },
  ],
};

/** Details of `same_revision` for a group. */
export function groupRevisionConflict(
  name: GroupName,
  present: Group,
  requested: GroupDefinition,
): ProblemDetails {
  return sameRevision(
    `group "${name.group}" of the topic "${name.topic}"`,
    describeDifferences(present, requested),
  );
}

/** Details of `same_revision` for a topic. */
export function topicRevisionConflict(
  topic: string,
  present: Topic,
  requested: TopicLimits,
): ProblemDetails {
  const errors = limitDifferences(present, requested).map((field) => ({
    at: `body.${field}`,
    message: `is ${present[field]} on the topic`,
  }));
  return sameRevision(`topic "${topic}"`, errors);
}

/** Returns an error for each field in which the group differs from the requested definition. */
export function describeDifferences(present: Group, requested: GroupDefinition): FieldError[] {
  return findDifferences(present, requested).map(({ field, present }) => ({
    at: `body.${field}`,
    message: `is ${present} on the group`,
  }));
}
