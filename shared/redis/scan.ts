/**
 * @module
 * Scans a database's keys, for listings without an index. An index would make every write more expensive.
 */
import type { RedisCallOptions, RedisPort } from "./port.ts";
import { decodedRead, list, text } from "./reply.ts";

/** The cursor with which a scan begins. */
export const SCAN_START = "0";

export interface Scan {
  readonly from: string;
  readonly glob: string;
  /** About how many keys to look at, whether they match or not. */
  readonly count: number;
}

/**
 * One step of a scan; `next` is null after the last one. A key that exists all the time is found, now and then in two steps.
 * A key that was just written may be missed.
 */
export function scanKeys(
  redis: RedisPort,
  { from, glob, count }: Scan,
  options?: RedisCallOptions,
): Promise<{ readonly keys: readonly string[]; readonly next: string | null }> {
  return decodedRead(async () => {
    const command = ["SCAN", from, "MATCH", glob, "COUNT", count] as const;
    // No script may scan without locking the whole database, so a replica may serve this.
    const [next, keys] = list(await redis.command(command, { ...options, mayBeBehind: true }));
    return {
      keys: [...new Set(list(keys).map(text))],
      next: next === SCAN_START ? null : text(next),
    };
  });
}

/** Redis refuses any other cursor. */
export function isScanCursor(cursor: string): boolean {
  return /^\d{1,20}$/.test(cursor) && BigInt(cursor) < 2n ** 64n;
}
