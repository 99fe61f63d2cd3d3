/**
 * @module
 * Decides whether a command may be sent. Whatever Upstash rejects over REST is rejected here too, so that the problem
 * shows up during development. Commands that block, or that change the state of the shared connection, never reach
 * Redis.
 *
 * Source: upstash.com/docs/redis/features/restapi, with its compatibility table and command list.
 */
import { type Command, keyword } from "./command.ts";
import type { CommandInfo, CommandTable } from "./command-table.ts";

export interface Permissions {
  readonly readOnly: boolean;
  /**
   * Whether the node is a replica. Upstash exposes no replicas, but a self-hosted replica may be promoted, so
   * `REPLICAOF NO ONE` is allowed on one.
   */
  readonly isReplica?: boolean;
}

const words = (text: string): readonly string[] => text.split(" ");

const UNAVAILABLE_COMMANDS = new Set([
  ...words("AUTH HELLO QUIT RESET SELECT"),
  ...words("MULTI EXEC DISCARD WATCH UNWATCH"),
  ...words(
    "SUBSCRIBE UNSUBSCRIBE PSUBSCRIBE PUNSUBSCRIBE SSUBSCRIBE SUNSUBSCRIBE SPUBLISH MONITOR",
  ),
  ...words("BLMOVE BLMPOP BLPOP BRPOP BRPOPLPUSH BZMPOP BZPOPMAX BZPOPMIN WAITAOF"),
  ...words("CLUSTER READONLY READWRITE ASKING"),
  ...words(
    "ACL BGREWRITEAOF BGSAVE DEBUG FAILOVER LASTSAVE LATENCY LOLWUT MODULE PFDEBUG PFSELFTEST",
  ),
  ...words(
    "PSYNC REPLCONF REPLICAOF RESTORE-ASKING ROLE SAVE SHUTDOWN SLAVEOF SLOWLOG SWAPDB SYNC",
  ),
  ...words("LCS MIGRATE MOVE OBJECT SORT SORT_RO SUBSTR XSETID"),
]);

/** Commands for which only the listed subcommands are available. */
const ALLOWED_SUBCOMMANDS: ReadonlyMap<string, readonly string[]> = new Map([
  ["CLIENT", ["SETINFO"]],
  ["CONFIG", ["GET"]],
  ["MEMORY", ["USAGE"]],
  ["SCRIPT", ["EXISTS", "FLUSH", "KILL", "LOAD"]],
  ["FUNCTION", ["DELETE", "FLUSH", "KILL", "LIST", "LOAD", "STATS"]],
]);

/** Upstash commands that Redis 7.0 lacks, each with the Redis version that adds it, if any. */
const NEWER_COMMANDS: readonly (readonly [RegExp, string | null])[] = [
  [/^H(P?EXPIRE(AT|TIME)?|PERSIST|P?TTL)$/, "7.4"],
  [/^(JSON\..+|HGETDEL|HGETEX|HSETEX)$/, "8.0"],
  [/^X(ACKDEL|DELEX)$/, "8.2"],
  [/^AR[A-Z]+$/, "8.8"],
  [/^(SEARCH|VECTOR)\..+$/, null],
];

const READ_ONLY_DENYLIST = new Set(["KEYS", "SCAN"]);
const READ_ONLY_ALLOWLIST = new Set(["PING", "ECHO", "TIME", "EVAL_RO", "EVALSHA_RO", "FCALL_RO"]);

/** Returns the error with which to reject the command, or `null` if it may be sent. */
export function checkCommand(
  command: Command,
  permissions: Permissions,
  table: CommandTable,
): string | null {
  const { name } = command;
  if (permissions.isReplica && !permissions.readOnly && isPromotion(command)) return null;
  if (UNAVAILABLE_COMMANDS.has(name)) return unavailableError(name);
  const subcommands = ALLOWED_SUBCOMMANDS.get(name);
  if (subcommands !== undefined && !subcommands.includes(keyword(command, 0))) {
    return unavailableError(`${name} ${keyword(command, 0)}`.trim());
  }
  if (name.startsWith("XREAD") && isBlocking(command)) return unavailableError(`${name} BLOCK`);
  const missing = table.has(name.toLowerCase()) ? null : missingLocallyError(name);
  if (missing !== null) return missing;
  if (permissions.readOnly && !isAllowedReadOnly(name, table.get(name.toLowerCase()))) {
    return `NOPERM this user has no permissions to run the '${name.toLowerCase()}' command or its subcommand`;
  }
  return null;
}

/** Whether the command is `REPLICAOF NO ONE`. */
export function isPromotion(command: Command): boolean {
  return (
    command.name === "REPLICAOF" && keyword(command, 0) === "NO" && keyword(command, 1) === "ONE"
  );
}

function unavailableError(what: string): string {
  return `ERR Command is not available: '${what}'. See https://upstash.com/docs/redis/overall/rediscompatibility for details`;
}

function missingLocallyError(name: string): string | null {
  const [, version] = NEWER_COMMANDS.find(([names]) => names.test(name)) ?? [];
  if (version === undefined) return null;
  const remedy =
    version === null
      ? "It cannot be used offline"
      : `Install Redis ${version} or newer${name.startsWith("JSON") ? " with its JSON module" : ""}`;
  return `ERR unknown command '${name}': Upstash has it, but the Redis on this machine does not. ${remedy}`;
}

/** Looks for BLOCK only before STREAMS, because the keys after it may have any name. */
function isBlocking(command: Command): boolean {
  for (let index = 0; index < command.args.length; index += 1) {
    const word = keyword(command, index);
    if (word === "STREAMS") return false;
    if (word === "BLOCK") return true;
    if (word === "GROUP") index += 2;
  }
  return false;
}

/** Whether a read-only token may run the command. Unknown commands pass, so that Redis itself reports them. */
function isAllowedReadOnly(name: string, info: CommandInfo | undefined): boolean {
  if (READ_ONLY_ALLOWLIST.has(name)) return true;
  if (READ_ONLY_DENYLIST.has(name)) return false;
  return info === undefined || (info.categories.has("read") && !info.flags.has("write"));
}
