/**
 * @module
 * The routes of line-streams for producers and consumers. A route parses, makes one call into the pattern, and chooses
 * a status.
 */
import { type Context, Hono } from "hono";
import { attemptRead } from "../../../shared/kernel/attempts.ts";
import { readConfig } from "../../../shared/redis/cached-config.ts";
import type { AppEnv } from "../../http/app-env.ts";
import { endpoint } from "../../http/endpoint.ts";
import { eventStream } from "../../http/event-stream.ts";
import { badHeader, idempotencyMismatch, invalid } from "../../http/problems/problems.ts";
import { IDEMPOTENCY_KEY, LAST_EVENT_ID } from "../../http/request/headers.ts";
import { mayHaveGone, outliving, sendUnlessGone } from "../../http/waiting-client.ts";
import { type GroupName, groupConfig } from "../access.ts";
import { consume, giveBack } from "../consume.ts";
import type { StoredGroup } from "../group.ts";
import { putGroup, readGroup } from "../groups.ts";
import { decodeReceipt, type Receipt } from "../names/receipt.ts";
import { isTicketFor } from "../names/ticket.ts";
import { produce } from "../produce.ts";
import { type Settlement, settle } from "../settle.ts";
import type { Topic } from "../topic.ts";
import { putTopic, readTopic } from "../topics.ts";
import {
  ACK,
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
import { decodeEventId } from "./event-id.ts";
import { manageRoutes } from "./manage-routes.ts";
import { messagesText } from "./message-text.ts";
import { delayedReply, newMessages, sentReply } from "./new-messages.ts";
import { differing, LARGE_BATCH, largePayload, otherGroup, refuse } from "./problems.ts";
import { accessFor, accessOf } from "./request-access.ts";
import { eventsOf, resume } from "./subscribe.ts";
import { issueTicket, ticketOf } from "./tickets.ts";

type Ctx = Context<AppEnv>;

export const lineStreamsRoutes = new Hono<AppEnv>()
  .put("/topics/:topic", endpoint(PUT_TOPIC), async (c) => {
    const { topic } = c.req.valid("param");
    const { partitions, maxLength = null, retentionMs = null } = c.req.valid("json");
    const put = await putTopic(accessOf(c), topic, { partitions, maxLength, retentionMs });
    switch (put.kind) {
      case "created":
        return c.json(topicReply(topic, put.topic), 201);
      case "changed":
      case "unchanged":
        return c.json(topicReply(topic, put.topic), 200);
      case "differs":
        return refuse(c, "topic_differs", {
          errors: [{ at: "body.partitions", message: `is ${put.topic.partitions} on the topic` }],
        });
      case "too_many_topics":
        return refuse(c, put.kind);
    }
  })
  .get("/topics/:topic", endpoint(GET_TOPIC), async (c) => {
    const { topic } = c.req.valid("param");
    const found = await readTopic(accessOf(c), topic);
    if (found === null) return refuse(c, "no_such_topic");
    return c.json({ ...topicReply(topic, found.topic), delayed: found.delayed }, 200);
  })
  .post("/topics/:topic/messages", endpoint(PRODUCE), async (c) => {
    const { topic } = c.req.valid("param");
    const body = c.req.valid("json");
    const read = newMessages(body, c.get("bodyText"));
    if (read.kind === "too_large") return refuse(c, "too_large", largePayload(read.at));
    const idempotencyKey = c.req.header(IDEMPOTENCY_KEY.name) ?? null;
    const produced = await produce(accessOf(c), topic, read.messages, idempotencyKey);
    switch (produced.kind) {
      case "appended":
      case "delayed": {
        if (produced.isReplay) c.header("Idempotency-Replayed", "true");
        const results = produced.places.map(produced.kind === "delayed" ? delayedReply : sentReply);
        return c.json(body.messages === undefined ? results[0] : { results }, 201);
      }
      case "beyond_length":
        return refuse(c, "too_large", LARGE_BATCH);
      case "idempotency_mismatch":
        return idempotencyMismatch(c);
      case "backlog_full":
      case "delayed_full":
      case "partition_full":
      case "too_many_topics":
        return refuse(c, produced.kind);
    }
  })
  .put("/topics/:topic/groups/:group", endpoint(PUT_GROUP), async (c) => {
    const { topic, group } = c.req.valid("param");
    const wanted = c.req.valid("json");
    const put = await putGroup(accessOf(c), topic, group, wanted, c.req.valid("query").revision);
    switch (put.kind) {
      case "created":
        return c.json(groupReply(topic, group, put.group), 201);
      case "changed":
      case "unchanged":
        return c.json(groupReply(topic, group, put.group), 200);
      case "differs":
        return refuse(c, "group_differs", { errors: differing(put.group, wanted) });
      case "same_revision":
        return refuse(c, put.kind, otherGroup({ topic, group }, put.group, wanted));
      case "too_many_groups":
      case "too_many_topics":
        return refuse(c, put.kind);
    }
  })
  .get("/topics/:topic/groups/:group", endpoint(GET_GROUP), async (c) => {
    const { topic, group } = c.req.valid("param");
    const found = await readGroup(accessOf(c), topic, group);
    return found === null
      ? refuse(c, "no_such_group")
      : c.json(groupReply(topic, group, found), 200);
  })
  .post("/topics/:topic/groups/:group/poll", endpoint(POLL), async (c) => {
    const { topic, group } = c.req.valid("param");
    const { consumer, max, waitMs } = c.req.valid("json");
    const deps = c.get("deps");
    const startedAtMs = deps.clock();
    deps.extendDeadline(waitMs);
    const access = accessOf(c);
    const look = { topic, group, consumer, max, waitMs };
    const polled = await outliving(c, consume(access, look, c.req.raw.signal));
    if (polled.kind !== "messages") return refuse(c, polled.kind);
    const { messages, hasWaited = false } = polled;
    const json = `{"messages":${messagesText(messages)}}`;
    const tookMs = deps.clock() - startedAtMs;
    return messages.length > 0 && waitMs > 0 && mayHaveGone({ hasWaited, tookMs })
      ? sendUnlessGone(c, { json: () => json, giveBack: () => giveBack(access, look, messages) })
      : c.body(json, 200, { "Content-Type": "application/json" });
  })
  .post("/topics/:topic/groups/:group/ack", endpoint(ACK), (c) =>
    settled(c, c.req.valid("param"), c.req.valid("json").receipts, { kind: "ack" }),
  )
  .post("/topics/:topic/groups/:group/nack", endpoint(NACK), (c) => {
    const { receipts, delayMs } = c.req.valid("json");
    return settled(c, c.req.valid("param"), receipts, { kind: "nack", delayMs });
  })
  .post("/topics/:topic/groups/:group/extend", endpoint(EXTEND), (c) => {
    const { receipts, visibilityMs } = c.req.valid("json");
    return settled(c, c.req.valid("param"), receipts, { kind: "extend", visibilityMs });
  })
  .post("/topics/:topic/groups/:group/tickets", endpoint(CREATE_TICKET), async (c) =>
    c.json(await issueTicket(c, c.req.valid("param"), c.req.valid("json")), 200),
  )
  .get("/topics/:topic/groups/:group/subscribe", endpoint(SUBSCRIBE), async (c) => {
    const { topic, group } = c.req.valid("param");
    const ticket = ticketOf(c);
    const consumer = ticket?.consumer ?? c.req.valid("query").consumer ?? "";
    const subscriber = { topic, group, consumer };
    const access = accessOf(c);
    const known = await attemptRead(access.attempts, (timeoutMs) =>
      readConfig(access, groupConfig(access, topic, group), { timeoutMs }),
    );
    if (known === null) return refuse(c, "no_such_group");
    if (ticket !== null && !isTicketFor(known, ticket)) return refuse(c, "bad_ticket");
    const last = c.req.header(LAST_EVENT_ID.name);
    const heard = last === undefined ? null : decodeEventId(last);
    if (last !== undefined && heard === null) {
      return badHeader(c, { at: `header.${LAST_EVENT_ID.name}`, message: LAST_EVENT_ID.rule });
    }
    if (heard !== null) await resume(access, subscriber, heard);
    const endsAtMs = ticket?.expiresAtMs ?? Number.POSITIVE_INFINITY;
    const subscription = { ...subscriber, revision: known.revision, endsAtMs };
    return eventStream(c, (signal) =>
      eventsOf(subscription, (deadlineMs) => accessFor(c, deadlineMs), signal),
    );
  })
  .route("/", manageRoutes);

async function settled(c: Ctx, of: GroupName, given: readonly string[], settlement: Settlement) {
  const receipts: Receipt[] = [];
  for (const [which, text] of given.entries()) {
    const receipt = decodeReceipt(text);
    if (receipt === null) {
      const error = {
        at: `body.receipts.${which}`,
        message: "must be a receipt, exactly as you received it",
      };
      return invalid(c, "bad_receipt", [error]);
    }
    receipts.push(receipt);
  }
  const reply = await settle(accessOf(c), of, receipts, settlement);
  if (reply.kind === "no_such_group") return refuse(c, "no_such_group");
  const { statuses } = reply;
  if (!statuses.includes("ok")) {
    const errors = statuses.map((status, which) => ({
      at: `body.receipts.${which}`,
      message: status,
    }));
    return refuse(c, "stale_receipt", { errors });
  }
  const results = given.map((receipt, which) => ({ receipt, status: statuses[which] }));
  return c.json({ results }, 200);
}

function topicReply(topic: string, stored: Topic) {
  const { partitions, maxLength, retentionMs, createdAtMs } = stored;
  return { topic, partitions, maxLength, retentionMs, createdAt: createdAtMs };
}

function groupReply(topic: string, group: string, stored: StoredGroup) {
  const { from, visibilityMs, maxDeliveries, ordered, createdAtMs, definitionRevision } = stored;
  const settings = { from, visibilityMs, maxDeliveries, ordered };
  return { topic, group, ...settings, createdAt: createdAtMs, definitionRevision };
}
