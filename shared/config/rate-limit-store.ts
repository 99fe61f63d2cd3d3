/**
 * @module
 * Selects the store for rate-limit counters, from `RATE_LIMIT_STORE`. It defaults to Redis if any Redis is configured,
 * even partially: a forgotten token must not move the counters to another store. Like `read-binding.ts`, this does not
 * import zod.
 */
import { type Bindings, type MalformedSetting, textRule, textSetting } from "./read-binding.ts";

const STORE = textRule({
  form: /^(?:redis|durable-objects)$/,
  message: "it must be redis or durable-objects",
});

const REDIS_SETTINGS = [
  "UPSTASH_REDIS_REST_URL",
  "UPSTASH_REDIS_REST_TOKEN",
  "REDIS_NODES",
  "REDIS_SHARDS",
];

export type LimitStoreChoice =
  /** `isExplicit` is false if the store is a default, chosen by whether Redis is configured. */
  { readonly kind: "redis" | "objects"; readonly isExplicit: boolean } | MalformedSetting;

export function readLimitStore(env: Bindings): LimitStoreChoice {
  const setting = textSetting(env, "RATE_LIMIT_STORE", STORE);
  if (setting.kind === "malformed") return setting;
  if (setting.kind === "set") {
    return { kind: setting.value === "redis" ? "redis" : "objects", isExplicit: true };
  }
  const hasRedis = REDIS_SETTINGS.some((name) => textSetting(env, name, STORE).kind !== "unset");
  return { kind: hasRedis ? "redis" : "objects", isExplicit: false };
}
