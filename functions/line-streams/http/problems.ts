import {
  findDifferences,
  GROUPS_MAX,
  type Group,
  type GroupDefinition,
} from "../../../shared/protocols/line-streams/group-config.ts";
import {
  CONSUMERS_MAX,
  PARTITION_PENDING_MAX,
  PENDING_MAX,
} from "../../../shared/protocols/line-streams/limits.ts";
import { TOPICS_MAX } from "../../../shared/protocols/line-streams/topic-config.ts";
import { WAITERS_MAX } from "../../../shared/protocols/waiting/monitor.ts";
import { defineProblems, type ProblemDetails } from "../../http/problems/problem.ts";
import { PAYLOAD_BYTES_MAX } from "../../http/request/message.ts";
import type { FieldError } from "../../runtime/problem-reply.ts";
import { BACKLOG_RETRY_MS, DELAYED_MESSAGES_MAX } from "../produce.ts";

/** The problems specific to line-streams. */
export const reject = defineProblems({
  // @error no_such_topic: The topic does not exist in this tenant. Check the name, or send a message, which creates it.
  no_such_topic: {
    status: 404,
    title: "No such topic",
    detail:
      "The topic does not exist. Send a message to it, or create it with PUT /line-streams/topics/{topic}.",
    outcome: "not_applied",
  },
  // @error no_such_group: The consumer group does not exist in this tenant. Pass its
  //   [definition](docs/concepts.md#definitions) to `topic.group`, or, if `consumers()` defines it, send the topic's
  //   first message.
  no_such_group: {
    status: 404,
    title: "No such group",
    detail:
      "The consumer group does not exist. A group of consumers() is created by the topic's first message. For any other, pass a definition to topic.group(), such as {} for the defaults, or create it with PUT /line-streams/topics/{topic}/groups/{group}.",
    outcome: "not_applied",
  },
  // @error no_such_message: No message to cancel was sent with this idempotency key, or the key has expired. Use the
  //   key of the original send, which expires a day after its last message was due, or within two days of a
  //   cancellation.
  no_such_message: {
    status: 404,
    title: "No such message",
    detail:
      "No message was sent with this idempotency key. A key expires a day after its last message was due, or within two days of a cancellation.",
    outcome: "not_applied",
  },
  // @error already_cancelled: An earlier send with this idempotency key was canceled, so nothing was sent. Use a new
  //   key to send the message again.
  already_cancelled: {
    status: 409,
    title: "Already cancelled",
    detail:
      "The send with this idempotency key was cancelled, so nothing was sent. Use a new idempotency key to send the message again.",
    outcome: "not_applied",
  },
  // @error topic_differs: The topic already exists with a different number of partitions, which cannot change. Use the
  //   existing number, or a new name.
  topic_differs: {
    status: 409,
    title: "Topic differs",
    detail:
      "The topic already exists with a different number of partitions. That number cannot change, because it determines the partition of each key. Use the existing number, or a new topic name.",
  },
  // @error group_differs: The group already exists with a different start position, which cannot change. Use the
  //   existing `from`, or a new name.
  group_differs: {
    status: 409,
    title: "Group differs",
    detail:
      "The group already exists with a different start position, which cannot change. Nothing was changed. Use the group's current `from`, or a new group name.",
  },
  // @error too_many_topics: The tenant has reached its limit of topics. Delete one first.
  too_many_topics: {
    status: 409,
    title: "Too many topics",
    detail: `A tenant can have at most ${TOPICS_MAX} topics. Delete one first.`,
  },
  // @error too_many_groups: The topic has reached its limit of consumer groups. Delete one first.
  too_many_groups: {
    status: 409,
    title: "Too many groups",
    detail: `A topic can have at most ${GROUPS_MAX} groups. Delete one first.`,
  },
  // @error too_many_consumers: The group has reached its limit of consumers, and each has unacknowledged messages. Wait
  //   until one finishes, or reuse an existing consumer's name.
  too_many_consumers: {
    status: 409,
    title: "Too many consumers",
    detail: `All ${CONSUMERS_MAX} consumers of the group have unacknowledged messages. Wait until one has finished, or reuse the name of an existing consumer.`,
  },
  // @error too_many_pending: The consumer has too many unacknowledged messages. Acknowledge some before you poll again.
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
  // @error backlog_full: A partition has reached `maxLength`, and a group has not acknowledged its oldest messages.
  //   Resume it if it is paused, retry when it has caught up, raise `maxLength`, or delete it if it is gone for good.
  backlog_full: {
    status: 429,
    title: "Backlog full",
    detail:
      "A partition has reached the topic's maxLength, and a group has not yet acknowledged the oldest messages. Nothing was appended. Try again when consumers have acknowledged more messages, or raise maxLength. The topic's stats show which group is behind.",
    retryAfterMs: BACKLOG_RETRY_MS,
    outcome: "not_applied",
  },
  // @error delayed_full: The topic has reached its limit of delayed messages. Retry when some are due, or cancel some.
  delayed_full: {
    status: 429,
    title: "Too many delayed messages",
    detail: `At most ${DELAYED_MESSAGES_MAX} messages of a topic can be delayed at the same time. Nothing was stored. Try again when some of them are due.`,
    outcome: "not_applied",
  },
  // @error partition_full: A partition, or the topic's delayed messages, reached the database's size limit for one key.
  //   [Set or lower the retention](docs/guides/queues.md#set-a-retention), use a topic with more partitions, or delay fewer
  //   messages.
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
  // @error stale_receipt: The message was redelivered, already acknowledged or dead-lettered, so its receipt is no
  //   longer valid. Acknowledge messages within `visibilityMs`, or extend that time.
  stale_receipt: {
    status: 409,
    title: "Stale receipt",
    detail:
      "None of these receipts is still valid. `stale`: the message was redelivered or reassigned to another consumer. `gone`: it was acknowledged or became a dead letter. Settle messages within visibilityMs, or extend them.",
  },
  // @error bad_ticket: The subscription ticket is malformed, or was issued for another group or deployment. Request a
  //   new one, and send it unchanged.
  bad_ticket: {
    status: 403,
    title: "Bad ticket",
    detail:
      "The ticket is for another topic or group, the group was deleted and recreated, or another deployment signed it. Send it exactly as you received it, or request a new one with POST /line-streams/topics/{topic}/groups/{group}/tickets.",
  },
  // @error ticket_expired: The subscription ticket has expired. Request a new one, and open a new `EventSource`.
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
      "Send the cursor exactly as you received it, to the same list and with the same key, or omit it to start at the first page. A cursor becomes invalid when its group or topic is deleted, even if that is recreated.",
    errors: [{ at: "query.cursor", message: "is not a cursor of this group" }],
  },
});

