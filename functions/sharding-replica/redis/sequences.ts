import type { ShardKeys } from "../../../shared/protocols/sharding-replica/keys.ts";
import type { RedisPort } from "../../../shared/redis/port.ts";
import { integer, list } from "../../../shared/redis/reply.ts";
import { defineScript } from "../../../shared/redis/script.ts";
import sequencesSource from "./sequences.lua";

/** Reads the last sequence of each stripe from a primary or a replica. It is 0 for a stripe without writes. */
export function lastSequences(
  redis: RedisPort,
  keys: ShardKeys,
  timeoutMs: number,
): Promise<readonly number[]> {
  return runSequences(redis, keys.stripes(), [], { timeoutMs });
}

const runSequences = defineScript<readonly string[], [], readonly number[]>(
  sequencesSource,
  (reply) => list(reply).map(integer),
);
