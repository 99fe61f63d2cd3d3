import type { ShardKeys } from "../../../shared/protocols/sharding-replica/keys.ts";
import { TOMBSTONE_MS } from "../../../shared/protocols/sharding-replica/sequence.ts";
import { parseMark } from "../../../shared/protocols/sharding-replica/slot-marks.ts";
import { withClock } from "../../../shared/redis/clock.ts";
import type { RedisPort, RedisReply } from "../../../shared/redis/port.ts";
import { integer, list, nullable, text } from "../../../shared/redis/reply.ts";
import { defineScript } from "../../../shared/redis/script.ts";
import type { SlotQuery, SlotReply } from "../query-shards.ts";
import namesSource from "./list-keys.lua";

export interface NamesQuery extends SlotQuery {
  /** Skips members whose last change is at or before this sequence. */
  readonly after: number;
}

export interface NamesReply extends SlotReply {
  readonly members: readonly string[];
  /** The `after` of the next query, or null if the whole slot has been scanned. */
  readonly next: number | null;
}

export interface KeyNamesRequest {
  readonly queries: readonly NamesQuery[];
  readonly prefix: string;
  /** No further slot is scanned once this many members have been found. */
  readonly limit: number;
  /** Maximum number of members to scan. */
  readonly scannedMax: number;
  readonly timeoutMs: number;
}

export function findNames(
  redis: RedisPort,
  keys: ShardKeys,
  { queries, prefix, limit, scannedMax, timeoutMs }: KeyNamesRequest,
): Promise<readonly NamesReply[]> {
  return runNames(
    redis,
    queries.flatMap(({ slot }) => [keys.stripe(slot), keys.live(slot), keys.expiring(slot)]),
    [
      prefix,
      limit,
      scannedMax,
      TOMBSTONE_MS,
      ...queries.flatMap(({ slot, after }) => [slot, after]),
    ],
    { timeoutMs },
  );
}

const runNames = defineScript<string[], (string | number)[], readonly NamesReply[]>(
  withClock(namesSource),
  (reply) => list(reply).map(parseNames),
);

function parseNames(reply: RedisReply): NamesReply {
  const [mark, last, next, ...members] = list(reply);
  const sequence = nullable(last, integer) ?? 0;
  return {
    mark: parseMark(nullable(mark, text) ?? ""),
    last: sequence,
    sequence,
    next: nullable(next, integer),
    members: members.map(text),
  };
}
