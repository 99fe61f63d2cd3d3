/**
 * @module
 * A second-level cache in Redis for tables in R2, which is slower than Redis. After a restart, when its memory cache is
 * empty, the store finds recently read blocks here. A block that is in neither cache costs one request to R2.
 *
 * 1. If Redis does not have a part, has a corrupt copy, or does not respond in time, the part is read from the table.
 * 2. Table IDs are random and never reused, so a cached part is never stale.
 * 3. Scans, compactions and `verify` do not use this cache.
 */

import { fromBase64, toBase64 } from "../../../shared/kernel/encoding/base64.ts";
import { orNull } from "../../../shared/kernel/errors.ts";
import type { RedisArgument, RedisPort, RedisReply } from "../../../shared/redis/port.ts";
import { stripValidChecksum } from "../table/checksum.ts";
import type { TableStorage } from "./table-storage.ts";

const PART_BYTES_MAX = 16_384;
const TTL_MS = 60 * 60_000;
/** About as long as a read from R2 takes. Waiting longer for the cache would be useless. */
const TIMEOUT_MS = 50;

export interface PartCounts {
  hits: number;
  misses: number;
}

export interface CachedTablesDeps {
  readonly tables: TableStorage;
  /** Returns a connection for one call. */
  readonly redis: () => RedisPort;
  readonly cacheKey: (table: string, part: string) => string;
  readonly counts: PartCounts;
  /** Called before each call to Redis, which is skipped if this returns false. */
  readonly takeCall?: () => boolean;
}

export function cachedTables(deps: CachedTablesDeps): TableStorage {
  const { tables, redis, cacheKey, counts, takeCall = () => true } = deps;
  const tryRedis = async (...command: [string, ...RedisArgument[]]): Promise<RedisReply> => {
    if (!takeCall()) return null;
    const options = { timeoutMs: TIMEOUT_MS, timeoutMaxMs: TIMEOUT_MS };
    return await orNull(() => redis().command(command, options));
  };
  return {
    ...tables,
    async read(table, offset, sizeBytes, bypassCache) {
      if (bypassCache || sizeBytes > PART_BYTES_MAX)
        return await tables.read(table, offset, sizeBytes);
      const key = cacheKey(table, `${offset}-${sizeBytes}`);
      const cached = decodePart(await tryRedis("GET", key));
      if (cached !== null) {
        counts.hits += 1;
        return cached;
      }
      counts.misses += 1;
      const bytes = await tables.read(table, offset, sizeBytes);
      if (stripValidChecksum(bytes) !== null)
        void tryRedis("SET", key, toBase64(bytes), "PX", TTL_MS);
      return bytes;
    },
  };
}

function decodePart(reply: RedisReply): Uint8Array<ArrayBuffer> | null {
  if (typeof reply !== "string") return null;
  try {
    const bytes = fromBase64(reply);
    return stripValidChecksum(bytes) === null ? null : bytes;
  } catch {
    return null;
  }
}
