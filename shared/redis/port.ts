/**
 * @module
 * The interface through which the patterns use a Redis database. Strings are UTF-8 text, so callers encode bytes as
 * base64 first (see `base64.ts`).
 *
 * Calls made in the same tick share a request, even through different ports. Each call still succeeds or fails
 * independently, and their order is not guaranteed: await a call before making another that depends on it.
 */
export type RedisReply = string | number | null | readonly RedisReply[];

export type RedisArgument = string | number;

/** A Lua script with its SHA-1. Only `defineScript` creates these. */
export interface Script {
  readonly source: string;
  readonly sha1: string;
  /** True for a `#!lua flags=no-writes,…` script, which replicas may run. */
  readonly isReadOnly: boolean;
}

export interface RedisCallOptions {
  /** The attempt's timeout for a nearby store. It is extended for a more distant store (see `store-link.ts`). */
  readonly timeoutMs?: number;
  /** Upper bound on the timeout, however distant the store is. The caller's deadline always applies as well. */
  readonly timeoutMaxMs?: number;
  /** Whether the caller fails open on a timeout (see `store-link.ts`). */
  readonly failsOpen?: boolean | undefined;
  /**
   * Allows a stale read, which a replica may serve. The reply may be slightly out of date, but the read costs one
   * command less.
   */
  readonly mayBeBehind?: true;
}

export interface RedisPort {
  /**
   * Sends a command, without retrying.
   *
   * @throws UpstreamError with outcome `not_applied` only if Redis rejected the command or it was never sent, and with
   * outcome `unknown` if the response was lost
   * @throws TypeError if `routing.ts` does not list the command
   */
  command(
    args: readonly [string, ...RedisArgument[]],
    options?: RedisCallOptions,
  ): Promise<RedisReply>;

  /**
   * Runs a script with EVALSHA, without retrying. If Redis has not cached the script, this falls back to EVAL, which
   * costs a second round trip.
   */
  script(
    script: Script,
    keys: readonly string[],
    args: readonly RedisArgument[],
    options?: RedisCallOptions,
  ): Promise<RedisReply>;
}
