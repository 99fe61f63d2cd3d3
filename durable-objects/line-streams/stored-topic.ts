/**
 * @module
 * Reads the state of a topic and its groups from Redis, without the caches of a request.
 */

import { type Attempts, attemptRead } from "../../shared/kernel/attempts.ts";
import type { Group } from "../../shared/protocols/line-streams/group-config.ts";
import { topicKeys } from "../../shared/protocols/line-streams/keys.ts";
import { withScan } from "../../shared/protocols/line-streams/script-parts.ts";
import { withClock } from "../../shared/redis/clock.ts";
import type { RedisPort } from "../../shared/redis/port.ts";
import { integer, list, MalformedReply, nullable, text } from "../../shared/redis/reply.ts";
import { defineScript } from "../../shared/redis/script.ts";
import backlogSource from "./backlog.lua";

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
  /** From when a message of the given age could be delivered: in the future before its retry, and null if there is none. */
  readonly deliverableAtMs: number | null;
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

/**
 * Parses the `config` in the hash of a topic or group. Returns null if it was deleted, or if a later version has stored
 * a format that this one does not know, which must not stop the maintenance of the others.
 */
export function configOf<Config>(
  fields: ReadonlyMap<string, string>,
  parse: (text: string) => Config,
): Config | null {
  try {
    return parse(fields.get("config") ?? "");
  } catch (error) {
    if (error instanceof MalformedReply) return null;
    throw error;
  }
}

export function readBacklog(
  { redis, attempts }: StoreAccess,
  path: GroupPath,
  { partitions, ordered }: Group,
  ageMs?: number,
): Promise<Backlog> {
  const keys = topicKeys(path, path.topic);
  const { dead, due } = keys.group(path.group);
  const streamsAndDues = Array.from({ length: partitions }, (_, n) => [keys.stream(n), due(n)]);
  return attemptRead(attempts, (timeoutMs) =>
    runBacklog(
      redis,
      [dead, keys.delayed, ...streamsAndDues.flat()],
      [path.group, Number(ordered), ageMs ?? ""],
      { timeoutMs },
    ),
  );
}

const runBacklog = defineScript<
  [dead: string, delayed: string, ...streamsAndDues: string[]],
  [group: string, ordered: number, ageMs: number | ""],
  Backlog
>(withClock(withScan(backlogSource)), (reply) => {
  const [unacknowledged, hasMore, delayed, dead, deliverableAtMs] = list(reply);
  return {
    unacknowledged: integer(unacknowledged),
    isLowerBound: integer(hasMore) === 1,
    delayed: integer(delayed),
    dead: integer(dead),
    deliverableAtMs: nullable(deliverableAtMs, integer),
  };
});
