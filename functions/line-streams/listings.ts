/**
 * @module
 * Lists delayed, waiting and in-flight messages with their payloads, and changes nothing. A page takes one round trip if
 * its topic or group is cached, and ends early if its payloads are large.
 */
import { attemptRead } from "../../shared/kernel/attempts.ts";
import type { Group } from "../../shared/protocols/line-streams/group-config.ts";
import { partitionKeys } from "../../shared/protocols/line-streams/keys.ts";
import { PLACEHOLDER_CONSUMER } from "../../shared/protocols/line-streams/reassign.ts";
import { listPartitions, type Topic } from "../../shared/protocols/line-streams/topic-config.ts";
import { type StaleConfig, withConfig } from "../../shared/redis/cached-config.ts";
import { integer, list, text } from "../../shared/redis/reply.ts";
import {
  type GroupName,
  getTopicKeys,
  type NoSuchGroup,
  type NoSuchTopic,
  type StreamsContext,
  topicConfig,
  withGroup,
} from "./context.ts";
import { decodeConsumer } from "./identifiers/consumer-name.ts";
import { type Cursor, encodeCursor, isCursorOf } from "./identifiers/cursor.ts";
import { messageId, parseProducedAt, toDelayedJson } from "./message-id.ts";
import {
  decodePosition,
  type FoundRows,
  type Row,
  runListDelayed,
  runListInFlight,
  runListWaiting,
} from "./redis/listings/listing-scripts.ts";

export const LISTING_PAGE_MAX = 100;

/** Precedes every message. */
const START: Cursor = { partition: 0, streamId: "0-0", group: null };

export interface ListedMessage {
  readonly id: string;
  readonly partition: number;
  readonly key: string | null;
  /** The JSON text that was sent. */
  readonly payload: string;
}

interface DelayedMessage extends ListedMessage {
  readonly deliverAt: number;
}

interface WaitingMessage extends ListedMessage {
  readonly producedAt: number;
}

/** `http/listing-schema.ts` describes the fields. */
interface InFlightMessage extends WaitingMessage {
  readonly state: "running" | "retrying" | "waiting";
  readonly deliveries: number;
  readonly consumer: string | null;
  readonly lastError: string | undefined;
  readonly nextAttemptAt: number | null;
}

export interface ListingQuery {
  readonly limit: number;
  readonly after?: Cursor | undefined;
}

export type Listing<Message> =
  | { readonly kind: "page"; readonly messages: readonly Message[]; readonly cursor: string | null }
  /** The cursor belongs to another topic or group, such as an earlier one with the same name. */
  | { readonly kind: "bad_cursor" };

/** Lists a topic's delayed messages, soonest first. */
export async function listDelayed(
  context: StreamsContext,
  name: string,
  { limit, after = START }: ListingQuery,
): Promise<Listing<DelayedMessage> | NoSuchTopic> {
  const keys = getTopicKeys(context, name);
  const listing = await attemptRead(context.attempts, (timeoutMs) =>
    withConfig(context, topicConfig(context, name), { timeoutMs }, async (topic) => {
      const found = await runListDelayed(
        context.redis,
        [keys.topic, keys.delayed, keys.delayedMessages],
        [topic.text, limit, after.streamId, topic.partitions],
        { timeoutMs },
      );
      return toListing(found, topic, after, decodeDelayed);
    }),
  );
  return listing ?? { kind: "no_such_topic" };
}

/** Lists the messages that a group has not received yet, ordered by partition and id. */
export function listWaiting(
  context: StreamsContext,
  { topic, group: name }: GroupName,
  { limit, after = START }: ListingQuery,
): Promise<Listing<WaitingMessage> | NoSuchGroup> {
  const keys = getTopicKeys(context, topic);
  return attemptRead(context.attempts, (timeoutMs) =>
    withGroup(context, topic, name, { timeoutMs }, async (group) => {
      const found = await runListWaiting(
        context.redis,
        [keys.group(name).group, ...listPartitions(group).map(keys.stream)],
        [group.text, limit, after.streamId, after.partition, name],
        { timeoutMs },
      );
      return toListing(found, group, after, decodeWaiting);
    }),
  );
}

/** Lists a group's running and retrying messages, oldest first. */
export function listInFlight(
  context: StreamsContext,
  { topic, group: name }: GroupName,
  { limit, after = START }: ListingQuery,
): Promise<Listing<InFlightMessage> | NoSuchGroup> {
  const keys = getTopicKeys(context, topic);
  const groupKeys = keys.group(name);
  return attemptRead(context.attempts, (timeoutMs) =>
    withGroup(context, topic, name, { timeoutMs }, async (group) => {
      const found = await runListInFlight(
        context.redis,
        [groupKeys.group, ...partitionKeys(keys, groupKeys, listPartitions(group))],
        [group.text, limit, after.streamId, after.partition, name],
        { timeoutMs },
      );
      return toListing(found, group, after, (row) => decodeInFlight(row, group));
    }),
  );
}

function toListing<Message>(
  found: FoundRows | StaleConfig,
  owner: Topic | Group,
  after: Cursor,
  decode: (row: Row) => Message | null,
): Listing<Message> | StaleConfig {
  if (found.kind !== "found") return found;
  if (!isCursorOf(after, owner)) return { kind: "bad_cursor" };
  return {
    kind: "page",
    messages: found.rows.map(decode).filter((message) => message !== null),
    cursor: found.next && encodeCursor(found.next, owner),
  };
}

/** Returns null if the message's text was deleted manually, so that it will never be delivered. */
function decodeDelayed([partition, position, stored]: Row): DelayedMessage | null {
  if (stored === "") return null;
  const [key, payload] = list(JSON.parse(text(stored)));
  const [halfMs, sequence] = text(position).split("-");
  const deliverAt = Math.ceil(integer(halfMs) / 2);
  return {
    ...toDelayedJson({ partition: integer(partition), streamId: `${deliverAt}-${sequence}` }),
    key: text(key) || null,
    payload: text(payload),
  };
}

function decodeWaiting(row: Row): WaitingMessage {
  const position = decodePosition(row);
  const [key, payload] = row.slice(2);
  return {
    id: messageId(position),
    partition: position.partition,
    key: text(key) || null,
    payload: text(payload),
    producedAt: parseProducedAt(position.streamId),
  };
}

function decodeInFlight(row: Row, { maxDeliveries }: Group): InFlightMessage {
  const [isRunning, deliveries, holder, dueAtMs, lastError] = row.slice(4);
  // It was given back unseen. It runs when its key or partition is free, which its due time does not predict.
  const isWaiting = integer(deliveries) === 0;
  const idleState = isWaiting ? "waiting" : "retrying";
  return {
    ...decodeWaiting(row),
    state: integer(isRunning) === 1 ? "running" : idleState,
    deliveries: integer(deliveries),
    consumer: text(holder).startsWith(PLACEHOLDER_CONSUMER) ? null : decodeConsumer(text(holder)),
    lastError: text(lastError) || undefined,
    nextAttemptAt: !isWaiting && integer(deliveries) < maxDeliveries ? integer(dueAtMs) : null,
  };
}
