/**
 * @module
 * Runs the calls of one script that are made in one tick as a loop inside Redis, because a small call costs more to send
 * and to start than to run. Each call still has its own KEYS, ARGV and reply.
 *
 * An error fails all calls of its loop, so use this only for callers that retry. Their retries are then sent separately,
 * and fail separately.
 */
import { collectInTick } from "../kernel/batching/tick.ts";
import { UpstreamError } from "../kernel/errors.ts";
import { MAX_REQUEST_SIZE } from "./classify-error.ts";
import type { RedisPort, RedisReply, Script } from "./port.ts";
import { failure } from "./rest-api.ts";
import { deriveScript } from "./script.ts";

/** Bounds the time for which a loop blocks Redis, or locks its keys on Upstash. */
const CALLS_MAX = 25;

/** For each call, ARGV has the number of its keys, the number of its arguments, and those arguments. */
const LOOP = `
local replies = {}
local key_at = 1
local arg_at = 1
while arg_at <= #ARGV do
  local last_key = key_at - 1 + tonumber(ARGV[arg_at])
  local last_arg = arg_at + 1 + tonumber(ARGV[arg_at + 1])
  local reply = run_one({ unpack(KEYS, key_at, last_key) }, { unpack(ARGV, arg_at + 2, last_arg) })
  replies[#replies + 1] = reply or false
  key_at = last_key + 1
  arg_at = last_arg + 1
end
return replies`;

/** By the SHA-1 of the script that each one runs. */
const loops = new Map<string, Script>();

async function loopOf(script: Script): Promise<Script> {
  const known = loops.get(script.sha1);
  if (known !== undefined) return known;
  // The script keeps its flags and its line numbers.
  const source = script.source.replace("\n", "\nlocal function run_one(KEYS, ARGV) ");
  const loop = await deriveScript(script, `${source}\nend${LOOP}`);
  loops.set(script.sha1, loop);
  return loop;
}

interface Call {
  readonly request: Parameters<RedisPort["script"]>;
  readonly resolve: (reply: RedisReply) => void;
  readonly reject: (error: unknown) => void;
}

/** Use the returned port within one request. A loop gets the timeout of its first call. */
export function combineScripts(port: RedisPort): RedisPort {
  let hasFailed = false;
  const send = async (calls: readonly Call[], [script, , , options]: Call["request"]) => {
    const keys = calls.flatMap(({ request: [, keys] }) => keys);
    const args = calls.flatMap(({ request: [, keys, args] }) => [
      keys.length,
      args.length,
      ...args,
    ]);
    try {
      const replies = await port.script(await loopOf(script), keys, args, options);
      if (!Array.isArray(replies) || replies.length !== calls.length)
        throw failure("garbage", "unknown");
      for (const [at, { resolve }] of calls.entries()) resolve(replies[at]);
    } catch (thrown) {
      // Requests are far below the size limit, so the response has exceeded it, after the loop has run.
      const isTooLarge = thrown instanceof UpstreamError && thrown.storeCode === MAX_REQUEST_SIZE;
      const error = isTooLarge ? failure("refused", "unknown") : thrown;
      if (error instanceof UpstreamError)
        hasFailed ||= error.fault === "refused" && error.outcome === "unknown";
      for (const { reject } of calls) reject(error);
    }
  };
  const collect = collectInTick<Call>((all) => {
    for (const sha1 of new Set(all.map(({ request }) => request[0].sha1))) {
      const calls = all.filter(({ request }) => request[0].sha1 === sha1);
      for (const [at, { request }] of calls.entries())
        if (at % CALLS_MAX === 0) void send(calls.slice(at, at + CALLS_MAX), request);
    }
  });
  return {
    ...port,
    script: (...request) =>
      hasFailed
        ? port.script(...request)
        : new Promise((resolve, reject) => collect({ request, resolve, reject })),
  };
}
