/**
 * @module
 * Probes a Redis database directly for behaviour that Upstash does not document. The results are for bug reports and
 * never fail a run, since the checks show whether a difference matters.
 */
import { randomUUID } from "node:crypto";
import { asRecord } from "../../../shared/kernel/as-record.ts";

export interface RedisAddress {
  readonly url: string;
  readonly token: string;
}

export interface Finding {
  readonly name: string;
  readonly found: string;
  /** The result on standard Redis. */
  readonly expected: string;
}

const TIMEOUT_MS = 10_000;
const RESULT_CHARS_MAX = 200;
const WRITE_SHEBANG = "#!lua flags=allow-key-locking\n";
const READ_SHEBANG = "#!lua flags=no-writes,allow-key-locking\n";
const READ_ROUNDS = 5;

/** Each script may use KEYS[1], which is deleted afterwards. */
const SCRIPTS: readonly (readonly [name: string, expected: string, lua: string])[] = [
  ["string for %f", "12", "return string.format('%.0f', '12')"],
  ["string for math.min", "2", "return math.min('2', 3)"],
  ["nil appended", "a", "local t = { 'a' } t[#t + 1] = nil table.sort(t) return t"],
  ["failed string.match", "1", "return select('#', string.match('a', 'b'))"],
  [
    "multiple assignment",
    "1",
    "local x, t = 0, {} local function f(v) x, t[7] = 1, v end f(2) return x",
  ],
  [
    "closure after pcall",
    "1",
    "local x = 0 local function f() pcall(error, '') x = 1 end f() return x",
  ],
  ["number parsing", "true,10", "return { tostring(tonumber('1e+15') == 1e15), '010' + 0 }"],
  ["redis.sha1hex", "da39a3ee", "return string.sub(redis.sha1hex(''), 1, 8)"],
  ["cjson", "1700000000001,é/", "return cjson.decode(cjson.encode({ 1700000000001, 'é/' }))"],
  [
    "7,000 arguments",
    "7000,7000",
    "local t = {} for i = 1, 7000 do t[i] = 'x' end return { select('#', unpack(t)), #table.concat(t) }",
  ],
  [
    "large number as argument",
    "9007199254740991",
    "redis.call('SET', KEYS[1], 2 ^ 53 - 1) return redis.call('GET', KEYS[1])",
  ],
  [
    "scores as text",
    "a,1000000,b,1700000000000.5,c,1000000000000000",
    `redis.call('ZADD', KEYS[1], '1000000', 'a', '1700000000000.5', 'b', '1000000000000000', 'c')
    return redis.call('ZRANGE', KEYS[1], 0, -1, 'WITHSCORES')`,
  ],
  [
    "null, status and error",
    "false,OK,string",
    `return { tostring(redis.call('GET', KEYS[1])), redis.call('SET', KEYS[1], 'x').ok,
      type(redis.pcall('INCR', KEYS[1]).err) }`,
  ],
  ["redis.error_reply", "OOM full", "return redis.error_reply('OOM full')"],
  [
    "XREADGROUP in a script",
    "true,1-1,value",
    `redis.call('XGROUP', 'CREATE', KEYS[1], 'g', '0', 'MKSTREAM')
    redis.call('XADD', KEYS[1], '1-1', 'field', 'value')
    local read = redis.call('XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', 1, 'STREAMS', KEYS[1], '>')[1]
    return { tostring(read[1] == KEYS[1]), read[2][1][1], read[2][1][2][2] }`,
  ],
  // Some commands run only in a repair, a rename or a rare failure, so these probes try all that the patterns use.
  [
    "strings",
    "OK,3,3,1,3",
    `redis.call('SET', KEYS[1], 5, 'NX')
    return { redis.call('SET', KEYS[1], 4, 'XX', 'KEEPTTL').ok, redis.call('DECRBY', KEYS[1], 1),
      redis.call('MGET', KEYS[1])[1], redis.call('EXISTS', KEYS[1]), redis.call('GETDEL', KEYS[1]) }`,
  ],
  [
    "expiry",
    "0,1,1,-1,1",
    `local later = string.format('%.0f', redis.call('TIME')[1] * 1000 + 60000)
    redis.call('SET', KEYS[1], 'x', 'PXAT', later)
    return { redis.call('PEXPIREAT', KEYS[1], later, 'GT'), redis.call('PEXPIRE', KEYS[1], 60000),
      redis.call('PERSIST', KEYS[1]), redis.call('PTTL', KEYS[1]), redis.call('UNLINK', KEYS[1]) }`,
  ],
  [
    "hashes",
    "2,1,2,2,a,2,a,1,1",
    `return { redis.call('HINCRBY', KEYS[1], 'a', 2), redis.call('HEXISTS', KEYS[1], 'a'),
      redis.call('HGET', KEYS[1], 'a'), redis.call('HMGET', KEYS[1], 'a'), redis.call('HGETALL', KEYS[1]),
      redis.call('HKEYS', KEYS[1]), redis.call('HLEN', KEYS[1]), redis.call('HDEL', KEYS[1], 'a') }`,
  ],
  [
    "sets",
    "1,a,1,1,0,1",
    `return { redis.call('SADD', KEYS[1], 'a'), redis.call('SMEMBERS', KEYS[1]), redis.call('SCARD', KEYS[1]),
      redis.call('SMISMEMBER', KEYS[1], 'a', 'b'), redis.call('SREM', KEYS[1], 'a') }`,
  ],
  [
    "sorted sets",
    "2,2,1,1,1,b,a,1,1",
    `redis.call('ZADD', KEYS[1], 1, 'a', 1, 'b')
    return { redis.call('ZCARD', KEYS[1]), redis.call('ZCOUNT', KEYS[1], 1, 1), redis.call('ZSCORE', KEYS[1], 'a'),
      redis.call('ZMSCORE', KEYS[1], 'a'), redis.call('ZRANK', KEYS[1], 'b'),
      redis.call('ZRANGEBYLEX', KEYS[1], '(a', '+'), redis.call('ZRANGE', KEYS[1], 1, 1, 'BYSCORE', 'LIMIT', 0, 1),
      redis.call('ZREM', KEYS[1], 'a'), redis.call('ZREMRANGEBYSCORE', KEYS[1], 1, 1) }`,
  ],
  [
    "streams",
    "1,1-1,1-1,1,0,1,1",
    `redis.call('XGROUP', 'CREATE', KEYS[1], 'g', '0', 'MKSTREAM')
    redis.call('XADD', KEYS[1], '1-1', 'f', '')
    return { redis.call('XLEN', KEYS[1]), redis.call('XRANGE', KEYS[1], '-', '+')[1][1],
      redis.call('XREAD', 'STREAMS', KEYS[1], '0')[1][2][1][1], #redis.call('XINFO', 'GROUPS', KEYS[1]),
      redis.call('XACK', KEYS[1], 'g', '1-1'), redis.call('XTRIM', KEYS[1], 'MINID', '2-0'),
      redis.call('XGROUP', 'DESTROY', KEYS[1], 'g') }`,
  ],
  [
    "XCLAIM with FORCE",
    "1-1,c,2",
    `redis.call('XGROUP', 'CREATE', KEYS[1], 'g', '$', 'MKSTREAM')
    redis.call('XADD', KEYS[1], '1-1', 'f', '')
    redis.call('XCLAIM', KEYS[1], 'g', 'c', 0, '1-1', 'RETRYCOUNT', 2, 'FORCE', 'JUSTID')
    local pending = redis.call('XPENDING', KEYS[1], 'g', '-', '+', 1)[1]
    return { pending[1], pending[2], pending[4] }`,
  ],
  [
    "SETID, DELCONSUMER and XDEL",
    "true,2-1,1,1",
    `redis.call('XGROUP', 'CREATE', KEYS[1], 'g', '0', 'MKSTREAM')
    local again = redis.pcall('XGROUP', 'CREATE', KEYS[1], 'g', '0')
    redis.call('XADD', KEYS[1], '1-1', 'f', '')
    redis.call('XADD', KEYS[1], '2-1', 'f', '')
    redis.call('XGROUP', 'SETID', KEYS[1], 'g', '1-1')
    local read = redis.call('XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', 1, 'STREAMS', KEYS[1], '>')[1]
    local dropped = redis.call('XGROUP', 'DELCONSUMER', KEYS[1], 'g', 'c')
    local is_busy = string.find(again.err, 'BUSYGROUP', 1, true) ~= nil
    return { tostring(is_busy), read[2][1][1], dropped, redis.call('XDEL', KEYS[1], '2-1') }`,
  ],
  [
    "HSCAN",
    "0,a 1,x",
    `redis.call('HSET', KEYS[1], 'a 1', 'x', 'b 1', 'y')
    return redis.call('HSCAN', KEYS[1], 0, 'MATCH', 'a *', 'COUNT', 10)`,
  ],
  [
    "ZRANGEBYSCORE",
    "b,2",
    `redis.call('ZADD', KEYS[1], 1, 'a', 2, 'b', 3, 'c')
    return redis.call('ZRANGEBYSCORE', KEYS[1], '(1', '+inf', 'WITHSCORES', 'LIMIT', 0, 1)`,
  ],
  [
    "pending entries, of 1,001",
    "1001",
    `redis.call('XGROUP', 'CREATE', KEYS[1], 'g', '0', 'MKSTREAM')
    for _ = 1, 1001 do redis.call('XADD', KEYS[1], '*', 'f', '') end
    for _, count in ipairs({ 900, 99, 1, 1 }) do
      redis.pcall('XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', count, 'STREAMS', KEYS[1], '>')
    end
    return redis.call('XPENDING', KEYS[1], 'g')[1]`,
  ],
];

