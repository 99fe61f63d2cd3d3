import { withClock } from "../../../shared/redis/clock.ts";
import type { RedisReply } from "../../../shared/redis/port.ts";
import { integer, list, MalformedReply, text } from "../../../shared/redis/reply.ts";
import { defineScript } from "../../../shared/redis/script.ts";
import { type PartitionRead, parseRedriven, type RedrivenEntries } from "../lag.ts";
import { toRows } from "./reply-rows.ts";
import statsSource from "./stats.lua";

export interface PartitionReply {
  readonly length: number;
  /** The redriven entries, each of which belongs to only one group. */
  readonly redriven: RedrivenEntries;
}

export interface StatsReply {
  readonly kind: "stats";
  readonly nowMs: number;
  readonly partitions: readonly PartitionReply[];
  /**
   * One row per group: its progress (`decodeReads`), its pending count, the id of its oldest pending message or "", its
   * dead-letter count, and the fields of its hash.
   */
  readonly rows: readonly RedisReply[][];
  /** Number of delayed messages that have not been appended yet. */
  readonly delayed: number;
  /** Number of delayed messages that are due, which the next poll will append. */
  readonly due: number;
}

/**
 * Reads a consistent snapshot of a topic and all its groups. The cost depends on the number of partitions and groups,
 * not on the number of messages.
 */
export const runStats = defineScript<
  [topic: string, ...rest: string[]],
  [topic: string, partitions: number, lagCountedMax: number, ...groups: string[]],
  StatsReply | { readonly kind: "stale" }
>(withClock(statsSource), (reply) => {
  const [kind, nowMs, partitions, flat, delayed, due] = list(reply);
  if (kind === "stale") return { kind };
  if (kind !== "stats") throw new MalformedReply();
  return {
    kind,
    nowMs: integer(nowMs),
    partitions: toRows(list(partitions), 3).map(([length, firstId, redriven]) => ({
      length: integer(length),
      redriven: parseRedriven(text(redriven), text(firstId)),
    })),
    rows: toRows(list(flat), 5),
    delayed: integer(delayed),
    due: integer(due),
  };
});

/** Decodes a group's progress on each partition. */
export function decodeReads(reply: RedisReply | undefined): PartitionRead[] {
  return toRows(list(reply), 4).map(([index, lastId, unread, isTruncated]) => ({
    partition: integer(index) - 1,
    lastId: text(lastId),
    unread: integer(unread),
    isTruncated: integer(isTruncated) === 1,
  }));
}
