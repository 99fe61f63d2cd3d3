/**
 * @module
 * The variables that the commands share with `edge-kv-patterns/testing`, which must not load their parsers. Most of them
 * point a Worker at its stores.
 */

export const STORE_VARIABLES = {
  redis: ["UPSTASH_REDIS_REST_URL", "UPSTASH_REDIS_REST_TOKEN"],
  "redis-nodes": ["REDIS_NODES", "REDIS_SHARDS"],
  postgres: ["DATABASE_URL"],
};

/**
 * Holds the store variables of an `exec` run as JSON. The individual variables cannot be trusted: a shell may have set
 * them for a deployment, and a test setup that loads `.env` may replace them.
 */
export const RUN_STORES_VARIABLE = "EDGE_KV_PATTERNS_STORES";

/** The variable that turns on the routes behind `exampleOnly`. */
export const EXAMPLES_VARIABLE = "KV_EXAMPLES";

/** Returns every store variable. The variables of a missing store are empty, which the library treats as unset. */
export function pickStoreVariables(from: Readonly<Record<string, string>>): Record<string, string> {
  const names = Object.values(STORE_VARIABLES).flat();
  return Object.fromEntries(names.map((name) => [name, from[name] ?? ""]));
}
