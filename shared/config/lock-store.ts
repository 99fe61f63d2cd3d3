/**
 * @module
 * Where distributed-lock stores its leases. Leases are always stored in the Durable Object of their lock space, and by
 * default also in Redis if one is configured. `LOCK_STORE` makes the choice explicit. If it is malformed, or locks use
 * a Redis whose settings are malformed or incomplete, calls fail with 503 `not_configured`.
 *
 * Without Redis, responses have the same fields: `redisKey` names a key that is never written, `redisNodes` is empty,
 * and `Kv-Cost` counts no round trip. A deployment that has no Redis at all sends no `Kv-Durability`.
 */
import { type Bindings, type MalformedSetting, textRule, textSetting } from "./read-binding.ts";

const STORE = textRule({
  form: /^(?:redis|durable-objects)$/,
  message: "it must be redis or durable-objects",
});

export type LockStoreChoice = { readonly kind: "redis" | "objects" } | MalformedSetting;

/** Returns undefined if `LOCK_STORE` is not set. */
export function readLockStore(env: Bindings): LockStoreChoice | undefined {
  const setting = textSetting(env, "LOCK_STORE", STORE);
  if (setting.kind === "unset") return undefined;
  if (setting.kind === "malformed") return setting;
  return { kind: setting.value === "redis" ? "redis" : "objects" };
}

/**
 * Returns the effective lock store. A partially configured Redis counts as present, so that a forgotten token cannot
 * move the locks to another store.
 */
export function resolveLockStore(config: {
  readonly lockStore: LockStoreChoice | undefined;
  readonly isWithoutRedis: boolean;
}): LockStoreChoice {
  return config.lockStore ?? { kind: config.isWithoutRedis ? "objects" : "redis" };
}
