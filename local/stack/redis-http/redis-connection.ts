/**
 * @module
 * The connection to one redis-server, over RESP.
 *
 * 1. The commands of one call are written together and in order, so two MULTI..EXEC blocks never interleave.
 * 2. A command is sent at most once. If the connection breaks before the reply, the call fails with a `lost` error.
 *    Nothing is queued while the server is unavailable.
 * 3. Replies are returned as raw bytes, without decoding.
 * 4. Once the server is back, the connection is restored within `RECONNECT_INTERVAL_MS`.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { Redis, type RedisOptions } from "ioredis";
import { afterUnstalled } from "../unstalled-timer.ts";
import type { Command } from "./command.ts";
import { CommandPipeline, StoreError } from "./command-pipeline.ts";
import { type CommandTable, readCommandTable } from "./command-table.ts";
import { decodeReply } from "./wire/resp.ts";

const RECONNECT_INTERVAL_MS = 100;
const READY_POLL_MS = 10;
/** The timeout for a request to a paused or stuck store. */
const REPLY_TIMEOUT_MS = 30_000;
const CONNECT_TIMEOUT_MS = 2_000;

export type RedisAddress =
  | { readonly host: string; readonly port: number; readonly password?: string }
  /** A `redis://` or `rediss://` URL, with user, password and database if needed. */
  | { readonly url: string };

export class RedisConnection {
  readonly #address: RedisAddress;
  readonly #redis: Redis;
  #pipeline: CommandPipeline | null = null;
  #table: CommandTable | null = null;
  #lastError = "not connected yet";

  /** Starts connecting. Use `ready` to wait for the connection. */
  constructor(address: RedisAddress) {
    this.#address = address;
    this.#redis = this.#createConnection({ retryStrategy: () => RECONNECT_INTERVAL_MS });
    this.#redis.on("ready", () => {
      this.#pipeline = new CommandPipeline(this.#redis.stream, REPLY_TIMEOUT_MS);
      void this.#readTable(this.#pipeline);
    });
  }

  /** Whether a command would be sent now. */
  get isReady(): boolean {
    return this.#pipeline?.isOpen === true && this.#table !== null;
  }

  /** The server's command table. Throws `StoreError` if the server has never been reached. */
  get table(): CommandTable {
    if (this.#table === null) throw this.#unreachableError();
    return this.#table;
  }

  /** Resolves to whether the server was reached within `waitMs`. */
  async ready(waitMs: number): Promise<boolean> {
    let hasTimedOut = false;
    const timer = afterUnstalled(waitMs, () => {
      hasTimedOut = true;
    });
    while (!this.isReady && !hasTimedOut) await sleep(READY_POLL_MS);
    timer.cancel();
    return this.isReady;
  }

  /**
   * Sends the commands non-atomically, and resolves to the bytes of each reply, including error replies. Throws or
   * rejects with `StoreError`.
   */
  send(commands: readonly Command[]): Promise<readonly Buffer[]> {
    if (this.#pipeline === null || !this.isReady) throw this.#unreachableError();
    return this.#pipeline.send(commands);
  }

  /** Like `send`, but on a dedicated connection, for commands that would block the others. */
  async sendAlone(commands: readonly Command[]): Promise<readonly Buffer[]> {
    const redis = await this.dedicated();
    try {
      return await new CommandPipeline(redis.stream, REPLY_TIMEOUT_MS).send(commands);
    } finally {
      redis.disconnect();
    }
  }

  /** Opens a new connection that does not reconnect. The caller must disconnect it. Rejects with `StoreError`. */
  async dedicated(): Promise<Redis> {
    if (!this.isReady) throw this.#unreachableError();
    const redis = this.#createConnection({ lazyConnect: true, retryStrategy: () => null });
    try {
      await redis.connect();
    } catch {
      redis.disconnect();
      throw this.#unreachableError();
    }
    return redis;
  }

  close(): void {
    this.#redis.disconnect();
  }

  #unreachableError(): StoreError {
    return new StoreError("down", `this node's Redis is unreachable (${this.#lastError})`);
  }

  #createConnection(overrides: Pick<RedisOptions, "lazyConnect" | "retryStrategy">): Redis {
    const options = {
      // `CommandPipeline` reads the socket itself, and understands only RESP2.
      protocol: 2,
      connectTimeout: CONNECT_TIMEOUT_MS,
      maxLoadingRetryTime: RECONNECT_INTERVAL_MS,
      commandTimeout: REPLY_TIMEOUT_MS,
      disableClientInfo: true,
      enableOfflineQueue: false,
      autoResendUnfulfilledCommands: false,
      autoResubscribe: false,
      maxRetriesPerRequest: 0,
      stringNumbers: true,
      ...overrides,
    } satisfies RedisOptions;
    const address = this.#address;
    const redis =
      "url" in address ? new Redis(address.url, options) : new Redis({ ...address, ...options });
    redis.on("error", (error: Error) => {
      this.#lastError = error.message;
    });
    return redis;
  }

  async #readTable(channel: CommandPipeline): Promise<void> {
    try {
      const replies = await channel.send([{ name: "COMMAND", args: [] }]);
      this.#table = readCommandTable(replies.map(decodeReply)[0] ?? null);
    } catch (error) {
      this.#lastError = error instanceof Error ? error.message : String(error);
    }
  }
}
