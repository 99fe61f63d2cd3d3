/**
 * @module
 * Shards of real redis-servers, each with a primary and a replica. A test can keep a replica behind its primary.
 */

import { setTimeout as sleep } from "node:timers/promises";
import type { StoreShard } from "../../../shared/config/databases.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import type { RedisPort } from "../../../shared/redis/port.ts";
import { startReplicationRelay } from "../../stack/redis-http/replication-relay.ts";
import { directRedis } from "./direct-stores.ts";
import { startRedisServer } from "./redis-server.ts";

export interface ReplicatedShards {
  readonly shards: readonly StoreShard[];
  /** Returns the database named `<shard>/primary` or `<shard>/replica`. */
  readonly redisNamed: (name: string) => RedisPort;
  /** Sets the replication lag from now on. */
  lag(ms: number): void;
  /** Waits until the replicas have everything that the primaries have now. */
  caughtUp(): Promise<void>;
  killPrimary(shard: string): Promise<void>;
  stop(): Promise<void>;
}

export async function startReplicatedShards(ids: readonly string[]): Promise<ReplicatedShards> {
  let lagMs = 0;
  const pairs = await Promise.all(ids.map((id) => startPair(id, () => lagMs)));
  const databases = new Map(pairs.flatMap(({ databases }) => databases));
  const redisNamed = (name: string): RedisPort => {
    const port = databases.get(name);
    if (port === undefined) throw new Error(`no database is named ${name}`);
    return port;
  };
  return {
    shards: ids.map((id) => ({
      id,
      primary: `${id}/primary`,
      replicas: [{ id: "replica", database: `${id}/replica` }],
    })),
    redisNamed,
    lag(ms) {
      lagMs = ms;
    },
    async caughtUp() {
      const mark = crypto.randomUUID();
      for (const id of ids) {
        await redisNamed(`${id}/primary`).command(["SET", "mark", mark]);
        while ((await redisNamed(`${id}/replica`).command(["GET", "mark"])) !== mark)
          await sleep(1);
      }
    },
    killPrimary: async (shard) => await pairs[ids.indexOf(shard)]?.kill(),
    async stop() {
      await Promise.all(pairs.map(({ stop }) => stop()));
    },
  };
}

async function startPair(id: string, delayMs: () => number) {
  // After a diskless sync, the first write would reach the replica up to a second late.
  const primary = await startRedisServer({ args: ["--repl-diskless-sync", "no"] });
  const host = "127.0.0.1";
  const relay = await startReplicationRelay({
    port: 0,
    primary: { host, port: primary.port },
    delayMs,
  });
  const args = ["--replicaof", host, String(relay.port), "--repl-timeout", "600"];
  const replica = await startRedisServer({ args });
  const [one, other] = [directRedis(primary.port), directRedis(replica.port)];
  let isKilled = false;
  const unlessKilled =
    <Given extends unknown[], Reply>(call: (...given: Given) => Reply) =>
    (...given: Given) => {
      if (isKilled)
        throw new UpstreamError({ dependency: "redis", fault: "unreachable", outcome: "unknown" });
      return call(...given);
    };
  const databases: [string, RedisPort][] = [
    [`${id}/primary`, { command: unlessKilled(one.command), script: unlessKilled(one.script) }],
    [`${id}/replica`, other],
  ];
  const stop = async () => {
    one.close();
    other.close();
    await relay.close();
    await Promise.all([primary.stop(), replica.stop()]);
  };
  const kill = async () => {
    isKilled = true;
    one.close();
    await primary.kill();
  };
  return { databases, stop, kill };
}
