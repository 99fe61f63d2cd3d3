/**
 * @module
 * Warns about groups whose consumer has gone away. Such a group is never deleted automatically, because it may belong
 * to another Worker, or return with a rollback.
 */

import { attemptRead } from "../../shared/kernel/attempts.ts";
import { parseGroup } from "../../shared/protocols/line-streams/group-config.ts";
import { PARKED_OFFSET, topicKeys } from "../../shared/protocols/line-streams/keys.ts";
import { consumerTimeoutMs } from "../../shared/protocols/line-streams/limits.ts";
import { CONSUMER_NAME } from "../../shared/protocols/line-streams/push-consumers.ts";
import { list } from "../../shared/redis/reply.ts";
import { classifyConsumers } from "./dead-consumers.ts";
import {
  type Backlog,
  configOf,
  type GroupPath,
  readBacklog,
  readHash,
  type StoreAccess,
  type WatchedTopic,
} from "./stored-topic.ts";

/** Minimum time between two warnings of the same kind about one group. */
export const WARNING_INTERVAL_MS = 3_600_000;
/** How long a sleeping consumer may take to wake up for a message. */
const WAKE_UP_MS = 30_000;

/**
 * Warns if the group holds expired messages and has stopped consuming. Otherwise returns the time until that can be
 * decided, or Infinity if no further check is needed.
 *
 * @param fields the group's hash
 */
export async function warnIfBlockingRetention(
  store: StoreAccess,
  path: GroupPath,
  fields: ReadonlyMap<string, string>,
  retentionMs: number,
): Promise<"warned" | number> {
  const nowMs = store.attempts.clock();
  const group = configOf(fields, parseGroup);
  // Maintenance runs again anyway when a live consumer could be dead.
  if (group === null || classifyConsumers(fields, group, nowMs).alive.length > 0) return Infinity;
  const newForMs = group.createdAtMs + consumerTimeoutMs(group.visibilityMs) - nowMs;
  if (newForMs > 0) return newForMs;
  const backlog = await readBacklog(store, path, group, retentionMs);
  if (backlog.waitedMs === null) return Infinity;
  if (backlog.waitedMs < WAKE_UP_MS) return WAKE_UP_MS - backlog.waitedMs;
  console.warn(
    `${describeGroup(path)} has stopped consuming and holds expired messages, so the retention cannot delete them or any later ones. Resume its consumer, or the topic will grow until it is full. ${describeDeletion(path, backlog)}`,
  );
  return "warned";
}

/**
 * Warns if a delayed message is overdue because all of a topic's external consumers have stopped. Only a poll appends
 * it, so it would never count as expired. Returns the same as `warnIfBlockingRetention`, or "none" if no message is delayed.
 *
 * @param groups the hash of each group
 */
export async function warnIfOverdue(
  { redis, attempts }: StoreAccess,
  path: WatchedTopic,
  groups: ReadonlyMap<string, ReadonlyMap<string, string>>,
): Promise<"warned" | "none" | number> {
  const isAttended = (fields: ReadonlyMap<string, string>) => {
    const group = configOf(fields, parseGroup);
    // A push consumer is woken for delayed messages, and then does its own check.
    if (group === null || fields.has(`s ${CONSUMER_NAME}`)) return true;
    return classifyConsumers(fields, group, attempts.clock()).alive.length > 0;
  };
  if (groups.size === 0 || [...groups.values()].some(isAttended)) return Infinity;
  const { delayed } = topicKeys(path, path.topic);
  const first = await attemptRead(attempts, (timeoutMs) =>
    redis.command(["ZRANGE", delayed, 0, 0, "WITHSCORES"], { timeoutMs }),
  );
  const [, score] = list(first);
  if (score === undefined) return "none";
  const overdueInMs = Math.ceil(Number(score) % PARKED_OFFSET) + WAKE_UP_MS - attempts.clock();
  if (overdueInMs > 0) return overdueInMs;
  console.warn(
    `The topic "${path.topic}" (tenant "${path.tenant}") has overdue delayed messages, but nobody polls its groups: ${[...groups.keys()].join(", ")}. Start a consumer to deliver them.`,
  );
  return "warned";
}

/**
 * Warns if a group whose handler or webhook was removed still has messages, due or not. Returns whether it has warned.
 * Its object will not be woken again, so it also warns if they cannot be counted.
 */
export async function warnIfStranded(
  connect: () => StoreAccess,
  path: GroupPath,
): Promise<boolean> {
  const undeclared = `${describeGroup(path)} no longer has a handler or webhook in this Worker`;
  try {
    const backlog = await readUnattendedBacklog(connect(), path);
    if (backlog === null || backlog.unacknowledged + backlog.delayed === 0) return false;
    console.warn(
      `${undeclared}, but still has messages. To deliver them, declare it again and send a message to the topic. ${describeDeletion(path, backlog)}`,
    );
  } catch (error) {
    console.warn(
      `${undeclared}, and its messages could not be counted. Check the topic's stats().`,
      error,
    );
  }
  return true;
}

/** Returns null if the group was deleted, or if an external consumer has taken it over. */
async function readUnattendedBacklog(store: StoreAccess, path: GroupPath): Promise<Backlog | null> {
  const fields = await readHash(store, topicKeys(path, path.topic).group(path.group).group);
  const group = configOf(fields, parseGroup);
  if (group === null) return null;
  const { alive } = classifyConsumers(fields, group, store.attempts.clock());
  const isTakenOver = alive.some(({ name }) => name.replace(/-\d+$/, "") !== CONSUMER_NAME);
  return isTakenOver ? null : await readBacklog(store, path, group);
}

function describeGroup({ tenant, topic, group }: GroupPath): string {
  return `The group "${group}" of the topic "${topic}" (tenant "${tenant}")`;
}

function describeDeletion({ topic, group }: GroupPath, backlog: Backlog): string {
  const { unacknowledged, isLowerBound, delayed, dead } = backlog;
  return `If it is gone for good, delete it: kv.request("DELETE /line-streams/topics/{topic}/groups/{group}", { path: { topic: "${topic}", group: "${group}" } }). It would lose its messages: ${isLowerBound ? "at least " : ""}${unacknowledged} unacknowledged, ${delayed} delayed and ${dead} dead-lettered. Other groups keep theirs.`;
}
