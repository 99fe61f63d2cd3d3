/**
 * @module
 * Cloudflare takes at most 5 KB in one variable. A longer list continues in further ones, and the Worker reads them
 * together: `API_KEYS`, `API_KEYS_2`, `API_KEYS_3`, …
 */

export const VARIABLE_MAX_BYTES = 5 * 1024;
const PARTS_MAX = 16;

/** The lists that can continue. */
export const CONTINUED_LISTS: readonly string[] = [
  "API_KEYS",
  "REDIS_NODES",
  "REDIS_SHARDS",
  "CORS_ORIGINS",
  "SESSION_ORIGINS",
  "WEBHOOKS",
];

/** The variables of a list, in the order in which they are read. */
export function partNames(list: string): readonly string[] {
  return Array.from({ length: PARTS_MAX }, (_, index) =>
    index === 0 ? list : `${list}_${index + 1}`,
  );
}
