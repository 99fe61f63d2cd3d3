/**
 * @module
 * Runs the commands of one request: rejects those that Upstash rejects, translates scripts, then sends and counts the
 * rest.
 *
 * 1. In a pipeline, a rejected command yields an error at its own position, and the others still run.
 * 2. A transaction with a rejected command is discarded entirely, before anything is sent.
 */

import { type Command, keyword, runsScript, type TranslatedCommand } from "./command.ts";
import { checkCommand, isPromotion, type Permissions } from "./command-filter.ts";
import type { RedisConnection } from "./redis-connection.ts";
import { ScriptTranslator } from "./scripts/script-translator.ts";
import { type ErrorReply, isErrorReply, type Reply } from "./wire/reply-json.ts";
import { decodeReply, isEncodedError } from "./wire/resp.ts";

/**
 * Persists the promotion of one of the stack's replicas, so that it does not follow its old primary after a restart.
 * A user's own server is left alone, because the rewrite would copy its replicas' credentials into `redis.conf`.
 */
const PERSIST_CONFIG: Command = { name: "CONFIG", args: ["REWRITE"] };
const REPLICATION_INFO: Command = { name: "INFO", args: ["replication"] };
const NULL = Buffer.from("$-1\r\n");
const MULTI: Command = { name: "MULTI", args: [] };
const EXEC: Command = { name: "EXEC", args: [] };

/**
 * The cap on the timeout of `WAIT`. A `WAIT` with a longer timeout, or with none, returns the current replica count
 * after this long.
 */
const WAIT_MAX_MS = 20_000;
/** Upstash reportedly ends a `SCAN` after this many keys, whatever its `COUNT`. */
const SCAN_COUNT_MAX = 1_000;

const BOUNDS = new Map([
  ["WAIT", boundedWait],
  ["SCAN", boundedScan],
]);

/** Counts since the start or the last reset. */
export interface Counters {
  /** HTTP requests, regardless of outcome. */
  requests: number;
  /**
   * Commands sent to Redis. Each command in a pipeline or transaction counts. A script counts as one, excluding the
   * commands it calls.
   */
  commands: number;
  /** How many of `commands` were EVAL*, EVALSHA* or FCALL*, including XREADGROUP, which runs as a script. */
  scripts: number;
}

type PreparedCommand =
  | { readonly kind: "send"; readonly translated: TranslatedCommand }
  | { readonly kind: "refused"; readonly error: ErrorReply };

export class Executor {
  readonly #store: RedisConnection;
  readonly #counters: Counters;
  readonly #scripts = new ScriptTranslator();

  constructor(store: RedisConnection, counters: Counters) {
    this.#store = store;
    this.#counters = counters;
  }

  /** Runs one command and resolves to its reply, which may be an error reply. Rejects with `StoreError`. */
  async single(command: Command, permissions: Permissions): Promise<Reply> {
    const isReplica = permissions.isReplica || (isPromotion(command) && (await this.#isReplica()));
    const prepared = this.#prepare(command, { ...permissions, isReplica });
    if (prepared.kind === "refused") return prepared.error;
    const [bytes = NULL] = await this.#send([prepared.translated.command]);
    if (permissions.isReplica && isPromotion(command)) await this.#store.send([PERSIST_CONFIG]);
    return toClientReply(prepared.translated, decodeReply(bytes));
  }

  /** Runs the commands as a non-atomic pipeline, and resolves to their replies in order. Rejects with `StoreError`. */
  pipeline(commands: readonly Command[], permissions: Permissions): Promise<readonly Reply[]> {
    return this.#pipeline(commands, permissions, (item, bytes) =>
      toClientReply(item, decodeReply(bytes)),
    );
  }

  /** Like `pipeline`, but returns the replies as raw bytes (`Upstash-Response-Format: resp2`). */
  pipelineAsBytes(
    commands: readonly Command[],
    permissions: Permissions,
  ): Promise<readonly Buffer[]> {
    return this.#pipeline(commands, permissions, toClientBytes);
  }

  /** Resolves to one reply per command, or to a single error if the transaction was discarded. */
  async transaction(
    commands: readonly Command[],
    permissions: Permissions,
  ): Promise<readonly Reply[] | ErrorReply> {
    const prepared: TranslatedCommand[] = [];
    for (const command of commands) {
      const item = this.#prepare(command, permissions);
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
    return prepared.map((item, index) => toClientReply(item, replies[index] ?? null));
  }

  async #pipeline<Result>(
    commands: readonly Command[],
    permissions: Permissions,
    read: (item: Pick<TranslatedCommand, "restore">, bytes: Buffer) => Result,
  ): Promise<readonly Result[]> {
    const prepared = commands.map((command) => this.#prepare(command, permissions));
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

  /** Asks the server each time, because a server that its user runs can change roles. */
  async #isReplica(): Promise<boolean> {
    const [info = NULL] = await this.#store.send([REPLICATION_INFO]);
    return info.includes("role:slave");
  }

  #send(commands: readonly Command[]): Promise<readonly Buffer[]> {
    this.#count(commands);
    const hasWait = commands.some(({ name }) => name === "WAIT");
    return hasWait ? this.#store.sendAlone(commands) : this.#store.send(commands);
  }

  /** Checks and translates a command without sending or counting it. */
  #prepare(command: Command, permissions: Permissions): PreparedCommand {
    const { table } = this.#store;
    const error = checkCommand(command, permissions, table);
    if (error !== null) return { kind: "refused", error: { message: error } };
    const bound = BOUNDS.get(command.name);
    const translated = bound
      ? { command: bound(command) }
      : this.#scripts.translate(command, table);
    return { kind: "send", translated };
  }

  #count(commands: readonly Command[]): void {
    this.#counters.commands += commands.length;
    for (const command of commands) if (runsScript(command)) this.#counters.scripts += 1;
  }
}

function toClientReply({ restore }: Pick<TranslatedCommand, "restore">, reply: Reply): Reply {
  return restore === undefined ? reply : restore(reply);
}

function toClientBytes({ restore }: Pick<TranslatedCommand, "restore">, bytes: Buffer): Buffer {
  if (restore === undefined) return bytes;
  const clientReply = restore(isEncodedError(bytes) ? decodeReply(bytes) : bytes);
  if (isErrorReply(clientReply)) return errorBytes(clientReply);
  if (clientReply === bytes || !Buffer.isBuffer(clientReply)) return bytes;
  return Buffer.concat([
    Buffer.from(`$${clientReply.length}\r\n`),
    clientReply,
    Buffer.from("\r\n"),
  ]);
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

/** The cursor is followed by pairs of an option and its value. */
function boundedScan(command: Command): Command {
  const args = command.args.map((arg, index) => {
    const isCount = index % 2 === 0 && keyword(command, index - 1) === "COUNT";
    const isTooMany = isCount && /^\d+$/.test(String(arg)) && Number(arg) > SCAN_COUNT_MAX;
    return isTooMany ? String(SCAN_COUNT_MAX) : arg;
  });
  return { ...command, args };
}
