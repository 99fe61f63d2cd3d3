/**
 * @module
 * Which nodes and shards a deployment has, and in which Redis database each of them is. Without REDIS_NODES and
 * REDIS_SHARDS they are logical: they share the main database and have different keys.
 */
import type { StoresConfig, StoresFaults } from "./redis-stores.ts";

/** One Redis database. Health, faults and log lines use the same name for it. */
export interface NamedDatabase {
  readonly name: string;
  readonly url: string;
  readonly token: string;
  readonly isReplica: boolean;
}

const MAIN = "redis";

/** Every Redis database that is configured: `redis`, `node/…`, `shard/…/primary`, `shard/…/replica/…`. */
export function redisDatabases({ redis, redisNodes, redisShards }: StoresConfig): NamedDatabase[] {
  return [
    ...(redis === null ? [] : [{ name: MAIN, ...redis, isReplica: false }]),
    ...(redisNodes ?? []).map(({ id, url, token }) => ({
      name: `node/${id}`,
      url,
      token,
      isReplica: false,
    })),
    ...(redisShards ?? []).flatMap(({ id, primary, replicas }) => [
      { name: `shard/${id}/primary`, ...primary, isReplica: false },
      ...replicas.map((replica) => ({
        name: `shard/${id}/replica/${replica.id}`,
        url: replica.url,
        token: replica.token,
        isReplica: true,
      })),
    ]),
  ];
}

interface Nodes extends StoresConfig {
  readonly faults: StoresFaults;
}

/** One of several equal Redis nodes. Its id is in all of its keys (`storeKey`). */
export interface StoreNode {
  readonly id: string;
  readonly role: "voter" | "spare";
  /** Name of the database it is in (`redisDatabases`). */
  readonly database: string;
}

const LOGICAL_NODES: readonly StoreNode[] = [
  { id: "node-1", role: "voter", database: MAIN },
  { id: "node-2", role: "voter", database: MAIN },
  { id: "node-3", role: "voter", database: MAIN },
  { id: "node-4", role: "spare", database: MAIN },
];

/** Null when REDIS_NODES is set but cannot be used: the main database is no substitute then. */
export function storeNodes({
  redisNodes,
  faults,
}: Pick<Nodes, "redisNodes" | "faults">): readonly StoreNode[] | null {
  if (faults.redisNodes !== null) return null;
  if (redisNodes === null) return LOGICAL_NODES;
  return redisNodes.map(({ id, role }) => ({ id, role, database: `node/${id}` }));
}

/** A primary with its replicas. */
export interface StoreShard {
  readonly id: string;
  readonly primary: string;
  /** Names of databases; without one, reads go to the primary. */
  readonly replicas: readonly { readonly id: string; readonly database: string }[];
}

const LOGICAL_SHARDS: readonly StoreShard[] = ["shard-1", "shard-2", "shard-3", "shard-4"].map(
  (id) => ({ id, primary: MAIN, replicas: [] }),
);

/** Null when REDIS_SHARDS is set but cannot be used. */
export function storeShards({
  redisShards,
  faults,
}: Pick<Nodes, "redisShards" | "faults">): readonly StoreShard[] | null {
  if (faults.redisShards !== null) return null;
  if (redisShards === null) return LOGICAL_SHARDS;
  return redisShards.map(({ id, replicas }) => ({
    id,
    primary: `shard/${id}/primary`,
    replicas: replicas.map((replica) => ({
      id: replica.id,
      database: `shard/${id}/replica/${replica.id}`,
    })),
  }));
}
