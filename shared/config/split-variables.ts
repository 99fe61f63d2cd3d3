/**
 * @module
 * Cloudflare limits a variable to 5 KB. A longer list is split across numbered variables, which the Worker
 * concatenates: `API_KEYS`, `API_KEYS_2`, `API_KEYS_3`, …
 */

export const VARIABLE_MAX_BYTES = 5 * 1024;
const PARTS_MAX = 16;

/** The lists that may be split across several variables. */
export const SPLITTABLE_LISTS: readonly string[] = [
  "API_KEYS",
  "REDIS_NODES",
  "REDIS_SHARDS",
  "CORS_ORIGINS",
  "SESSION_ORIGINS",
  "WEBHOOKS",
];

/** Returns the names of a list's variables, in the order in which they are read. */
export function partNames(list: string): readonly string[] {
  return Array.from({ length: PARTS_MAX }, (_, index) =>
    index === 0 ? list : `${list}_${index + 1}`,
  );
}
