/**
 * @module
 * Maps a deployment's nodes and shards to Redis databases. Without REDIS_NODES and REDIS_SHARDS, the nodes and shards
 * are logical: they share the main database and use different keys.
 */
import type { StoresConfig, StoresConfigErrors } from "./redis-stores.ts";

/** A Redis database. Its name appears in health reports, fault rules and logs. */
export interface NamedDatabase {
  readonly name: string;
  readonly url: string;
  readonly token: string;
  readonly isReplica: boolean;
}

export const MAIN_DATABASE = "redis";

/** Lists all configured Redis databases: `redis`, `node/…`, `shard/…/primary`, `shard/…/replica/…`. */
export function redisDatabases({ redis, redisNodes, redisShards }: StoresConfig): NamedDatabase[] {
  return [
    ...(redis === null ? [] : [{ name: MAIN_DATABASE, ...redis, isReplica: false }]),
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

interface StoresWithErrors extends StoresConfig {
  readonly faults: StoresConfigErrors;
}

/** One of several peer Redis nodes. Every key on a node contains the node's ID (see `storeKey`). */
export interface StoreNode {
  readonly id: string;
  readonly role: "voter" | "spare";
  /** Name of the database that hosts the node (see `redisDatabases`). */
  readonly database: string;
}

const LOGICAL_NODES: readonly StoreNode[] = [
  { id: "node-1", role: "voter", database: MAIN_DATABASE },
  { id: "node-2", role: "voter", database: MAIN_DATABASE },
  { id: "node-3", role: "voter", database: MAIN_DATABASE },
  { id: "node-4", role: "spare", database: MAIN_DATABASE },
];

/**
 * Returns the nodes, or null if REDIS_NODES is set but unusable. In that case there is no fallback to the main
 * database.
 */
export function storeNodes({
  redisNodes,
  faults,
}: Pick<StoresWithErrors, "redisNodes" | "faults">): readonly StoreNode[] | null {
  if (faults.redisNodes !== null) return null;
  if (redisNodes === null) return LOGICAL_NODES;
  return redisNodes.map(({ id, role }) => ({ id, role, database: `node/${id}` }));
}

/** A primary with its replicas. */
export interface StoreShard {
  readonly id: string;
  readonly primary: string;
  /** The replicas and their database names. If there are none, reads go to the primary. */
  readonly replicas: readonly { readonly id: string; readonly database: string }[];
}

const LOGICAL_SHARDS: readonly StoreShard[] = ["shard-1", "shard-2", "shard-3", "shard-4"].map(
  (id) => ({ id, primary: MAIN_DATABASE, replicas: [] }),
);

/** Returns the shards, or null if REDIS_SHARDS is set but unusable. */
export function storeShards({
  redisShards,
  faults,
}: Pick<StoresWithErrors, "redisShards" | "faults">): readonly StoreShard[] | null {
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

interface ListedDatabase {
  readonly id: string;
  readonly url: string;
}

/**
 * Returns a warning for each database that is listed as several nodes, shards or replicas. Such a setup works, because
 * each entry has its own keys, but it has less redundancy and capacity than the list suggests. Warnings omit the URL,
 * because `/health/ready` is public.
 */
export function duplicateDatabaseWarnings({ redisNodes, redisShards }: StoresConfig): string[] {
  const servers = (redisShards ?? []).flatMap(({ id, primary, replicas }) => [
    { id, url: primary.url },
    ...replicas.map((replica) => ({ id: `${replica.id} of ${id}`, url: replica.url })),
  ]);
  return [
    ...findDuplicateIds(redisNodes ?? []).map(
      (ids) =>
        `REDIS_NODES lists the same database for ${ids}. coordinator-ring, quorum-consistency and distributed-lock may not survive the loss of that database. Give each node its own: see docs/databases.md.`,
    ),
    ...findDuplicateIds(servers).map(
      (ids) =>
        `REDIS_SHARDS lists the same database for ${ids}. They share its capacity, and are lost with it. Give each its own: see docs/databases.md.`,
    ),
  ];
}

function findDuplicateIds(databases: readonly ListedDatabase[]): string[] {
  const groups = new Map<string, string[]>();
  for (const { id, url } of databases) {
    const address = normalizeUrl(url);
    groups.set(address, [...(groups.get(address) ?? []), id]);
  }
  return [...groups.values()].filter((ids) => ids.length > 1).map((ids) => ids.join(" and "));
}

/** Normalizes a URL for comparison: lowercases it, and strips the scheme and any default port. */
function normalizeUrl(url: string): string {
  return url.toLowerCase().replace(/^https?:\/\/([^/]*?)(?::(?:80|443))?(?=\/|$)/, "$1");
}
