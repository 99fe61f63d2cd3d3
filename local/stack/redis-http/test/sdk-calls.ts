/**
 * @module
 * A call to every method of `@upstash/redis`, with its expected result. `sdk.test.ts` runs them.
 */
import type { Redis } from "@upstash/redis";
import { expect } from "vitest";

/** The name is the method's, with any variant in brackets. The client may also be a pipeline. */
type Row<Answer> = readonly [name: string, call: (client: Redis) => unknown, answer: Answer];

const LIBRARY =
  "#!lua name=lib\nredis.register_function{function_name='f', flags={'no-writes'}, callback=function(keys, args) return {keys[1], args[1]} end}";

/** The initial data for every call: each data type under a short key. */
export const SEED: readonly (readonly string[])[] = [
  ["MSET", "text", "Hello", "n", "10", "f", "1.5"],
  ["HSET", "h", "a", "1", "b", "two"],
  ["RPUSH", "l", "a", "b", "c"],
  ["SADD", "s", "a", "b", "c"],
  ["SADD", "s2", "b", "c", "d"],
  ["ZADD", "z", "1", "a", "2", "b", "3", "c"],
  ["ZADD", "z2", "10", "b", "20", "c", "30", "d"],
  ["ZADD", "lex", "0", "a", "0", "b", "0", "c"],
  ["XADD", "x", "1-1", "f", "v"],
  ["XADD", "x", "2-1", "f", "w"],
  ["XGROUP", "CREATE", "x", "g", "0"],
  ["XREADGROUP", "GROUP", "g", "c", "COUNT", "1", "STREAMS", "x", ">"],
  ["GEOADD", "geo", "13.361389", "38.115556", "Palermo", "15.087269", "37.502669", "Catania"],
  ["PFADD", "hll", "a", "b", "c"],
  ["PFADD", "hll2", "c", "d"],
  ["SETBIT", "bits", "7", "1"],
  ["SCRIPT", "LOAD", "return 1"],
  ["FUNCTION", "LOAD", "REPLACE", LIBRARY],
];

const KEYS = [
  "bits",
  "f",
  "geo",
  "h",
  "hll",
  "hll2",
  "l",
  "lex",
  "n",
  "s",
  "s2",
  "text",
  "x",
  "z",
  "z2",
];

const ENTRY_1 = ["1-1", ["f", "v"]];
const ENTRY_2 = ["2-1", ["f", "w"]];
const SCRIPT = "return {KEYS[1], ARGV[1], redis.call('GET', KEYS[1])}";
/** The SHA-1 of `return 1`, and one that matches no script. */
const ONE_SHA = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db";
const NO_SHA = "ffffffffffffffffffffffffffffffffffffffff";

