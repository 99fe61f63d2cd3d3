/**
 * @module
 * Lists the messages that were delivered and not yet acknowledged.
 */
import { attemptRead } from "../../shared/kernel/attempts.ts";
import { PLACEHOLDER_CONSUMER } from "../../shared/protocols/line-streams/reassign.ts";
import { listPartitions } from "../../shared/protocols/line-streams/topic-config.ts";
import { decodeStaleOrExpired, type StaleConfig } from "../../shared/redis/cached-config.ts";
import type { RedisReply } from "../../shared/redis/port.ts";
import { integer, list, MalformedReply, text } from "../../shared/redis/reply.ts";
import { defineScript } from "../../shared/redis/script.ts";
import {
  type GroupName,
  getTopicKeys,
  isOnlyDeclared,
  type NoSuchGroup,
  type StreamsContext,
  withGroup,
} from "./context.ts";
import { decodeConsumer, encodeConsumer } from "./identifiers/consumer-name.ts";
import { type Cursor, encodeCursor, isCursorOf } from "./identifiers/cursor.ts";
import type { MessagePosition } from "./identifiers/message-id.ts";
import pendingSource from "./redis/pending.lua";
import { toRows } from "./redis/reply-rows.ts";

export const PENDING_PAGE_MAX = 1_000;

export interface PendingMessage extends MessagePosition {
  /** Null if the message's last consumer was removed or has died. */
  readonly consumer: string | null;
  readonly deliveries: number;
  /** Time since the message was delivered or reassigned. */
  readonly idleMs: number;
}

export type PendingPage =
  | {
      readonly kind: "pending";
      readonly pending: readonly PendingMessage[];
      readonly cursor: string | null;
    }
  /** The cursor belongs to an earlier group with the same name. */
  | { readonly kind: "bad_cursor" }
  | NoSuchGroup;

export interface PendingQuery {
  /** Filters by consumer. Null lists the messages of all consumers. */
  readonly consumer: string | null;
  readonly limit: number;
  readonly after: Cursor | null;
}

/** Reads one page. One round trip if the group is cached. */
export async function readPending(
  context: StreamsContext,
  { topic, group: name }: GroupName,
  { consumer, limit, after }: PendingQuery,
): Promise<PendingPage> {
  const keys = getTopicKeys(context, topic);
  const { group: groupKey, held } = keys.group(name);
  const page = await attemptRead(context.attempts, (timeoutMs) =>
    withGroup(
      context,
      topic,
      name,
      { timeoutMs },
      async (group): Promise<PendingPage | StaleConfig> => {
        const partitions = listPartitions(group).slice(after?.partition ?? 0);
        const result = await runPending(
          context.redis,
          [
            groupKey,
            ...partitions.flatMap((partition) => [keys.stream(partition), held(partition)]),
          ],
          [
            group.text,
            name,
            consumer === null ? "" : encodeConsumer(consumer),
            limit,
            after === null ? "-" : nextStreamId(after.streamId),
          ],
          { timeoutMs },
        );
        if (result.kind !== "found") return result;
        if (after !== null && !isCursorOf(after, group)) return { kind: "bad_cursor" };
        const pending = result.rows.map((row) => decodePending(row, partitions));
        const last = pending.length === limit ? pending.at(-1) : undefined;
        return {
          kind: "pending",
          pending,
          cursor: last === undefined ? null : encodeCursor(last, group),
        };
      },
    ),
  );
  const isEmpty = after === null && isOnlyDeclared(context, { topic, group: name }, page);
  return isEmpty ? { kind: "pending", pending: [], cursor: null } : page;
}

/** Upstash does not document an exclusive start for `XPENDING`. A cursor's sequence has at most 15 digits. */
function nextStreamId(streamId: string): string {
  const [ms, sequence] = streamId.split("-");
  return `${ms}-${Number(sequence) + 1}`;
}

function decodePending(
  [index, id, consumer, deliveries, idleMs]: readonly RedisReply[],
  partitions: readonly number[],
): PendingMessage {
  const partition = partitions[integer(index) - 1];
  if (partition === undefined) throw new MalformedReply();
  return {
    partition,
    streamId: text(id),
    consumer: text(consumer).startsWith(PLACEHOLDER_CONSUMER)
      ? null
      : decodeConsumer(text(consumer)),
    deliveries: integer(deliveries),
    idleMs: integer(idleMs),
  };
}

/** Reads unacknowledged messages, ordered by partition and id. */
const runPending = defineScript<
  [group: string, ...partitions: string[]],
  [group: string, name: string, consumer: string, limit: number, from: string],
  { readonly kind: "found"; readonly rows: readonly RedisReply[][] } | StaleConfig
>(pendingSource, (reply) => {
  const [kind, flat] = list(reply);
  if (kind === "pending") return { kind: "found", rows: toRows(list(flat), 5) };
  const correction = decodeStaleOrExpired(reply);
  if (correction.kind === "expired") throw new MalformedReply();
  return correction;
});
