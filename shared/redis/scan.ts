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
  /** Roughly how many keys to examine, including keys that do not match. */
  readonly count: number;
}

/**
 * Runs one step of a scan. `next` is null after the last step. A key that exists throughout the scan is returned at
 * least once. A key that was just written may be missed.
 */
export function scanKeys(
  redis: RedisPort,
  { from, glob, count }: Scan,
  options?: RedisCallOptions,
): Promise<{ readonly keys: readonly string[]; readonly next: string | null }> {
  return decodedRead(async () => {
    const command = ["SCAN", from, "MATCH", glob, "COUNT", count] as const;
    // A script cannot scan without locking the whole database, so this read is allowed to go to a replica.
    const [next, keys] = list(await redis.command(command, { ...options, mayBeBehind: true }));
    return {
      keys: [...new Set(list(keys).map(text))],
      next: next === SCAN_START ? null : text(next),
    };
  });
}

/** Whether Redis would accept the cursor, which must be an unsigned 64-bit integer. */
export function isScanCursor(cursor: string): boolean {
  return /^\d{1,20}$/.test(cursor) && BigInt(cursor) < 2n ** 64n;
}
