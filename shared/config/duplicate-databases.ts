/**
 * @module
 * Detects a database that is listed as several nodes, shards or replicas. Such a setup works, because each entry has
 * its own keys, but it has less redundancy and capacity than the list suggests.
 */
import type { StoresConfig } from "./redis-stores.ts";

interface ListedDatabase {
  readonly id: string;
  readonly url: string;
}

/**
 * Returns a warning for each database that is listed more than once. Warnings omit the URL, because `/health/ready` is
 * public.
 */
export function duplicateDatabaseWarnings({ redisNodes, redisShards }: StoresConfig): string[] {
  const servers = (redisShards ?? []).flatMap(({ id, primary, replicas }) => [
    { id, url: primary.url },
    ...replicas.map((replica) => ({ id: `${replica.id} of ${id}`, url: replica.url })),
  ]);
  return [
    ...duplicates(redisNodes ?? []).map(
      (ids) =>
        `REDIS_NODES lists the same database for ${ids}. coordinator-ring, quorum-consistency and distributed-lock may not survive the loss of that database. Give each node its own: see docs/deploying.md.`,
    ),
    ...duplicates(servers).map(
      (ids) =>
        `REDIS_SHARDS lists the same database for ${ids}. They share its capacity, and are lost with it. Give each its own: see docs/deploying.md.`,
    ),
  ];
}

function duplicates(listed: readonly ListedDatabase[]): string[] {
  const groups = new Map<string, string[]>();
  for (const { id, url } of listed) {
    const address = normalizeUrl(url);
    groups.set(address, [...(groups.get(address) ?? []), id]);
  }
  return [...groups.values()].filter((ids) => ids.length > 1).map((ids) => ids.join(" and "));
}

/** Normalizes a URL for comparison: lowercases it, and strips the scheme and any default port. */
function normalizeUrl(url: string): string {
  return url.toLowerCase().replace(/^https?:\/\/([^/]*?)(?::(?:80|443))?(?=\/|$)/, "$1");
}
