/**
 * @module
 * Configuration that an isolate caches, such as that of a board or a topic.
 *
 * A script is given the cached configuration and compares it with the stored one in the same step in which it works.
 * When they differ it does nothing and returns the stored one. So a stale cache costs one round trip, and never leads
 * to a wrong result.
 *
 * An isolate that has nothing cached can send a guess instead of reading the configuration first. A script that
 * supports this works with the stored configuration if the guess covers it, and returns it along with its result.
 */
import type { Attempts, Expired } from "../kernel/attempts.ts";
import type { BoundedCache } from "../kernel/bounded-cache.ts";
import { UpstreamError } from "../kernel/errors.ts";
import type { RedisArgument, RedisCallOptions, RedisPort, RedisReply } from "./port.ts";
import { decodedRead, expired, list, nullable, text } from "./reply.ts";

/** How often one call may find its configuration outdated. */
export const CORRECTIONS_MAX = 3;

/** What a script answers instead of working: the cached configuration is outdated. */
export interface Stale {
  readonly kind: "stale";
  /** The stored configuration; null when there is none any more. */
  readonly text: string | null;
}

/** What `send` returns when the store corrected something else: it is called again with the same configuration. */
export interface Again {
  readonly kind: "again";
}

/** Reads what every such script may answer: `{ 'stale', configuration }`, or that a write came too late. */
export function staleOrExpired(reply: RedisReply): Stale | Expired {
  const [kind, stored] = list(reply);
  return kind === "stale" ? { kind, text: nullable(stored, text) } : expired(reply);
}

export interface CachedConfig<Config> {
  readonly cache: BoundedCache<Config>;
  /** Under which the cache has it. */
  readonly key: string;
  /** Reads the stored text. */
  readonly command: readonly [string, ...RedisArgument[]];
  readonly parse: (text: string) => Config;
  /** What `withConfig` sends when nothing is cached. Without it, the configuration is read first. */
  readonly guess?: (() => Config) | undefined;
}

export interface ConfigAccess {
  readonly redis: RedisPort;
  readonly attempts: Attempts;
}

/**
 * Calls `send` with the configuration until the store agrees with it; null when there is none.
 *
 * @throws UpstreamError when the store has not agreed after `CORRECTIONS_MAX` corrections: the configuration is being
 * replaced all the time
 */
export async function withConfig<Config, Reply extends { readonly kind: string }>(
  access: ConfigAccess,
  cached: CachedConfig<Config>,
  options: RedisCallOptions,
  send: (config: Config) => Promise<Reply | Stale | Again>,
): Promise<Reply | null> {
  let config: Config | null =
    cached.cache.get(cached.key, access.attempts.clock()) ??
    cached.guess?.() ??
    (await readConfig(access, cached, options));
  for (let corrections = 0; corrections <= CORRECTIONS_MAX; corrections += 1) {
    if (config === null) return null;
    const reply = await send(config);
    if (isAgain(reply)) continue;
    if (!isStale(reply)) return reply;
    config = await decodedRead(async () => rememberConfig(access, cached, reply.text));
  }
  throw neverAgreed();
}

export function neverAgreed(): UpstreamError {
  return new UpstreamError({ dependency: "redis", fault: "refused", outcome: "not_applied" });
}

function isStale(reply: { readonly kind: string }): reply is Stale {
  return reply.kind === "stale";
}

function isAgain(reply: { readonly kind: string }): reply is Again {
  return reply.kind === "again";
}

/** Asks the store, whatever is cached, and caches the answer. One round trip. */
export async function readConfig<Config>(
  access: ConfigAccess,
  cached: CachedConfig<Config>,
  options: RedisCallOptions,
): Promise<Config | null> {
  return await decodedRead(async () => {
    const reply = await access.redis.command(cached.command, options);
    return rememberConfig(access, cached, nullable(reply, text));
  });
}

/** Caches what the store has. @throws MalformedReply when this version cannot read it */
export function rememberConfig<Config>(
  { attempts }: Pick<ConfigAccess, "attempts">,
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
