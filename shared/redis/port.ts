/**
 * @module
 * What the patterns need of one Redis database. Strings are UTF-8 text; bytes are encoded as base64 before (`base64.ts`).
 *
 * Calls that are made in the same tick share a request, even through different ports. Each still succeeds or fails by itself,
 * and their order is not guaranteed: await a call before one that depends on it.
 */
export type RedisReply = string | number | null | readonly RedisReply[];

export type RedisArgument = string | number;

/** A Lua script, its SHA-1, and whether replicas may run it. Made by `defineScript` only. */
export interface Script {
  readonly source: string;
  readonly sha1: string;
  /** True for `#!lua flags=no-writes,…`: then replicas may run it. */
  readonly isReadOnly: boolean;
}

export interface RedisCallOptions {
  /** Timeout of this attempt if the store is nearby. One that is farther away gets longer (`store-link.ts`). */
  readonly timeoutMs?: number;
  /** The longest wait, however far away the store is. The caller's deadline always applies as well. */
  readonly timeoutMaxMs?: number;
  /** The caller treats a timeout as permission (`store-link.ts`). */
  readonly failsOpen?: boolean | undefined;
  /** The reply to a reading command may be a moment old: then it costs one command less. */
  readonly mayBeBehind?: true;
}

export interface RedisPort {
  /**
   * Sends one command once.
   *
   * @throws UpstreamError with the outcome `not_applied` only if Redis has refused the command or it was never sent;
   * when the response is lost, with `unknown`.
   * @throws TypeError if `routing.ts` does not list the command
   */
  command(
    args: readonly [string, ...RedisArgument[]],
    options?: RedisCallOptions,
  ): Promise<RedisReply>;

  /** Runs a script once: EVALSHA, and EVAL when Redis does not know it yet (a second round trip). */
  script(
    script: Script,
    keys: readonly string[],
    args: readonly RedisArgument[],
    options?: RedisCallOptions,
  ): Promise<RedisReply>;
}
