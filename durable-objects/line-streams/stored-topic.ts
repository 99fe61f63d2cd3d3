/**
 * @module
 * Reads the state of a topic and its groups from Redis, without the caches of a request.
 */
import { type Attempts, attemptRead } from "../../shared/kernel/attempts.ts";
import { topicKeys } from "../../shared/protocols/line-streams/keys.ts";
import { withScan } from "../../shared/protocols/line-streams/script-parts.ts";
import { withClock } from "../../shared/redis/clock.ts";
import type { RedisPort } from "../../shared/redis/port.ts";
import { integer, list, nullable, text } from "../../shared/redis/reply.ts";
import { defineScript } from "../../shared/redis/script.ts";
import backlogSource from "./backlog.lua";
import type { GroupSettings } from "./dead-consumers.ts";

export interface StoreAccess {
  readonly redis: RedisPort;
  readonly attempts: Attempts;
}

export interface WatchedTopic {
  readonly instance: string;
  readonly tenant: string;
  readonly topic: string;
}

export interface GroupPath extends WatchedTopic {
  readonly group: string;
}

export interface Backlog {
  readonly unacknowledged: number;
  readonly isLowerBound: boolean;
  readonly delayed: number;
  readonly dead: number;
  /** For how long an expired message has been deliverable: negative before its retry, and null if none is expired. */
  readonly waitedMs: number | null;
}

export async function readHash(
  { redis, attempts }: StoreAccess,
  key: string,
): Promise<Map<string, string>> {
  const reply = await attemptRead(attempts, (timeoutMs) =>
    redis.command(["HGETALL", key], { timeoutMs, mayBeBehind: true }),
  );
  const flat = list(reply).map(text);
  const fields = new Map<string, string>();
  for (let index = 0; index < flat.length; index += 2)
    fields.set(flat[index] ?? "", flat[index + 1] ?? "");
  return fields;
}

export function readBacklog(
  { redis, attempts }: StoreAccess,
  path: GroupPath,
  { partitions, isOrdered }: GroupSettings,
  retentionMs = 0,
): Promise<Backlog> {
  const keys = topicKeys(path, path.topic);
  const { dead, due } = keys.group(path.group);
  const streamsAndDues = Array.from({ length: partitions }, (_, n) => [keys.stream(n), due(n)]);
  return attemptRead(attempts, (timeoutMs) =>
    runBacklog(
      redis,
      [dead, keys.delayed, ...streamsAndDues.flat()],
      [path.group, Number(isOrdered), retentionMs],
      { timeoutMs },
    ),
  );
}

const runBacklog = defineScript<
  [dead: string, delayed: string, ...streamsAndDues: string[]],
  [group: string, ordered: number, retentionMs: number],
  Backlog
>(withClock(withScan(backlogSource)), (reply) => {
  const [unacknowledged, hasMore, delayed, dead, waitedMs] = list(reply);
  return {
    unacknowledged: integer(unacknowledged),
    isLowerBound: integer(hasMore) === 1,
    delayed: integer(delayed),
    dead: integer(dead),
    waitedMs: nullable(waitedMs, integer),
  };
});