export const SUPPORTED_CALLS: readonly Row<unknown>[] = [
  // Strings
  ["append", (r) => r.append("text", "!"), 6],
  ["decr", (r) => r.decr("n"), 9],
  ["decrby", (r) => r.decrby("n", 4), 6],
  ["get", (r) => r.get("text"), "Hello"],
  ["getdel", (r) => r.getdel("n"), 10],
  ["getex", (r) => r.getex("text", { ex: 100 }), "Hello"],
  ["getrange", (r) => r.getrange("text", 1, 3), "ell"],
  ["getset", (r) => r.getset("text", { a: 1 }), "Hello"],
  ["incr", (r) => r.incr("n"), 11],
  ["incrby", (r) => r.incrby("n", 32), 42],
  ["incrbyfloat", (r) => r.incrbyfloat("f", 0.25), 1.75],
  ["mget", (r) => r.mget("text", "none", "n"), ["Hello", null, 10]],
  ["mset", (r) => r.mset({ a: 1, b: { c: 2 } }), "OK"],
  ["msetnx", (r) => r.msetnx({ a: 1, text: 2 }), 0],
  ["psetex", (r) => r.psetex("k", 1_000, "v"), "OK"],
  ["set", (r) => r.set("k", { a: [1, "é"] }), "OK"],
  ["set (nx)", (r) => r.set("text", "v", { nx: true }), null],
  ["set (xx, ex)", (r) => r.set("text", "v", { xx: true, ex: 10 }), "OK"],
  ["set (get, px)", (r) => r.set("n", 5, { get: true, px: 10_000 }), 10],
  ["set (keepTtl)", (r) => r.set("n", 5, { keepTtl: true }), "OK"],
  ["set (exat)", (r) => r.set("n", 5, { exat: 4_000_000_000 }), "OK"],
  ["setex", (r) => r.setex("k", 10, "v"), "OK"],
  ["setnx", (r) => r.setnx("text", "v"), 0],
  ["setrange", (r) => r.setrange("text", 1, "a"), 5],
  ["strlen", (r) => r.strlen("text"), 5],
  // Bits
  ["bitcount", (r) => r.bitcount("text", 0, -1), 20],
  ["bitfield", (r) => bitfield(r, "text").get("u8", 0).incrby("u8", "#1", 1).exec(), [72, 102]],
  ["bitop", (r) => r.bitop("and", "k", "text", "bits"), 5],
  ["bitop (not)", (r) => r.bitop("not", "k", "bits"), 1],
  ["bitpos", (r) => r.bitpos("bits", 1), 7],
  ["getbit", (r) => r.getbit("bits", 7), 1],
  ["setbit", (r) => r.setbit("bits", 7, 0), 1],
  // HyperLogLogs
  ["pfadd", (r) => r.pfadd("hll", "d"), 1],
  ["pfcount", (r) => r.pfcount("hll", "hll2"), 4],
  ["pfmerge", (r) => r.pfmerge("k", "hll", "hll2"), "OK"],
  // Keys
  ["copy", (r) => r.copy("text", "k"), "COPIED"],
  ["dbsize", (r) => r.dbsize(), KEYS.length],
  ["del", (r) => r.del("text", "none", "n"), 2],
  ["exists", (r) => r.exists("text", "none", "n"), 2],
  ["expire", (r) => r.expire("text", 100), 1],
  ["expire (nx)", (r) => r.expire("text", 100, "NX"), 1],
  ["expireat", (r) => r.expireat("text", 4_000_000_000), 1],
  ["flushall", (r) => r.flushall(), "OK"],
  ["flushall (async)", (r) => r.flushall([{ async: true }]), "OK"],
  ["flushdb", (r) => r.flushdb(), "OK"],
  ["keys", (r) => r.keys("*"), inAnyOrder(KEYS)],
  ["persist", (r) => r.persist("text"), 0],
  ["pexpire", (r) => r.pexpire("text", 100_000), 1],
  ["pexpireat", (r) => r.pexpireat("text", 4_000_000_000_000), 1],
  ["pttl", (r) => r.pttl("text"), -1],
  ["randomkey", (r) => r.randomkey(), expect.toBeOneOf(KEYS)],
  ["rename", (r) => r.rename("text", "k"), "OK"],
  ["renamenx", (r) => r.renamenx("text", "n"), 0],
  ["scan", (r) => r.scan(0, { match: "tex*", count: 1_000 }), ["0", ["text"]]],
  ["scan (type)", (r) => r.scan("0", { type: "stream", count: 1_000 }), ["0", ["x"]]],
  ["touch", (r) => r.touch("text", "none"), 1],
  ["ttl", (r) => r.ttl("none"), -2],
  ["type", (r) => r.type("x"), "stream"],
  ["unlink", (r) => r.unlink("text", "none"), 1],
  // Hashes
  ["hdel", (r) => r.hdel("h", "a", "none"), 1],
  ["hexists", (r) => r.hexists("h", "a"), 1],
  ["hget", (r) => r.hget("h", "a"), 1],
  ["hgetall", (r) => r.hgetall("h"), { a: 1, b: "two" }],
  ["hincrby", (r) => r.hincrby("h", "a", 2), 3],
  ["hincrbyfloat", (r) => r.hincrbyfloat("h", "a", 0.5), 1.5],
  ["hkeys", (r) => r.hkeys("h"), inAnyOrder(["a", "b"])],
  ["hlen", (r) => r.hlen("h"), 2],
  ["hmget", (r) => r.hmget("h", "a", "none"), { a: 1, none: null }],
  ["hmset", (r) => r.hmset("h", { c: 3 }), "OK"],
  ["hrandfield", (r) => r.hrandfield("h", 5), inAnyOrder(["a", "b"])],
  ["hrandfield (withValues)", (r) => r.hrandfield("h", 5, true), { a: 1, b: "two" }],
  ["hscan", (r) => r.hscan("h", 0, { match: "b" }), ["0", ["b", "two"]]],
  ["hset", (r) => r.hset("h", { a: 2, c: { d: 1 } }), 1],
  ["hsetnx", (r) => r.hsetnx("h", "a", 2), 0],
  ["hstrlen", (r) => r.hstrlen("h", "b"), 3],
  ["hvals", (r) => r.hvals("h"), inAnyOrder([1, "two"])],
  // Lists
  ["lindex", (r) => r.lindex("l", -1), "c"],
  ["linsert", (r) => r.linsert("l", "before", "b", "x"), 4],
  ["llen", (r) => r.llen("l"), 3],
  ["lmove", (r) => r.lmove("l", "k", "left", "right"), "a"],
  ["lmpop", (r) => r.lmpop(2, ["none", "l"], "LEFT", 2), ["l", ["a", "b"]]],
  ["lpop", (r) => r.lpop("l"), "a"],
  ["lpop (count)", (r) => r.lpop("l", 2), ["a", "b"]],
  ["lpos", (r) => r.lpos("l", "c"), 2],
  ["lpush", (r) => r.lpush<unknown>("l", "x", { a: 1 }), 5],
  ["lpushx", (r) => r.lpushx("none", "x"), 0],
  ["lrange", (r) => r.lrange("l", 0, -1), ["a", "b", "c"]],
  ["lrem", (r) => r.lrem("l", 0, "b"), 1],
  ["lset", (r) => r.lset("l", 0, "x"), "OK"],
  ["ltrim", (r) => r.ltrim("l", 1, 1), "OK"],
  ["rpop", (r) => r.rpop("l"), "c"],
  ["rpush", (r) => r.rpush("l", "x", "y"), 5],
  ["rpushx", (r) => r.rpushx("l", "x"), 4],
  // Sets
  ["sadd", (r) => r.sadd("s", "a", "x"), 1],
  ["scard", (r) => r.scard("s"), 3],
  ["sdiff", (r) => r.sdiff("s", "s2"), ["a"]],
  ["sdiffstore", (r) => r.sdiffstore("k", "s", "s2"), 1],
  ["sinter", (r) => r.sinter("s", "s2"), inAnyOrder(["b", "c"])],
  ["sintercard", (r) => r.sintercard(["s", "s2"], { limit: 1 }), 1],
  ["sinterstore", (r) => r.sinterstore("k", "s", "s2"), 2],
  ["sismember", (r) => r.sismember("s", "a"), 1],
  ["smembers", (r) => r.smembers("s"), inAnyOrder(["a", "b", "c"])],
  ["smismember", (r) => r.smismember("s", ["a", "x"]), [1, 0]],
  ["smove", (r) => r.smove("s", "s2", "a"), 1],
  ["spop", (r) => r.spop("s"), expect.toBeOneOf(["a", "b", "c"])],
  ["srandmember", (r) => r.srandmember("s"), expect.toBeOneOf(["a", "b", "c"])],
  ["srem", (r) => r.srem("s", "a", "x"), 1],
  ["sscan", (r) => r.sscan("s", 0, { match: "a" }), ["0", ["a"]]],
  ["sunion", (r) => r.sunion("s", "s2"), inAnyOrder(["a", "b", "c", "d"])],
  ["sunionstore", (r) => r.sunionstore("k", "s", "s2"), 4],
  // Sorted sets
  ["zadd", (r) => r.zadd("z", { score: 9, member: "a" }, { score: 4, member: "d" }), 1],
  ["zadd (gt, ch)", (r) => r.zadd("z", { gt: true, ch: true }, { score: 9, member: "a" }), 1],
  ["zadd (incr)", (r) => r.zadd("z", { incr: true }, { score: 1.5, member: "a" }), 2.5],
  ["zcard", (r) => r.zcard("z"), 3],
  ["zcount", (r) => r.zcount("z", "(1", "+inf"), 2],
  ["zdiffstore", (r) => r.zdiffstore("k", 2, "z", "z2"), 1],
  ["zincrby", (r) => r.zincrby("z", 1.5, "a"), 2.5],
  ["zinterstore", (r) => r.zinterstore("k", 2, ["z", "z2"], { aggregate: "sum" }), 2],
  ["zlexcount", (r) => r.zlexcount("lex", "[a", "(c"), 2],
  ["zmscore", (r) => r.zmscore("z", ["a", "none"]), [1, null]],
  ["zpopmax", (r) => r.zpopmax("z", 2), ["c", 3, "b", 2]],
  ["zpopmin", (r) => r.zpopmin("z"), ["a", 1]],
  ["zrange", (r) => r.zrange("z", 0, -1), ["a", "b", "c"]],
  [
    "zrange (byScore, rev, withScores)",
    (r) => r.zrange("z", "+inf", "(1", { byScore: true, rev: true, withScores: true }),
    ["c", 3, "b", 2],
  ],
  [
    "zrange (byLex, offset)",
    (r) => r.zrange("lex", "[a", "+", { byLex: true, offset: 1, count: 1 }),
    ["b"],
  ],
  ["zrank", (r) => r.zrank("z", "c"), 2],
  ["zrem", (r) => r.zrem("z", "a", "none"), 1],
  ["zremrangebylex", (r) => r.zremrangebylex("lex", "-", "(c"), 2],
  ["zremrangebyrank", (r) => r.zremrangebyrank("z", 0, 1), 2],
  ["zremrangebyscore", (r) => r.zremrangebyscore("z", 2, "+inf"), 2],
  ["zrevrank", (r) => r.zrevrank("z", "c"), 0],
  ["zscan", (r) => r.zscan("z", 0, { match: "b" }), ["0", ["b", 2]]],
  ["zscore", (r) => r.zscore("z", "b"), 2],
  [
    "zunion",
    (r) => r.zunion(2, ["z", "z2"], { withScores: true }),
    ["a", 1, "b", 12, "c", 23, "d", 30],
  ],
  ["zunionstore", (r) => r.zunionstore("k", 2, ["z", "z2"], { weights: [1, 2] }), 4],
  // Geospatial
  ["geoadd", (r) => r.geoadd("geo", { longitude: 1, latitude: 2, member: "x" }), 1],
  ["geodist", (r) => r.geodist("geo", "Palermo", "Catania", "KM"), 166.2742],
  ["geohash", (r) => r.geohash("geo", "Palermo", "none"), ["sqc8b49rny0", null]],
  [
    "geopos",
    (r) => r.geopos("geo", "Palermo"),
    [{ lng: 13.361389338970184, lat: 38.1155563954963 }],
  ],
  [
    "geosearch",
    (r) =>
      r.geosearch(
        "geo",
        { type: "FROMMEMBER", member: "Palermo" },
        { type: "BYRADIUS", radius: 200, radiusType: "KM" },
        "ASC",
        { withDist: true },
      ),
    [
      { member: "Palermo", dist: 0 },
      { member: "Catania", dist: 166.2742 },
    ],
  ],
  [
    "geosearchstore",
    (r) =>
      r.geosearchstore(
        "k",
        "geo",
        { type: "FROMLONLAT", coordinate: { lon: 15, lat: 37 } },
        { type: "BYBOX", rect: { width: 400, height: 400 }, rectType: "KM" },
        "ASC",
      ),
    2,
  ],
  // Streams
  ["xack", (r) => r.xack("x", "g", "1-1"), 1],
  ["xadd", (r) => r.xadd("x", "3-1", { f: 1 }), "3-1"],
  [
    "xadd (trim)",
    (r) =>
      r.xadd("x", "3-1", { f: 1 }, { trim: { type: "MAXLEN", threshold: 1, comparison: "=" } }),
    "3-1",
  ],
  [
    "xautoclaim",
    (r) => r.xautoclaim("x", "g", "other", 0, "0-0", { count: 1 }),
    ["0-0", [ENTRY_1], []],
  ],
  ["xclaim", (r) => r.xclaim("x", "g", "other", 0, "1-1"), [ENTRY_1]],
  ["xdel", (r) => r.xdel("x", ["1-1", "9-9"]), 1],
  ["xgroup", (r) => r.xgroup("x", { type: "CREATE", group: "new", id: "$" }), "OK"],
  [
    "xgroup (createconsumer)",
    (r) => r.xgroup("x", { type: "CREATECONSUMER", group: "g", consumer: "d" }),
    1,
  ],
  [
    "xinfo",
    (r) => r.xinfo("x", { type: "GROUPS" }),
    [
      [
        "name",
        "g",
        "consumers",
        1,
        "pending",
        1,
        "last-delivered-id",
        "1-1",
        "entries-read",
        1,
        "lag",
        1,
      ],
    ],
  ],
  [
    "xinfo (consumers)",
    (r) => r.xinfo("x", { type: "CONSUMERS", group: "g" }),
    [expect.toSatisfy((fields: unknown[]) => fields.join().startsWith("name,c,pending,1,idle,"))],
  ],
  ["xlen", (r) => r.xlen("x"), 2],
  ["xpending", (r) => r.xpending("x", "g", "-", "+", 10), [["1-1", "c", expect.any(Number), 1]]],
  ["xrange", (r) => r.xrange("x", "-", "+", 1), { "1-1": { f: "v" } }],
  ["xread", (r) => r.xread("x", "1-1"), [["x", [ENTRY_2]]]],
  ["xreadgroup", (r) => r.xreadgroup("g", "c", "x", ">", { count: 5 }), [["x", [ENTRY_2]]]],
  ["xrevrange", (r) => r.xrevrange("x", "+", "-", 1), { "2-1": { f: "w" } }],
  ["xtrim", (r) => r.xtrim("x", { strategy: "MAXLEN", threshold: 1, exactness: "=" }), 1],
  // Scripts and functions
  [
    "createScript",
    (r) => r.createScript(`#!lua flags=allow-key-locking\n${SCRIPT}`).exec(["n"], ["x"]),
    ["n", "x", 10],
  ],
  [
    "createScript (readonly)",
    (r) =>
      r
        .createScript(`#!lua flags=no-writes,allow-key-locking\n${SCRIPT}`, { readonly: true })
        .exec(["n"], ["x"]),
    ["n", "x", 10],
  ],
  ["eval", (r) => r.eval(SCRIPT, ["n"], ["x"]), ["n", "x", 10]],
  ["evalRo", (r) => r.evalRo(SCRIPT, ["n"], ["x"]), ["n", "x", 10]],
  ["scriptLoad", (r) => r.scriptLoad("return 1"), ONE_SHA],
  ["scriptExists", (r) => r.scriptExists(ONE_SHA, NO_SHA), [1, 0]],
  ["evalsha", (r) => r.evalsha(ONE_SHA, [], []), 1],
  ["evalshaRo", (r) => r.evalshaRo(ONE_SHA, [], []), 1],
  ["scriptFlush", (r) => r.scriptFlush({ sync: true }), "OK"],
  ["functions.load", (r) => r.functions.load({ code: LIBRARY, replace: true }), "lib"],
  [
    "functions.list",
    (r) => r.functions.list({ libraryName: "l*", withCode: true }),
    [
      {
        libraryName: "lib",
        engine: "LUA",
        functions: [{ name: "f", flags: ["no-writes"] }],
        libraryCode: LIBRARY,
      },
    ],
  ],
  ["functions.call", (r) => r.functions.call("f", ["k"], ["a"]), ["k", "a"]],
  ["functions.callRo", (r) => r.functions.callRo("f", ["k"], ["a"]), ["k", "a"]],
  [
    "functions.stats",
    (r) => r.functions.stats(),
    { engines: { LUA: { librariesCount: 1, functionsCount: 1 } } },
  ],
  ["functions.delete", (r) => r.functions.delete("lib"), "OK"],
  ["functions.flush", (r) => r.functions.flush(), "OK"],
  // Subscriptions
  ["subscribe", (r) => subscriptions(r.subscribe("chat"), "subscribe"), 1],
  ["psubscribe", (r) => subscriptions(r.psubscribe("ch*"), "psubscribe"), 1],
  // The server
  ["echo", (r) => r.echo("hi"), "hi"],
  ["exec", (r) => r.exec(["GET", "text"]), "Hello"],
  ["ping", (r) => r.ping(), "PONG"],
  ["publish", (r) => r.publish("nobody", { a: 1 }), 0],
  [
    "time",
    (r) => r.time(),
    [expect.toSatisfy((seconds: number) => seconds > 1_700_000_000), expect.any(Number)],
  ],
];