/** Runs about 1,100 commands, nearly all of them for the limit on pending entries. */
export async function probeRedis(
  address: RedisAddress,
  name: string,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  const key = `${name}-${randomUUID()}`;
  const send = (...command: readonly (string | number)[]) => runCommand(address, command);
  const pingReply = await send("PING");
  if (pingReply !== "PONG") return [{ name: "PING", found: pingReply, expected: "PONG" }];
  const findings: Finding[] = [];
  for (const [name, expected, lua] of SCRIPTS) {
    if (signal.aborted) return findings;
    findings.push({ name, expected, found: await send("EVAL", WRITE_SHEBANG + lua, 1, key) });
    if (lua.includes("KEYS")) await send("DEL", key);
  }

  // Redis appends the hash of the script and a line number, and Valkey 9 only the latter.
  const error = await send("EVAL", "return redis.call('INCRBY', KEYS[1], 'x')", 1, key);
  findings.push({
    name: "error inside a script",
    found: error.replace(/ script: (?:[\da-f]{40}, )?on .*/, ""),
    expected: "ERR value is not an integer or out of range",
  });

  // The service relies on the primary serving read-only scripts and GETEX. A stale read would disprove that assumption,
  // although fresh reads do not prove it.
  let staleReads = 0;
  for (let round = 1; round <= READ_ROUNDS; round += 1) {
    await send("SET", key, round, "PX", TIMEOUT_MS * 6);
    const script = send("EVAL", `${READ_SHEBANG}return redis.call('GET', KEYS[1])`, 1, key);
    const reads = await Promise.all([script, send("GETEX", key)]);
    staleReads += reads.filter((read) => read !== String(round)).length;
  }
  await send("DEL", key);
  return [...findings, { name: "stale reads", found: String(staleReads), expected: "0" }];
}

/** Runs a command, and returns its result or error as one line of text. */
async function runCommand(
  { url, token }: RedisAddress,
  command: readonly (string | number)[],
): Promise<string> {
  try {
    const response = await fetch(url, {
      method: "POST",
      headers: { Authorization: `Bearer ${token}` },
      body: JSON.stringify(command),
      redirect: "error",
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
    const { result, error } = asRecord(await response.json());
    return String(error ?? result)
      .replaceAll(/\s+/g, " ")
      .slice(0, RESULT_CHARS_MAX);
  } catch {
    return "no valid response";
  }
}
