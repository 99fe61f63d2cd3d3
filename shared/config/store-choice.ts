/**
 * @module
 * Chooses between Redis and Durable Objects, for rate limits and for locks. Both default to Redis if any Redis is
 * configured, even partially: a forgotten token must not move their data to another store. The rate limiter
 * rejects that default if it also has its Durable Object. Like `read-binding.ts`, this
 * module does not import zod.
 */
import { type Bindings, type MalformedSetting, textRule, textSetting } from "./read-binding.ts";

const STORE_NAME_RULE = textRule({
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

/** Selects the store for rate-limit counters, from `RATE_LIMIT_STORE`. */
export function readLimitStore(env: Bindings): LimitStoreChoice {
  const setting = textSetting(env, "RATE_LIMIT_STORE", STORE_NAME_RULE);
  if (setting.kind === "malformed") return setting;
  if (setting.kind === "set") {
    return { kind: setting.value === "redis" ? "redis" : "objects", isExplicit: true };
  }
  const hasRedis = REDIS_SETTINGS.some(
    (name) => textSetting(env, name, STORE_NAME_RULE).kind !== "unset",
  );
  return { kind: hasRedis ? "redis" : "objects", isExplicit: false };
}

/**
 * Where distributed-lock stores its leases. They are always in the Durable Object of their lock space, and with `redis`
 * also in Redis. If `LOCK_STORE` is malformed, or locks use a Redis whose settings are malformed or incomplete, calls
 * fail with 503 `not_configured`.
 *
 * Without Redis, responses have the same fields: `redisKey` names a key that is never written, `redisNodes` is empty,
 * and `Kv-Cost` counts no round trip. A deployment that has no Redis at all sends no `Kv-Durability`.
 */
export type LockStoreChoice = { readonly kind: "redis" | "objects" } | MalformedSetting;

/** Returns undefined if `LOCK_STORE` is not set. */
export function readLockStore(env: Bindings): LockStoreChoice | undefined {
  const setting = textSetting(env, "LOCK_STORE", STORE_NAME_RULE);
  if (setting.kind === "unset") return undefined;
  if (setting.kind === "malformed") return setting;
  return { kind: setting.value === "redis" ? "redis" : "objects" };
}

/** Returns the effective lock store: the explicit choice, or else the default. */
export function resolveLockStore(config: {
  readonly lockStore: LockStoreChoice | undefined;
  readonly isWithoutRedis: boolean;
}): LockStoreChoice {
  return config.lockStore ?? { kind: config.isWithoutRedis ? "objects" : "redis" };
}
