/** @module A Redis database that a rehearsal can stop, empty, back up and restore. Its URL and token never change. */
import { randomUUID } from "node:crypto";
import { mkdirSync, rmSync } from "node:fs";
import { Redis } from "ioredis";
import { vi } from "vitest";
import { FaultEngine } from "../../stack/faults/engine.ts";
import { startRedisHttp } from "../../stack/redis-http/server.ts";
import { type RedisServer, startRedisServer } from "../stores/redis-server.ts";

export interface DatabaseOptions {
  /** Arguments of redis-server, such as `["--replicaof", "127.0.0.1", port]`. */
  readonly args?: readonly string[];
  /** Makes the HTTP proxy accept `REPLICAOF NO ONE`, which Upstash rejects. */
  readonly isReplica?: boolean;
}

export type Backup = readonly { key: Buffer; expiresAtMs: number; value: Buffer }[];

export interface Database {
  /** The URL and token, as `REDIS_NODES` and `REDIS_SHARDS` list them. */
  readonly address: { readonly url: string; readonly token: string };
  readonly port: number;
  /** The server's data directory. */
  readonly dir: string;
  /** Injects faults, with the target `main`. */
  readonly faults: FaultEngine;
  /** Sends a command past the HTTP proxy, as redis-cli does. */
  call(...command: readonly (string | number)[]): Promise<unknown>;
  backUp(): Promise<Backup>;
  /** Replaces all data, as a provider's restore does. */
  restore(backup: Backup): Promise<void>;
  /** Kills the server, which keeps its data. */
  kill(): Promise<void>;
  /** Kills the server and deletes its data directory. */
  loseDisk(): Promise<void>;
  /** Starts or restarts the server, by default with the arguments of its last start. */
  start(args?: readonly string[]): Promise<void>;
  close(): Promise<void>;
}

const HOST = "127.0.0.1";
const RECONNECT = { timeout: 30_000, interval: 20 };

export async function startDatabase(dir: string, options: DatabaseOptions): Promise<Database> {
  let { args = [] } = options;
  const launch = (at?: Pick<RedisServer, "port">) => {
    mkdirSync(dir, { recursive: true });
    const persistent = ["--dir", dir, "--appendonly", "yes", "--appendfsync", "no"];
    const prompt = ["--repl-diskless-sync", "no"];
    return startRedisServer({ ...at, args: [...persistent, ...prompt, ...args] });
  };
  let server = await launch();
  const { port } = server;
  const [token, faults] = [randomUUID(), new FaultEngine()];
  const isReplica = options.isReplica ?? false;
  const http = await startRedisHttp({
    nodes: [{ id: "main", redis: { host: HOST, port }, port: 0, token, isReplica }],
    faults,
  });
  const untilProxy = (isReady: boolean) =>
    vi.waitUntil(() => http.isReady("main") === isReady, RECONNECT);
  const kill = async () => {
    await server.stop();
    await untilProxy(false);
  };
  async function connected<Result>(use: (redis: Redis) => Promise<Result>): Promise<Result> {
    const redis = new Redis(port, HOST, { retryStrategy: () => null });
    return await use(redis).finally(() => redis.disconnect());
  }
  return {
    address: { url: http.nodes.get("main")?.url ?? "", token },
    port,
    dir,
    faults,
    call: (name, ...rest) => connected((redis) => redis.call(String(name), ...rest)),
    backUp: () => connected(dumpKeys),
    restore: (backup) => connected((redis) => replaceKeys(redis, backup)),
    kill,
    async loseDisk() {
      await kill();
      rmSync(dir, { recursive: true, force: true });
    },
    async start(newArgs = args) {
      args = newArgs;
      await kill();
      server = await launch({ port });
      await untilProxy(true);
    },
    async close() {
      await http.close();
      await server.stop();
    },
  };
}

/** A script, so that the backup shows a single moment. */
const DUMP_KEYS = `local rows = {}
for _, key in ipairs(redis.call("KEYS", "*")) do
  rows[#rows + 1] = { key, redis.call("PEXPIRETIME", key), redis.call("DUMP", key) }
end
return rows`;

async function dumpKeys(redis: Redis): Promise<Backup> {
  const rows = (await redis.callBuffer("EVAL", DUMP_KEYS, 0)) as [Buffer, number, Buffer][];
  return rows.map(([key, expiry, value]) => ({ key, expiresAtMs: Math.max(expiry, 0), value }));
}

async function replaceKeys(redis: Redis, backup: Backup): Promise<void> {
  const transaction = redis.multi().flushall();
  for (const { key, expiresAtMs, value } of backup)
    transaction.restore(key, expiresAtMs, value, "ABSTTL");
  for (const [error] of (await transaction.exec()) ?? []) if (error !== null) throw error;
}
