/**
 * @module
 * The connection to one redis-server, over RESP.
 *
 * 1. The commands of one call are written together and in order, so that two MULTI..EXEC blocks never mix.
 * 2. A command is sent at most once. If the connection breaks before its reply, that is a `lost` error. While the server
 *    is away, nothing is queued.
 * 3. Replies stay bytes: none is turned into text or an object here.
 * 4. When the server is back, the connection is, too, within `RECONNECT_EVERY_MS`.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { Redis, type RedisOptions } from "ioredis";
import type { Command } from "./command.ts";
import { CommandPipeline, StoreError } from "./command-pipeline.ts";
import { type CommandTable, readCommandTable } from "./command-table.ts";
import { decodeReply } from "./wire/resp.ts";

const RECONNECT_EVERY_MS = 100;
const READY_POLL_MS = 10;
/** A request to a store that is paused or stuck ends after this. */
const REPLY_WITHIN_MS = 30_000;
const CONNECT_WITHIN_MS = 2_000;

export type RedisAddress =
  | { readonly host: string; readonly port: number; readonly password?: string }
  /** `redis://` or `rediss://`, with user, password and database as far as needed. */
  | { readonly url: string };

export class RedisConnection {
  readonly #address: RedisAddress;
  readonly #replyWithinMs: number;
  readonly #redis: Redis;
  #channel: CommandPipeline | null = null;
  #table: CommandTable | null = null;
  #trouble = "not connected yet";

  /** Starts to connect; see `ready`. */
  constructor(address: RedisAddress, options: { readonly replyWithinMs?: number } = {}) {
    this.#address = address;
    this.#replyWithinMs = options.replyWithinMs ?? REPLY_WITHIN_MS;
    this.#redis = this.#connection({ retryStrategy: () => RECONNECT_EVERY_MS });
    this.#redis.on("ready", () => {
      this.#channel = new CommandPipeline(this.#redis.stream, this.#replyWithinMs);
      void this.#readTable(this.#channel);
    });
  }

  /** Whether a command would be sent now. */
  get isReady(): boolean {
    return this.#channel?.isOpen === true && this.#table !== null;
  }

  /** What the server says about its commands. Throws `StoreError` while it was never reached. */
  get table(): CommandTable {
    if (this.#table === null) throw this.#down();
    return this.#table;
  }

  /** Resolves to whether the server was reached within `waitMs`. */
  async ready(waitMs: number): Promise<boolean> {
    const endsAtMs = performance.now() + waitMs;
    while (!this.isReady && performance.now() < endsAtMs) await sleep(READY_POLL_MS);
    return this.isReady;
  }

  /** Resolves to the bytes of each reply, error replies included; not atomic. Throws or rejects with `StoreError`. */
  send(commands: readonly Command[]): Promise<readonly Buffer[]> {
    if (this.#channel === null || !this.isReady) throw this.#down();
    return this.#channel.send(commands);
  }

  /** As `send`, over a connection of its own: for commands that would make the others wait. */
  async sendAlone(commands: readonly Command[]): Promise<readonly Buffer[]> {
    const redis = await this.dedicated();
    try {
      return await new CommandPipeline(redis.stream, this.#replyWithinMs).send(commands);
    } finally {
      redis.disconnect();
    }
  }

  /** A ready connection that does not reconnect; the caller disconnects it. Rejects with `StoreError`. */
  async dedicated(): Promise<Redis> {
    if (!this.isReady) throw this.#down();
    const redis = this.#connection({ lazyConnect: true, retryStrategy: () => null });
    try {
      await redis.connect();
    } catch {
      redis.disconnect();
      throw this.#down();
    }
    return redis;
  }

  close(): void {
    this.#redis.disconnect();
  }

  #down(): StoreError {
    return new StoreError("down", `this node's Redis is unreachable (${this.#trouble})`);
  }

  #connection(more: RedisOptions): Redis {
    const options: RedisOptions = {
      connectTimeout: CONNECT_WITHIN_MS,
      maxLoadingRetryTime: RECONNECT_EVERY_MS,
      commandTimeout: this.#replyWithinMs,
      disableClientInfo: true,
      enableOfflineQueue: false,
      autoResendUnfulfilledCommands: false,
      autoResubscribe: false,
      maxRetriesPerRequest: 0,
      stringNumbers: true,
      ...more,
    };
    const address = this.#address;
    const redis =
      "url" in address ? new Redis(address.url, options) : new Redis({ ...address, ...options });
    redis.on("error", (error: Error) => {
      this.#trouble = error.message;
    });
    return redis;
  }

  async #readTable(channel: CommandPipeline): Promise<void> {
    try {
      const replies = await channel.send([{ name: "COMMAND", args: [] }]);
      this.#table = readCommandTable(replies.map(decodeReply)[0] ?? null);
    } catch (error) {
      this.#trouble = error instanceof Error ? error.message : String(error);
    }
  }
}
