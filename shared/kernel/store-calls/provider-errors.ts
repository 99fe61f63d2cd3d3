/**
 * @module
 * Logs the text of errors that an adapter does not recognize. Providers use messages that they do not document, and
 * without the text an operator sees only an outage.
 *
 * A message may repeat users' data, so quoted passages and every word that occurs in the request are masked. The
 * exceptions are what a diagnosis needs: the name of a known command, and a line number in a script.
 */
import { boundedCache } from "../bounded-cache.ts";

const TEXT_LENGTH_MAX = 300;
const MASK = "***";

/** From an opening quote to the quote that ends a word, or else to the end of the text. */
const QUOTED = /(?<![\p{L}\p{N}])(["'`]).*?(?:\1(?![\p{L}\p{N}])|$)/gsu;
const WORD = /[\p{L}\p{N}]+/gu;

/** The Redis commands and subcommands that the patterns send, also from scripts. */
const COMMAND_NAMES = `CREATE DECRBY DEL DELCONSUMER DESTROY ECHO EVAL EVALSHA EVALSHA_RO EVAL_RO EXISTS GET GETDEL
  GETEX GROUPS HDEL HEXISTS HGET HGETALL HINCRBY HKEYS HLEN HMGET HSCAN HSET HVALS INCR INCRBY INFO MGET MSET PERSIST
  PEXPIRE PEXPIREAT PEXPIRETIME PING PTTL REPLICAOF SADD SCAN SCARD SET SETID SMEMBERS SMISMEMBER SREM TIME TYPE
  UNLINK WAIT XACK XADD XCLAIM XDEL XGROUP XINFO XLEN XPENDING XRANGE XREAD XREADGROUP XTRIM ZADD ZCARD ZCOUNT ZMSCORE
  ZRANGE ZRANGEBYLEX ZRANGEBYSCORE ZRANK ZREM ZREMRANGEBYSCORE ZSCORE`;
const SCRIPT_LINE = /^@?(user_script:\d+)[:.]?$/;

/** A word of this length is also masked if it is only part of a word in the request, because it may be truncated. */
const PARTIAL_MATCH_LENGTH_MIN = 4;

/** Each message is logged once a minute, however many calls fail with it. */
const recentlyLogged = /* @__PURE__ */ boundedCache<true>({ entriesMax: 100, ttlMs: 60_000 });

export interface ProviderError {
  /** The subject of the log line, such as "The Redis database https://…". */
  readonly provider: string;
  readonly text: string;
  /** The request's keys, values and credentials. */
  readonly privateValues?: readonly unknown[];
}

export function logProviderError(
  { provider, text, privateValues = [] }: ProviderError,
  nowMs: number,
): void {
  const masked = maskUserData(text, privateValues);
  // Counters and request ids make no new message.
  const key = `${provider} ${masked.replaceAll(/\S+/g, (token) => (/\d/.test(token) ? "" : token))}`;
  if (recentlyLogged.get(key, nowMs)) return;
  recentlyLogged.set(key, true, nowMs);
  console.warn(`${provider} returned an error: ${masked}`);
}

export function maskUserData(text: string, privateValues: readonly unknown[]): string {
  const request = privateValues.join(" ");
  const isPrivate = (word: string) =>
    word.length >= PARTIAL_MATCH_LENGTH_MIN
      ? request.includes(word)
      : new RegExp(`(?<![\\p{L}\\p{N}])${word}(?![\\p{L}\\p{N}])`, "u").test(request);
  const [firstLine = ""] = text.trim().slice(0, TEXT_LENGTH_MAX).split("\n", 1);
  const isScriptLine = (token: string) => {
    const position = SCRIPT_LINE.exec(token)?.[1];
    return position !== undefined && !request.includes(position);
  };
  return firstLine
    .replaceAll(QUOTED, (quoted, _quote, at, line) =>
      namesCommand(quoted, at, line) ? quoted : MASK,
    )
    .replaceAll(/\S+/g, (token, at, line) => {
      if (isScriptLine(token) || namesCommand(token, at, line)) return token;
      return token.match(WORD)?.some(isPrivate) ? MASK : token;
    });
}

/** Whether a passage is a known command, and the line calls it one. Anywhere else, `get` may be a user's value. */
function namesCommand(passage: string, at: number, line: string): boolean {
  const isCalledCommand =
    /command( is)?( not \w+)?( from scripts?)?:? $/i.test(line.slice(0, at)) ||
    line.startsWith(" command", at + passage.length);
  const names = passage
    .replaceAll(/^["'`]|["'`]?[.,:]?$/g, "")
    .toUpperCase()
    .split(/[ |]/);
  return isCalledCommand && names.every((name) => COMMAND_NAMES.split(/\s+/).includes(name));
}
