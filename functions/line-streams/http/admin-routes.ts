/**
 * @module
 * The routes of line-streams for operators: topics, stats, pending messages, consumers, dead letters, deletion.
 */
import { endpoint } from "../../http/endpoint.ts";
import { empty, json, jsonText } from "../../http/reply.ts";
import { discardAll, discardIds, readLetters, redriveAll, redriveIds } from "../dead-letters.ts";
import { removeGroup, removeTopic } from "../delete.ts";
import { decodeCursor } from "../identifiers/cursor.ts";
import { messageId } from "../message-id.ts";
import { readPending } from "../pending.ts";
import { reassign, removeConsumer } from "../reassignments.ts";
import { readStats } from "../stats.ts";
import { listTopics } from "../topics.ts";
import {
  DEAD_LETTERS,
  DELETE_GROUP,
  DELETE_TOPIC,
  DISCARD,
  LIST_TOPICS,
  PENDING,
  REASSIGN,
  REDRIVE,
  REMOVE_CONSUMER,
  STATS,
} from "./admin-endpoints.ts";
import { letterText } from "./message-json.ts";
import { refuse } from "./problems.ts";
import { accessOf } from "./request-context.ts";

export const manageRoutes = [
  endpoint("GET /topics", LIST_TOPICS, async (call) => {
    const { cursor: after, ...query } = call.query;
    const { topics, next } = await listTopics(accessOf(call), { ...query, after });
    return json({ topics: topics.map((topic) => ({ topic })), cursor: next }, 200);
  }),
  endpoint("GET /topics/{topic}/stats", STATS, async (call) => {
    const stats = await readStats(accessOf(call), call.params.topic);
    return stats === null ? refuse("no_such_topic") : json(stats, 200);
  }),
  endpoint("GET /topics/{topic}/groups/{group}/pending", PENDING, async (call) => {
    const { consumer = null, limit, cursor } = call.query;
    const after = cursor === undefined ? null : decodeCursor(cursor);
    if (cursor !== undefined && after === null) return refuse("bad_cursor");
    const query = { consumer, limit, after };
    const page = await readPending(accessOf(call), call.params, query);
    if (page.kind !== "pending") return refuse(page.kind);
    const pending = page.pending.map(({ streamId, partition, ...rest }) => ({
      id: messageId({ streamId, partition }),
      partition,
      ...rest,
    }));
    return json({ pending, cursor: page.cursor }, 200);
  }),
  endpoint("POST /topics/{topic}/groups/{group}/reassign", REASSIGN, async (call) => {
    const done = await reassign(accessOf(call), call.params, call.body);
    return done.kind === "moved" ? json({ moved: done.moved }, 200) : refuse(done.kind);
  }),
  endpoint(
    "DELETE /topics/{topic}/groups/{group}/consumers/{consumer}",
    REMOVE_CONSUMER,
    async (call) => {
      const { topic, group, consumer } = call.params;
      const then = call.query.settled === "true" ? "leave" : "remove";
      const done = await removeConsumer(accessOf(call), { topic, group }, consumer, then);
      return done.kind === "moved" ? json({ transferred: done.moved }, 200) : refuse(done.kind);
    },
  ),
  endpoint("DELETE /topics/{topic}/groups/{group}", DELETE_GROUP, async (call) => {
    const { topic, group } = call.params;
    const access = accessOf(call);
    await removeGroup(access, topic, group);
    access.note(topic, { kind: "gone", group });
    return empty(204);
  }),
  endpoint("DELETE /topics/{topic}", DELETE_TOPIC, async (call) => {
    const access = accessOf(call);
    await removeTopic(access, call.params.topic);
    access.note(call.params.topic, { kind: "gone" });
    return empty(204);
  }),
  endpoint("GET /topics/{topic}/groups/{group}/dead-letters", DEAD_LETTERS, async (call) => {
    const { limit, cursor } = call.query;
    const after = cursor === undefined ? null : decodeCursor(cursor);
    if (cursor !== undefined && after === null) return refuse("bad_cursor");
    const page = await readLetters(accessOf(call), call.params, { limit, after });
    if (page.kind !== "letters") return refuse(page.kind);
    const letters = page.letters.map(letterText).join(",");
    return jsonText(`{"deadLetters":[${letters}],"cursor":${JSON.stringify(page.cursor)}}`);
  }),
  endpoint("POST /topics/{topic}/groups/{group}/dead-letters/redrive", REDRIVE, async (call) => {
    const { ids } = call.body;
    const of = call.params;
    const access = accessOf(call);
    const done =
      ids === undefined ? await redriveAll(access, of) : await redriveIds(access, of, ids);
    return done.kind === "redriven" ? json({ redriven: done.redriven }, 200) : refuse(done.kind);
  }),
  endpoint("POST /topics/{topic}/groups/{group}/dead-letters/discard", DISCARD, async (call) => {
    const { ids } = call.body;
    const of = call.params;
    const access = accessOf(call);
    const done = await (ids === undefined ? discardAll(access, of) : discardIds(access, of, ids));
    return done.kind === "discarded" ? json({ discarded: done.discarded }, 200) : refuse(done.kind);
  }),
];
