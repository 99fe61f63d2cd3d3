/**
 * @module
 * Configuration that an isolate caches, such as that of a leaderboard or a topic.
 *
 * A script receives the cached configuration, and atomically compares it with the stored configuration before doing its
 * work. If they differ, the script does nothing and returns the stored configuration. A stale cache therefore costs one
 * round trip, and never leads to a wrong result.
 *
 * An isolate with an empty cache can send a guess instead of reading the configuration first. If the guess covers the
 * stored configuration, a script that supports guesses uses the stored one and returns it along with the result.
 */
import type { Attempts, Expired } from "../kernel/attempts.ts";
import type { BoundedCache } from "../kernel/bounded-cache.ts";
import { UpstreamError } from "../kernel/errors.ts";
import type { RedisArgument, RedisCallOptions, RedisPort, RedisReply } from "./port.ts";
import { decodedRead, expired, list, nullable, text } from "./reply.ts";

/** Maximum number of times that one call is retried with a corrected configuration. */
export const CORRECTIONS_MAX = 3;

/** A script's reply when the cached configuration is outdated. The script has done nothing. */
export interface StaleConfig {
  readonly kind: "stale";
  /** The stored configuration, or null if it has been deleted. */
  readonly text: string | null;
}

/**
 * Returned by `send` when the store corrected something other than the configuration. `send` is then called again with
 * the same configuration.
 */
export interface RetrySignal {
  readonly kind: "again";
}

/** Decodes the two replies that all such scripts share: `{ 'stale', configuration }` and `{ 'expired', now }`. */
export function decodeStaleOrExpired(reply: RedisReply): StaleConfig | Expired {
  const [kind, stored] = list(reply);
  return kind === "stale" ? { kind, text: nullable(stored, text) } : expired(reply);
}

export interface CachedConfig<Config> {
  readonly cache: BoundedCache<Config>;
  /** The configuration's key in `cache`. */
  readonly key: string;
  /** The Redis command that reads the stored configuration. */
  readonly command: readonly [string, ...RedisArgument[]];
  readonly parse: (text: string) => Config;
  /** Returns the configuration that `withConfig` sends on a cache miss. If omitted, the configuration is read first. */
  readonly guess?: (() => Config) | undefined;
}

export interface ConfigContext {
  readonly redis: RedisPort;
  readonly attempts: Attempts;
}

/**
 * Calls `send` until its configuration matches the stored one. Returns null if no configuration is stored.
 *
 * @throws UpstreamError if they still differ after `CORRECTIONS_MAX` corrections, which means that the configuration
 * keeps changing
 */
export async function withConfig<Config, Reply extends { readonly kind: string }>(
  context: ConfigContext,
  cached: CachedConfig<Config>,
  options: RedisCallOptions,
  send: (config: Config) => Promise<Reply | StaleConfig | RetrySignal>,
): Promise<Reply | null> {
  let config: Config | null =
    cached.cache.get(cached.key, context.attempts.clock()) ??
    cached.guess?.() ??
    (await readConfig(context, cached, options));
  for (let corrections = 0; corrections <= CORRECTIONS_MAX; corrections += 1) {
    if (config === null) return null;
    const reply = await send(config);
    if (isRetrySignal(reply)) continue;
    if (!isStale(reply)) return reply;
    config = await decodedRead(async () => cacheConfig(context, cached, reply.text));
  }
  throw unstableConfigError();
}

export function unstableConfigError(): UpstreamError {
  return new UpstreamError({ dependency: "redis", fault: "refused", outcome: "not_applied" });
}

function isStale(reply: { readonly kind: string }): reply is StaleConfig {
  return reply.kind === "stale";
}

function isRetrySignal(reply: { readonly kind: string }): reply is RetrySignal {
  return reply.kind === "again";
}

/** Reads the configuration from the store, bypassing the cache, and then caches it. Costs one round trip. */
export async function readConfig<Config>(
  context: ConfigContext,
  cached: CachedConfig<Config>,
  options: RedisCallOptions,
): Promise<Config | null> {
  return await decodedRead(async () => {
    const reply = await context.redis.command(cached.command, options);
    return cacheConfig(context, cached, nullable(reply, text));
  });
}

/**
 * Parses and caches the stored configuration.
 *
 * @throws MalformedReply if this version cannot parse it
 */
export function cacheConfig<Config>(
  { attempts }: Pick<ConfigContext, "attempts">,
  { cache, key, parse }: CachedConfig<Config>,
  stored: string | null,
): Config | null {
  if (stored === null) {
    cache.delete(key);
    return null;
  }
  const config = parse(stored);
  cache.set(key, config, attempts.clock());
  return config;
}
