/**
 * @module
 * The line-streams routes for producers and consumers. Each parses the request, calls one operation and chooses a
 * status.
 */
import { assert } from "../../../shared/kernel/assert.ts";
import { attemptRead } from "../../../shared/kernel/attempts.ts";
import { readConfig } from "../../../shared/redis/cached-config.ts";
import { mayHaveGone, outliving } from "../../http/client-disconnect.ts";
import { type Call, endpoint } from "../../http/endpoint.ts";
import { badHeader, idempotencyMismatch, invalid } from "../../http/problems/common-problems.ts";
import { eventStream, json, jsonText, unlessGone } from "../../http/reply.ts";
import { IDEMPOTENCY_KEY, LAST_EVENT_ID } from "../../http/request/headers.ts";
import { type Settlement, settle } from "../acknowledge.ts";
import { consume, giveBack } from "../consume.ts";
import { type GroupName, groupConfig } from "../context.ts";
import type { StoredGroup } from "../group-config.ts";
import { putGroup, readGroup } from "../groups.ts";
import { decodeReceipt, type Receipt } from "../identifiers/receipt.ts";
import { isTicketFor } from "../identifiers/ticket.ts";
import { messageId } from "../message-id.ts";
import { cancel, produce } from "../produce.ts";
import type { StoredTopic } from "../topic-config.ts";
import { putTopic, readTopic } from "../topics.ts";
import { manageRoutes } from "./admin-routes.ts";
import {
  ACK,
  CANCEL,
  CREATE_TICKET,
  EXTEND,
  GET_GROUP,
  GET_TOPIC,
  NACK,
  POLL,
  PRODUCE,
  PUT_GROUP,
  PUT_TOPIC,
  SUBSCRIBE,
} from "./endpoints.ts";
import { messagesText } from "./message-json.ts";
import {
  differing,
  LARGE_BATCH,
  largePayload,
  otherGroup,
  otherTopic,
  refuse,
} from "./problems.ts";
import { delayedReply, newMessages, sentReply } from "./produce-body.ts";
import { accessFor, accessOf } from "./request-context.ts";
import { decodeEventId } from "./sse-resume-id.ts";
import { eventsOf, resume } from "./subscribe.ts";
import { issueTicket, ticketOf } from "./tickets.ts";