/** Details of `too_large` for the payload at the request path `at`. */
export function largePayload(at: string): ProblemDetails {
  return { errors: [{ at, message: `must have at most ${PAYLOAD_BYTES_MAX} bytes as JSON` }] };
}

/** Details of `backlog_full` that name the groups which cause it, if they are known. */
export function fullBacklog(topic: string, groups: readonly string[]): ProblemDetails {
  if (groups.length === 0) return {};
  const names = groups.map((group) => `the group "${group}"`).join(" and ");
  return {
    detail: `A partition has reached the topic's maxLength, and its oldest message has yet to be acknowledged by ${names}. Nothing was appended. If a group is paused, resume it. Try again when the consumers have caught up, or raise maxLength. If a group is gone for good, delete it, which loses its messages: DELETE /line-streams/topics/${topic}/groups/{group}.`,
  };
}

/** Details of `too_large` for a batch that no partition of the topic could ever hold. */
export const LARGE_BATCH: ProblemDetails = {
  detail:
    "The request has more messages for one partition than the topic's maxLength. Send fewer messages, or raise maxLength.",
  errors: [
    { at: "body.messages", message: "must have at most maxLength messages for each partition" },
  ],
};

/** Returns an error for each field in which the group differs from the requested definition. */
export function describeDifferences(present: Group, requested: GroupDefinition): FieldError[] {
  return findDifferences(present, requested).map(({ field, present }) => ({
    at: `body.${field}`,
    message: `is ${present} on the group`,
  }));
}
