/**
 * @module
 * The routes of line-streams for operators: topics, stats, pending messages, consumers, dead letters, deletion.
 */
import { endpoint } from "../../http/endpoint.ts";
import { empty, json, jsonText } from "../../http/reply.ts";
import { discardAll, discardIds, readLetters, redriveAll, redriveIds } from "../dead-letters.ts";
import { deleteGroup, deleteTopic } from "../delete.ts";
import { decodeCursor } from "../identifiers/cursor.ts";
import { messageId } from "../identifiers/message-id.ts";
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
import { isRedactedFor, serializeDeadLetter } from "./message-json.ts";
import { reject } from "./problems.ts";
import { createContext } from "./request-context.ts";

export const adminRoutes = [
  endpoint("GET /topics", LIST_TOPICS, async (call) => {
    const { cursor: after, ...query } = call.query;
    const { topics, next } = await listTopics(createContext(call), { ...query, after });
    return json({ topics: topics.map((topic) => ({ topic })), cursor: next }, 200);
  }),
  endpoint("GET /topics/{topic}/stats", STATS, async (call) => {
    const stats = await readStats(createContext(call), call.params.topic, { countsFailing: true });
    return stats === null ? reject("no_such_topic") : json(stats, 200);
  }),
  endpoint("GET /topics/{topic}/groups/{group}/pending", PENDING, async (call) => {
    const { consumer = null, limit, cursor } = call.query;
    const after = cursor === undefined ? null : decodeCursor(cursor);
    if (cursor !== undefined && after === null) return reject("bad_cursor");
    const query = { consumer, limit, after };
    const page = await readPending(createContext(call), call.params, query);
    if (page.kind !== "pending") return reject(page.kind);
    const pending = page.pending.map(({ streamId, partition, ...rest }) => ({
      id: messageId({ streamId, partition }),
      partition,
      ...rest,
    }));
    return json({ pending, cursor: page.cursor }, 200);
  }),
  endpoint("POST /topics/{topic}/groups/{group}/reassign", REASSIGN, async (call) => {
    const result = await reassign(createContext(call), call.params, call.body);
    return result.kind === "moved" ? json({ moved: result.moved }, 200) : reject(result.kind);
  }),
  endpoint(
    "DELETE /topics/{topic}/groups/{group}/consumers/{consumer}",
    REMOVE_CONSUMER,
    async (call) => {
      const { topic, group, consumer } = call.params;
      const removalMode = call.query.settled === "true" ? "leave" : "remove";
      const result = await removeConsumer(
        createContext(call),
        { topic, group },
        consumer,
        removalMode,
      );
      return result.kind === "moved"
        ? json({ transferred: result.moved }, 200)
        : reject(result.kind);
    },
  ),
  endpoint("DELETE /topics/{topic}/groups/{group}", DELETE_GROUP, async (call) => {
    const { topic, group } = call.params;
    const context = createContext(call);
    await deleteGroup(context, topic, group);
    context.note(topic, { kind: "gone", group });
    return empty(204);
  }),
  endpoint("DELETE /topics/{topic}", DELETE_TOPIC, async (call) => {
    const context = createContext(call);
    await deleteTopic(context, call.params.topic);
    context.note(call.params.topic, { kind: "gone" });
    return empty(204);
  }),
  endpoint("GET /topics/{topic}/groups/{group}/dead-letters", DEAD_LETTERS, async (call) => {
    const { limit, cursor } = call.query;
    const after = cursor === undefined ? null : decodeCursor(cursor);
    if (cursor !== undefined && after === null) return reject("bad_cursor");
    const page = await readLetters(createContext(call), call.params, { limit, after });
    if (page.kind !== "letters") return reject(page.kind);
    const isRedacted = isRedactedFor(call);
    const letters = page.letters.map((one) => serializeDeadLetter(one, isRedacted)).join(",");
    return jsonText(`{"deadLetters":[${letters}],"cursor":${JSON.stringify(page.cursor)}}`);
  }),
  endpoint("POST /topics/{topic}/groups/{group}/dead-letters/redrive", REDRIVE, async (call) => {
    const { ids } = call.body;
    const groupName = call.params;
    const context = createContext(call);
    const result =
      ids === undefined
        ? await redriveAll(context, groupName)
        : await redriveIds(context, groupName, ids);
    return result.kind === "redriven"
      ? json({ redriven: result.redriven }, 200)
      : reject(result.kind);
  }),
  endpoint("POST /topics/{topic}/groups/{group}/dead-letters/discard", DISCARD, async (call) => {
    const { ids } = call.body;
    const groupName = call.params;
    const context = createContext(call);
    const result = await (ids === undefined
      ? discardAll(context, groupName)
      : discardIds(context, groupName, ids));
    return result.kind === "discarded"
      ? json({ discarded: result.discarded }, 200)
      : reject(result.kind);
  }),
];