export const lineStreamsRoutes = [
  endpoint("PUT /topics/{topic}", PUT_TOPIC, async (call) => {
    const { topic } = call.params;
    const { partitions, maxLength = null, retentionMs = null } = call.body;
    const wanted = { partitions, maxLength, retentionMs };
    const put = await putTopic(accessOf(call), topic, wanted, call.query.revision);
    switch (put.kind) {
      case "created":
        return json(topicReply(topic, put.topic), 201);
      case "changed":
      case "unchanged":
        return json(topicReply(topic, put.topic), 200);
      case "differs":
        return refuse("topic_differs", {
          errors: [{ at: "body.partitions", message: `is ${put.topic.partitions} on the topic` }],
        });
      case "same_revision":
        return refuse(put.kind, otherTopic(topic, put.topic, wanted));
      case "too_many_topics":
        return refuse(put.kind);
    }
  }),
  endpoint("GET /topics/{topic}", GET_TOPIC, async (call) => {
    const { topic } = call.params;
    const found = await readTopic(accessOf(call), topic);
    if (found === null) return refuse("no_such_topic");
    return json({ ...topicReply(topic, found.topic), delayed: found.delayed }, 200);
  }),
  endpoint("POST /topics/{topic}/messages", PRODUCE, async (call) => {
    const { topic } = call.params;
    const { body } = call;
    if (body.messages?.length === 0) return json({ results: [] }, 201);
    const read = newMessages(body, call.bodyText, call.deps.clock());
    if (read.kind !== "messages") {
      if (read.kind === "too_large") return refuse("too_large", largePayload(read.at));
      return invalid("bad_body", [{ at: read.at, message: "must be at most 7 days ahead" }]);
    }
    const idempotencyKey = call.header(IDEMPOTENCY_KEY.name) ?? null;
    const produced = await produce(accessOf(call), topic, read.messages, idempotencyKey);
    switch (produced.kind) {
      case "appended":
      case "delayed": {
        if (produced.isReplay) call.setHeader("Idempotency-Replayed", "true");
        const results = produced.places.map(produced.kind === "delayed" ? delayedReply : sentReply);
        if (body.messages !== undefined) return json({ results }, 201);
        const [result] = results;
        assert(result !== undefined, "each message has a place");
        return json(result, 201);
      }
      case "beyond_length":
        return refuse("too_large", LARGE_BATCH);
      case "idempotency_mismatch":
        return idempotencyMismatch();
      case "already_cancelled":
      case "backlog_full":
      case "delayed_full":
      case "no_such_topic":
      case "partition_full":
      case "too_many_topics":
        return refuse(produced.kind);
    }
  }),
  endpoint("POST /topics/{topic}/cancel", CANCEL, async (call) => {
    const done = await cancel(accessOf(call), call.params.topic, call.body.idempotencyKey);
    if (done.kind !== "cancelled") return refuse(done.kind);
    return json({ cancelled: done.cancelled, tooLate: done.tooLate }, 200);
  }),
  endpoint("PUT /topics/{topic}/groups/{group}", PUT_GROUP, async (call) => {
    const { topic, group } = call.params;
    const wanted = call.body;
    const { revision, createdAt, ifAbsent } = call.query;
    const put = await putGroup(accessOf(call), topic, group, wanted, revision, {
      createdAtMs: createdAt && Math.min(createdAt, call.deps.clock()),
      ifAbsent: ifAbsent !== undefined,
    });
    switch (put.kind) {
      case "created":
        return json(groupReply(topic, group, put.group), 201);
      case "changed":
      case "unchanged":
        return json(groupReply(topic, group, put.group), 200);
      case "differs":
        return refuse("group_differs", { errors: differing(put.group, wanted) });
      case "same_revision":
        return refuse(put.kind, otherGroup({ topic, group }, put.group, wanted));
      case "no_such_topic":
      case "too_many_groups":
      case "too_many_topics":
        return refuse(put.kind);
    }
  }),
  endpoint("GET /topics/{topic}/groups/{group}", GET_GROUP, async (call) => {
    const { topic, group } = call.params;
    const found = await readGroup(accessOf(call), topic, group);
    return found === null ? refuse("no_such_group") : json(groupReply(topic, group, found), 200);
  }),
  endpoint("POST /topics/{topic}/groups/{group}/poll", POLL, async (call) => {
    const { topic, group } = call.params;
    const { consumer, max, waitMs } = call.body;
    const { deps } = call;
    const startedAtMs = deps.clock();
    deps.extendDeadline(waitMs);
    const access = accessOf(call);
    const look = { topic, group, consumer, max, waitMs };
    const polled = await outliving(call.deps, consume(access, look, call.signal()));
    if (polled.kind !== "messages") return refuse(polled.kind);
    const { messages, hasWaited = false } = polled;
    const text = `{"messages":${messagesText(messages)}}`;
    const tookMs = deps.clock() - startedAtMs;
    return messages.length > 0 && waitMs > 0 && mayHaveGone({ hasWaited, tookMs })
      ? unlessGone({ json: () => text, giveBack: () => giveBack(access, look, messages) })
      : jsonText(text);
  }),
  endpoint("POST /topics/{topic}/groups/{group}/ack", ACK, (call) =>
    settled(call, call.params, call.body.receipts, { kind: "ack" }),
  ),
  endpoint("POST /topics/{topic}/groups/{group}/nack", NACK, (call) => {
    const { receipts, delayMs, error, permanent } = call.body;
    const failure = error === undefined && !permanent ? undefined : { error, permanent };
    return settled(call, call.params, receipts, { kind: "nack", delayMs, failure });
  }),
  endpoint("POST /topics/{topic}/groups/{group}/extend", EXTEND, (call) => {
    const { receipts, visibilityMs } = call.body;
    return settled(call, call.params, receipts, { kind: "extend", visibilityMs });
  }),
  endpoint("POST /topics/{topic}/groups/{group}/tickets", CREATE_TICKET, async (call) =>
    json(await issueTicket(call, call.params, call.body), 200),
  ),
  endpoint("GET /topics/{topic}/groups/{group}/subscribe", SUBSCRIBE, async (call) => {
    const { topic, group } = call.params;
    const ticket = ticketOf(call);
    const consumer = ticket?.consumer ?? call.query.consumer ?? "";
    const subscriber = { topic, group, consumer };
    const access = accessOf(call);
    const known = await attemptRead(access.attempts, (timeoutMs) =>
      readConfig(access, groupConfig(access, topic, group), { timeoutMs }),
    );
    if (known === null) return refuse("no_such_group");
    if (ticket !== null && !isTicketFor(known, ticket)) return refuse("bad_ticket");
    const last = call.header(LAST_EVENT_ID.name);
    const heard = last === undefined ? null : decodeEventId(last);
    if (last !== undefined && heard === null) {
      return badHeader({ at: `header.${LAST_EVENT_ID.name}`, message: LAST_EVENT_ID.rule });
    }
    if (heard !== null) await resume(access, subscriber, heard);
    const endsAtMs = ticket?.expiresAtMs ?? Number.POSITIVE_INFINITY;
    const subscription = { ...subscriber, revision: known.revision, endsAtMs };
    return eventStream((signal) =>
      eventsOf(subscription, (deadlineMs) => accessFor(call, deadlineMs), signal),
    );
  }),
  ...manageRoutes,
];

async function settled(
  call: Call,
  of: GroupName,
  given: readonly string[],
  settlement: Settlement,
) {
  if (given.length === 0) return json({ results: [] }, 200);
  const receipts: Receipt[] = [];
  for (const [which, text] of given.entries()) {
    const receipt = decodeReceipt(text);
    if (receipt === null) {
      const error = {
        at: `body.receipts.${which}`,
        message: "must be a receipt, exactly as you received it",
      };
      return invalid("bad_receipt", [error]);
    }
    receipts.push(receipt);
  }
  const reply = await settle(accessOf(call), of, receipts, settlement);
  if (reply.kind === "no_such_group") return refuse("no_such_group");
  const { statuses, deadLetters } = reply;
  if (!statuses.includes("ok")) {
    const errors = statuses.map((status, which) => ({
      at: `body.receipts.${which}`,
      message: status,
    }));
    return refuse("stale_receipt", { errors });
  }
  const results = statuses.map((status, which) => {
    const receipt = receipts[which];
    const isDead = status === "ok" && receipt && deadLetters.includes(messageId(receipt));
    return { receipt: given[which] ?? "", status, ...(isDead && { dead: true as const }) };
  });
  return json({ results }, 200);
}

function topicReply(topic: string, stored: StoredTopic) {
  const { partitions, maxLength, retentionMs, createdAtMs, definitionRevision } = stored;
  return { topic, partitions, maxLength, retentionMs, createdAt: createdAtMs, definitionRevision };
}

function groupReply(topic: string, group: string, stored: StoredGroup) {
  const { from, visibilityMs, maxDeliveries, ordered, createdAtMs, definitionRevision } = stored;
  const settings = { from, visibilityMs, maxDeliveries, ordered };
  return { topic, group, ...settings, createdAt: createdAtMs, definitionRevision };
}
