/**
 * @module
 * Runs the commands of one request: refuses what Upstash refuses, translates scripts, sends, and counts.
 *
 * 1. A refused command of a pipeline gives an error in its own place; the others run.
 * 2. A transaction with a refused command is discarded as a whole before anything is sent.
 */
import { type Command, runsScript } from "./command.ts";
import { type Access, promotes, refusal } from "./command-filter.ts";
import type { RedisConnection } from "./redis-connection.ts";
import { ScriptTranslator } from "./scripts/script-translator.ts";
import type { Translated } from "./scripts/translated-command.ts";
import { type ErrorReply, isErrorReply, type Reply } from "./wire/reply-json.ts";
import { decodeReply, isEncodedError } from "./wire/resp.ts";

/** A promoted replica that is started again must not follow its old primary. */
const REMEMBER: Command = { name: "CONFIG", args: ["REWRITE"] };
const NULL = Buffer.from("$-1\r\n");
const MULTI: Command = { name: "MULTI", args: [] };
const EXEC: Command = { name: "EXEC", args: [] };

/** `WAIT` with a longer timeout, or none, answers after this long with the count it has then. */
const WAIT_MAX_MS = 20_000;

/** Since the start or the last reset. */
export interface Counters {
  /** HTTP requests, whatever became of them. */
  requests: number;
  /** Commands sent to Redis: each one of a pipeline or transaction; a script is one, without its calls. */
  commands: number;
  /** Of these, EVAL*, EVALSHA* and FCALL*, and each XREADGROUP, which runs as a script. */
  scripts: number;
}

type Prepared =
  | { readonly kind: "send"; readonly translated: Translated }
  | { readonly kind: "refused"; readonly error: ErrorReply };

export class Executor {
  readonly #store: RedisConnection;
  readonly #counters: Counters;
  readonly #scripts = new ScriptTranslator();

  constructor(store: RedisConnection, counters: Counters) {
    this.#store = store;
    this.#counters = counters;
  }

  /** Resolves to its reply, an error reply included. Rejects with `StoreError`. */
  async one(command: Command, access: Access): Promise<Reply> {
    const prepared = this.#prepare(command, access);
    if (prepared.kind === "refused") return prepared.error;
    const [bytes = NULL] = await this.#send([prepared.translated.command]);
    if (promotes(command)) await this.#store.send([REMEMBER]);
    return restored(prepared.translated, decodeReply(bytes));
  }

  /** Resolves to a reply for each, in order; not atomic. Rejects with `StoreError`. */
  each(commands: readonly Command[], access: Access): Promise<readonly Reply[]> {
    return this.#each(commands, access, (item, bytes) => restored(item, decodeReply(bytes)));
  }

  /** As `each`, but the replies stay the bytes that Redis sent (`Upstash-Response-Format: resp2`). */
  eachAsBytes(commands: readonly Command[], access: Access): Promise<readonly Buffer[]> {
    return this.#each(commands, access, restoredBytes);
  }

  /** Resolves to a reply for each, or to one error when the transaction was discarded. */
  async transaction(
    commands: readonly Command[],
    access: Access,
  ): Promise<readonly Reply[] | ErrorReply> {
    const prepared: Translated[] = [];
    for (const command of commands) {
      const item = this.#prepare(command, access);
      if (item.kind === "refused") return item.error;
      prepared.push(item.translated);
    }
    const toSend = prepared.map(({ command }) => command);
    this.#count(toSend);
    const reply = decodeReply((await this.#store.send([MULTI, ...toSend, EXEC])).at(-1) ?? NULL);
    if (isErrorReply(reply)) return reply;
    if (!Array.isArray(reply))
      throw new Error(
        "Redis's EXEC reply is not a list. Check that the server is Redis 7.0 or newer.",
      );
    const replies: readonly Reply[] = reply;
    return prepared.map((item, index) => restored(item, replies[index] ?? null));
  }

  async #each<Result>(
    commands: readonly Command[],
    access: Access,
    read: (item: Pick<Translated, "restore">, bytes: Buffer) => Result,
  ): Promise<readonly Result[]> {
    const prepared = commands.map((command) => this.#prepare(command, access));
    const toSend = prepared.flatMap((item) =>
      item.kind === "send" ? [item.translated.command] : [],
    );
    const replies = (await this.#send(toSend)).values();
    return prepared.map((item) =>
      item.kind === "refused"
        ? read({}, errorBytes(item.error))
        : read(item.translated, replies.next().value ?? NULL),
    );
  }

  #send(commands: readonly Command[]): Promise<readonly Buffer[]> {
    this.#count(commands);
    const waits = commands.some(({ name }) => name === "WAIT");
    return waits ? this.#store.sendAlone(commands) : this.#store.send(commands);
  }

  /** Decides and translates, but sends nothing and counts nothing. */
  #prepare(command: Command, access: Access): Prepared {
    const { table } = this.#store;
    const error = refusal(command, access, table);
    if (error !== null) return { kind: "refused", error: { message: error } };
    const translated =
      command.name === "WAIT"
        ? { command: boundedWait(command) }
        : this.#scripts.translate(command, table);
    return { kind: "send", translated };
  }

  #count(commands: readonly Command[]): void {
    this.#counters.commands += commands.length;
    for (const command of commands) if (runsScript(command)) this.#counters.scripts += 1;
  }
}

function restored({ restore }: Pick<Translated, "restore">, reply: Reply): Reply {
  return restore === undefined ? reply : restore(reply);
}

function restoredBytes({ restore }: Pick<Translated, "restore">, bytes: Buffer): Buffer {
  if (restore === undefined) return bytes;
  const client = restore(isEncodedError(bytes) ? decodeReply(bytes) : bytes);
  if (isErrorReply(client)) return errorBytes(client);
  if (client === bytes || !Buffer.isBuffer(client)) return bytes;
  return Buffer.concat([Buffer.from(`$${client.length}\r\n`), client, Buffer.from("\r\n")]);
}

function errorBytes({ message }: ErrorReply): Buffer {
  return Buffer.from(`-${message.replaceAll(/[\r\n]+/g, " ")}\r\n`);
}

function boundedWait({ name, args }: Command): Command {
  const [replicas, timeout, ...rest] = args;
  const timeoutMs = Number(timeout);
  if (replicas === undefined || !Number.isInteger(timeoutMs) || timeoutMs < 0)
    return { name, args };
  const boundedMs = timeoutMs === 0 ? WAIT_MAX_MS : Math.min(timeoutMs, WAIT_MAX_MS);
  return { name, args: [replicas, String(boundedMs), ...rest] };
}
