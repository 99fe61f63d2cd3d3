/**
 * @module
 * The length of a topic, and the lag, pending messages and consumers of its groups.
 */
import { attemptRead } from "../../shared/kernel/attempts.ts";
import { UpstreamError } from "../../shared/kernel/errors.ts";
import { deadAfterMs } from "../../shared/protocols/line-streams/limits.ts";
import { NOBODY } from "../../shared/protocols/line-streams/reassign.ts";
import type { RedisReply } from "../../shared/redis/port.ts";
import { integer, list, text } from "../../shared/redis/reply.ts";
import { keysOf, type StreamsAccess } from "./context.ts";
import { type Group, parseGroup } from "./group-config.ts";
import { consumerOf } from "./identifiers/consumer-name.ts";
import { lagOf } from "./lag.ts";
import { producedAtOf } from "./message-id.ts";
import { rowsOf } from "./redis/reply-rows.ts";
import { readsOf, runStats, type StatsReply } from "./redis/stats-script.ts";
import { partitionsOf } from "./topic-config.ts";
import { readRegistered } from "./topics.ts";

/** Redis does not know the lag of a group that began in the middle of a stream. Then at most so many messages are counted. */
const LAG_COUNTED_MAX = 1_000;
/** How often a group may be created or deleted while the topic is read. */
const ROUNDS_MAX = 3;

export interface ConsumerStats {
  readonly consumer: string;
  readonly pending: number;
  /** Since it last polled or extended a message. */
  readonly idleMs: number;
  readonly alive: boolean;
}

export interface GroupStats {
  readonly group: string;
  /** Messages that the group has not received yet, or fewer if `lagIsExact` is false. */
  readonly lag: number;
  readonly lagIsExact: boolean;
  readonly pending: number;
  /** Age of the oldest unacknowledged message; null for none. */
  readonly oldestPendingMs: number | null;
  readonly dead: number;
  readonly consumers: readonly ConsumerStats[];
}

export interface TopicStats {
  readonly length: number;
  readonly partitions: readonly number[];
  /** Delayed messages that are in no partition yet. */
  readonly delayed: number;
  readonly groups: readonly GroupStats[];
}

/** Null when there is no such topic. Two round trips: the first finds out which groups there are. */
export async function readStats(access: StreamsAccess, name: string): Promise<TopicStats | null> {
  if (access.definition === null) return null;
  const keys = keysOf(access, name);
  return await attemptRead(access.attempts, async (timeoutMs) => {
    for (let rounds = 0; rounds < ROUNDS_MAX; rounds += 1) {
      const registered = await readRegistered(access, name, { timeoutMs });
      if (registered === null) return null;
      const { topic, groups } = registered;
      const found = await runStats(
        access.redis,
        [
          keys.topic,
          ...partitionsOf(topic).map(keys.stream),
          ...partitionsOf(topic).map(keys.mark),
          ...groups.map(keys.group).flatMap(({ group, dead }) => [group, dead]),
          keys.delayed,
        ],
        [topic.text, topic.partitions, LAG_COUNTED_MAX, ...groups],
        { timeoutMs },
      );
      if (found.kind === "stats") return topicStatsOf(found, groups);
    }
    throw new UpstreamError({ dependency: "redis", fault: "refused", outcome: "not_applied" });
  });
}

function topicStatsOf(found: StatsReply, groups: readonly string[]): TopicStats {
  const lengths = found.partitions.map(({ length }) => length);
  return {
    length: lengths.reduce((sum, length) => sum + length, 0),
    partitions: lengths,
    delayed: found.delayed,
    groups: groups.map((group, which) => groupStatsOf(group, found.rows[which] ?? [], found)),
  };
}

function groupStatsOf(
  name: string,
  row: readonly RedisReply[],
  { nowMs, partitions, due }: StatsReply,
): GroupStats {
  const [reads, pending, oldest, dead, fields] = row;
  const stored = new Map(
    rowsOf(list(fields), 2).map(([field, value]) => [text(field), text(value)] as const),
  );
  const group = parseGroup(stored.get("config") ?? "");
  const redriven = partitions.map((partition) => partition.redriven);
  const { lag, lagIsExact } = lagOf({ name, revision: group.revision }, readsOf(reads), redriven);
  return {
    group: name,
    // What starts consumers when there is something to do must count messages that no poll has appended yet.
    lag: lag + due,
    lagIsExact,
    pending: integer(pending),
    oldestPendingMs: text(oldest) === "" ? null : Math.max(0, nowMs - producedAtOf(text(oldest))),
    dead: integer(dead),
    consumers: consumersOf(stored, group, nowMs),
  };
}

function consumersOf(
  stored: ReadonlyMap<string, string>,
  group: Group,
  nowMs: number,
): ConsumerStats[] {
  const names = new Set(
    [...stored.keys()].filter((field) => /^[cs] /.test(field)).map((field) => field.slice(2)),
  );
  names.delete(NOBODY);
  const all = [...names].sort().map((consumer) => {
    const idleMs = Math.max(0, nowMs - integer(stored.get(`s ${consumer}`) ?? 0));
    const alive = idleMs < deadAfterMs(group.visibilityMs);
    return {
      consumer: consumerOf(consumer),
      pending: integer(stored.get(`c ${consumer}`) ?? 0),
      idleMs,
      alive,
    };
  });
  // One that is silent and holds nothing is gone, although its name may be stored for longer.
  return all.filter(({ alive, pending }) => alive || pending > 0);
}