const unknown = (command: string) =>
  `ERR unknown command '${command.toUpperCase()}': Upstash has it, but the Redis on this machine does not`;

/** Calls that fail with Redis 7.0, and the error. Their arguments are valid where the command exists. */
export const UNSUPPORTED_CALLS: readonly Row<string>[] = [
  // Since Redis 7.2
  [
    "clientSetinfo",
    (r) => r.clientSetinfo("LIB-NAME", "x"),
    "ERR unknown subcommand 'SETINFO'. Try CLIENT HELP.",
  ],
  // Since Redis 7.4
  ["hexpire", (r) => r.hexpire("h", "a", 10), unknown("hexpire")],
  ["hexpireat", (r) => r.hexpireat("h", "a", 4_000_000_000), unknown("hexpireat")],
  ["hexpiretime", (r) => r.hexpiretime("h", "a"), unknown("hexpiretime")],
  ["hpersist", (r) => r.hpersist("h", "a"), unknown("hpersist")],
  ["hpexpire", (r) => r.hpexpire("h", "a", 10_000), unknown("hpexpire")],
  ["hpexpireat", (r) => r.hpexpireat("h", "a", 4_000_000_000_000), unknown("hpexpireat")],
  ["hpexpiretime", (r) => r.hpexpiretime("h", "a"), unknown("hpexpiretime")],
  ["hpttl", (r) => r.hpttl("h", "a"), unknown("hpttl")],
  ["httl", (r) => r.httl("h", "a"), unknown("httl")],
  // Since Redis 8.0
  ["hgetdel", (r) => r.hgetdel("h", "a"), unknown("hgetdel")],
  ["hgetex", (r) => r.hgetex("h", { ex: 10 }, "a"), unknown("hgetex")],
  ["hsetex", (r) => r.hsetex("h", { expiration: { ex: 10 } }, { a: 1 }), unknown("hsetex")],
  ["json.arrappend", (r) => r.json.arrappend("k", "$.a", 1), unknown("JSON.ARRAPPEND")],
  ["json.arrindex", (r) => r.json.arrindex("k", "$.a", 1), unknown("JSON.ARRINDEX")],
  ["json.arrinsert", (r) => r.json.arrinsert("k", "$.a", 0, 1), unknown("JSON.ARRINSERT")],
  ["json.arrlen", (r) => r.json.arrlen("k", "$.a"), unknown("JSON.ARRLEN")],
  ["json.arrpop", (r) => r.json.arrpop("k", "$.a"), unknown("JSON.ARRPOP")],
  ["json.arrtrim", (r) => r.json.arrtrim("k", "$.a", 0, 1), unknown("JSON.ARRTRIM")],
  ["json.clear", (r) => r.json.clear("k"), unknown("JSON.CLEAR")],
  ["json.del", (r) => r.json.del("k", "$.a"), unknown("JSON.DEL")],
  ["json.forget", (r) => r.json.forget("k", "$.a"), unknown("JSON.FORGET")],
  ["json.get", (r) => r.json.get("k", "$"), unknown("JSON.GET")],
  ["json.merge", (r) => r.json.merge("k", "$", { a: 1 }), unknown("JSON.MERGE")],
  ["json.mget", (r) => r.json.mget(["k"], "$"), unknown("JSON.MGET")],
  ["json.mset", (r) => r.json.mset({ key: "k", path: "$", value: { a: 1 } }), unknown("JSON.MSET")],
  ["json.numincrby", (r) => r.json.numincrby("k", "$.a", 1), unknown("JSON.NUMINCRBY")],
  ["json.nummultby", (r) => r.json.nummultby("k", "$.a", 2), unknown("JSON.NUMMULTBY")],
  ["json.objkeys", (r) => r.json.objkeys("k"), unknown("JSON.OBJKEYS")],
  ["json.objlen", (r) => r.json.objlen("k"), unknown("JSON.OBJLEN")],
  ["json.resp", (r) => r.json.resp("k"), unknown("JSON.RESP")],
  ["json.set", (r) => r.json.set("k", "$", { a: 1 }), unknown("JSON.SET")],
  ["json.strappend", (r) => r.json.strappend("k", "$.a", "x"), unknown("JSON.STRAPPEND")],
  ["json.strlen", (r) => r.json.strlen("k", "$.a"), unknown("JSON.STRLEN")],
  ["json.toggle", (r) => r.json.toggle("k", "$.a"), unknown("JSON.TOGGLE")],
  ["json.type", (r) => r.json.type("k", "$.a"), unknown("JSON.TYPE")],
  // Since Redis 8.2
  ["bitop (diff)", (r) => r.bitop("diff", "k", "text", "bits"), "ERR syntax error"],
  ["xackdel", (r) => r.xackdel("x", "g", "KEEPREF", "1-1"), unknown("XACKDEL")],
  ["xdelex", (r) => r.xdelex("x", "KEEPREF", "1-1"), unknown("XDELEX")],
  // Since Redis 8.8
  ["arcount", (r) => r.arcount("k"), unknown("ARCOUNT")],
  ["ardel", (r) => r.ardel("k", 0), unknown("ARDEL")],
  ["ardelrange", (r) => r.ardelrange("k", [0, 1]), unknown("ARDELRANGE")],
  ["arget", (r) => r.arget("k", 0), unknown("ARGET")],
  ["argetrange", (r) => r.argetrange("k", 0, 1), unknown("ARGETRANGE")],
  ["argrep", (r) => r.argrep("k", 0, 1, { predicates: [{ exact: "a" }] }), unknown("ARGREP")],
  ["arinfo", (r) => r.arinfo("k"), unknown("ARINFO")],
  ["arinsert", (r) => r.arinsert("k", "a"), unknown("ARINSERT")],
  ["arlastitems", (r) => r.arlastitems("k", 1), unknown("ARLASTITEMS")],
  ["arlen", (r) => r.arlen("k"), unknown("ARLEN")],
  ["armget", (r) => r.armget("k", 0, 1), unknown("ARMGET")],
  ["armset", (r) => r.armset("k", { 0: "a" }), unknown("ARMSET")],
  ["arnext", (r) => r.arnext("k"), unknown("ARNEXT")],
  ["arop", (r) => r.arop("k", 0, 1, "sum"), unknown("AROP")],
  ["arring", (r) => r.arring("k", 3, "a"), unknown("ARRING")],
  ["arscan", (r) => r.arscan("k", 0, 1), unknown("ARSCAN")],
  ["arseek", (r) => r.arseek("k", 0), unknown("ARSEEK")],
  ["arset", (r) => r.arset("k", 0, "a"), unknown("ARSET")],
  // Upstash only
  ["scan (withType)", (r) => r.scan(0, { withType: true }), "ERR syntax error"],
  ["search.alias", (r) => r.search.alias.list(), unknown("SEARCH.LISTALIASES")],
  [
    "search.createIndex",
    (r) =>
      r.search.createIndex({
        name: "i",
        prefix: "k",
        dataType: "hash",
        schema: { name: "TEXT" },
      }),
    unknown("SEARCH.CREATE"),
  ],
  ["search.index", (r) => r.search.index({ name: "i" }).describe(), unknown("SEARCH.DESCRIBE")],
  [
    "vector.createIndex",
    (r) => r.vector.createIndex({ name: "i", dimension: 2, metric: "COSINE" }),
    unknown("VECTOR.CREATE"),
  ],
  ["vector.index", (r) => r.vector.index("i").info(), unknown("VECTOR.INFO")],
  // Upstash also rejects this over REST
  [
    "xread (blockMS)",
    (r) => r.xread("x", "1-1", { blockMS: 10 }),
    "ERR Command is not available: 'XREAD BLOCK'. See https://upstash.com/docs/redis/overall/rediscompatibility for details",
  ],
];

function inAnyOrder(items: readonly unknown[]): unknown {
  const sorted = (list: readonly unknown[]) => JSON.stringify(list.toSorted());
  return expect.toSatisfy((list: unknown[]) => sorted(list) === sorted(items), sorted(items));
}

/** The SDK's type declares the constructor's arguments here, but the method takes the key. */
function bitfield(client: Redis, key: string): ReturnType<Redis["bitfield"]> {
  const method = client.bitfield as unknown as (key: string) => ReturnType<Redis["bitfield"]>;
  return method(key);
}

type Subscriber = ReturnType<Redis["subscribe"]>;

/** The number of subscriptions that Redis counts for it. */
async function subscriptions(subscriber: Subscriber, event: "subscribe" | "psubscribe") {
  const count = await new Promise<unknown>((resolve, reject) => {
    subscriber.on(event, resolve);
    subscriber.on("error", reject);
  });
  await subscriber.unsubscribe();
  return count;
}
