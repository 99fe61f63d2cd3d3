/**
 * @module
 * Sends commands over one connection, and matches replies to them in order.
 *
 * ioredis only opens the connection and authenticates. The commands bypass it, because it cannot return a reply as raw
 * bytes and uses more CPU time per command than this whole module.
 */
import type { Socket } from "node:net";
import type { Command } from "./command.ts";
import { encodeCommands, ReplySplitter } from "./wire/resp.ts";

/** Limits on the backlog of a slow store. Beyond them, commands are rejected without being sent. */
const PENDING_COMMANDS_MAX = 500_000;
const UNSENT_MAX_BYTES = 64 * 1024 * 1024;
/**
 * How often timeouts are checked, as a fraction of the timeout. This is also the most by which a timeout can fire late.
 */
const TIMEOUT_CHECK_FRACTION = 1 / 30;

/**
 * - `down`: nothing was sent.
 * - `lost`: the connection closed before the reply, so the command may have been applied.
 * - `slow`: no reply arrived in time, so the command may have been applied, or may still be.
 */
export type StoreFailure = "down" | "lost" | "slow";

export class StoreError extends Error {
  readonly failure: StoreFailure;

  constructor(failure: StoreFailure, message: string) {
    super(message);
    this.name = "StoreError";
    this.failure = failure;
  }
}

interface Call {
  readonly commands: number;
  readonly replies: Buffer[];
  readonly sentAtMs: number;
  readonly resolve: (replies: readonly Buffer[]) => void;
  readonly reject: (error: StoreError) => void;
}

export class CommandPipeline {
  readonly #socket: Socket;
  /**
   * Pending calls, oldest first. A call that has timed out stays until its replies arrive, so that they are not matched
   * to another call.
   */
  readonly #calls: Call[] = [];
  #pendingCommands = 0;

  /** Takes over the socket of a ready connection until it closes. */
  constructor(socket: Socket, replyTimeoutMs: number) {
    this.#socket = socket;
    const splitter = new ReplySplitter();
    const timeoutTimer = setInterval(
      () => this.#rejectTimedOut(replyTimeoutMs),
      replyTimeoutMs * TIMEOUT_CHECK_FRACTION,
    ).unref();
    socket.removeAllListeners("data");
    socket.on("data", (chunk: Buffer) => {
      for (const reply of splitter.take(chunk)) this.#onReply(reply);
    });
    socket.once("close", () => {
      clearInterval(timeoutTimer);
      const lostError = new StoreError("lost", "the connection to Redis was lost before its reply");
      for (const { reject } of this.#calls.splice(0)) reject(lostError);
    });
  }

  get isOpen(): boolean {
    return this.#socket.writable;
  }

  /** Resolves to the bytes of each reply. Rejects with `StoreError`. */
  send(commands: readonly Command[]): Promise<readonly Buffer[]> {
    return new Promise((resolve, reject) => {
      const socket = this.#socket;
      if (!this.isOpen) {
        throw new StoreError("down", "the connection to this node's Redis is closed");
      }
      const waiting = this.#pendingCommands + commands.length;
      if (waiting > PENDING_COMMANDS_MAX || socket.writableLength > UNSENT_MAX_BYTES) {
        throw new StoreError("down", "too many commands are queued for this node's Redis");
      }
      if (commands.length === 0) return resolve([]);
      this.#pendingCommands = waiting;
      const sentAtMs = performance.now();
      this.#calls.push({ commands: commands.length, replies: [], sentAtMs, resolve, reject });
      // Coalesce all writes in this turn of the event loop.
      if (socket.writableCorked === 0) {
        socket.cork();
        setImmediate(() => socket.uncork());
      }
      for (const part of encodeCommands(commands)) socket.write(part);
    });
  }

  #onReply(reply: Buffer): void {
    const [call] = this.#calls;
    if (call === undefined) return;
    this.#pendingCommands -= 1;
    if (call.replies.push(reply) < call.commands) return;
    this.#calls.shift();
    call.resolve(call.replies);
  }

  #rejectTimedOut(timeoutMs: number): void {
    const cutoffMs = performance.now() - timeoutMs;
    let timeoutError: StoreError | undefined;
    for (const { sentAtMs, reject } of this.#calls) {
      if (sentAtMs > cutoffMs) return;
      timeoutError ??= new StoreError("slow", "Redis did not respond in time");
      reject(timeoutError);
    }
  }
}
