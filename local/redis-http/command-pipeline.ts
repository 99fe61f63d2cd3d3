/**
 * @module
 * Sends commands over one connection, and matches replies to them by their order.
 *
 * ioredis opens the connection and logs in. The commands do not go through it: it cannot pass on a reply as bytes, and
 * it needs more CPU time for a command than all of this.
 */
import type { Socket } from "node:net";
import type { Command } from "./command.ts";
import { encodeCommands, ReplySplitter } from "./wire/resp.ts";

/** What may wait for a store that does not keep up; beyond it, commands are refused unsent. */
const COMMANDS_WAITING_MAX = 500_000;
const UNSENT_MAX_BYTES = 64 * 1024 * 1024;
/** A call ends at most this part of its time too late. */
const LATE_PART = 1 / 30;

/**
 * - `down`: nothing was sent.
 * - `lost`: sent, and the connection died before the reply: it may have been applied.
 * - `slow`: sent, and no reply came in time: it may have been applied, or be applied later.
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
  /** Oldest first. One that has timed out stays until its replies have come, so that no other gets them. */
  readonly #calls: Call[] = [];
  #commandsWaiting = 0;

  /** Takes over the socket of a ready connection, until that closes. */
  constructor(socket: Socket, replyWithinMs: number) {
    this.#socket = socket;
    const splitter = new ReplySplitter();
    const watch = setInterval(() => this.#giveUp(replyWithinMs), replyWithinMs * LATE_PART).unref();
    socket.removeAllListeners("data");
    socket.on("data", (chunk: Buffer) => {
      for (const reply of splitter.take(chunk)) this.#take(reply);
    });
    socket.once("close", () => {
      clearInterval(watch);
      const lost = new StoreError("lost", "the connection to Redis was lost before its reply");
      for (const { reject } of this.#calls.splice(0)) reject(lost);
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
      const waiting = this.#commandsWaiting + commands.length;
      if (waiting > COMMANDS_WAITING_MAX || socket.writableLength > UNSENT_MAX_BYTES) {
        throw new StoreError("down", "too many commands are queued for this node's Redis");
      }
      if (commands.length === 0) return resolve([]);
      this.#commandsWaiting = waiting;
      const sentAtMs = performance.now();
      this.#calls.push({ commands: commands.length, replies: [], sentAtMs, resolve, reject });
      // Gathers what is written in one turn of the event loop into one write.
      if (socket.writableCorked === 0) {
        socket.cork();
        setImmediate(() => socket.uncork());
      }
      for (const part of encodeCommands(commands)) socket.write(part);
    });
  }

  #take(reply: Buffer): void {
    const [call] = this.#calls;
    if (call === undefined) return;
    this.#commandsWaiting -= 1;
    if (call.replies.push(reply) < call.commands) return;
    this.#calls.shift();
    call.resolve(call.replies);
  }

  #giveUp(afterMs: number): void {
    const lastMs = performance.now() - afterMs;
    let slow: StoreError | undefined;
    for (const { sentAtMs, reject } of this.#calls) {
      if (sentAtMs > lastMs) return;
      slow ??= new StoreError("slow", "Redis did not respond in time");
      reject(slow);
    }
  }
}
