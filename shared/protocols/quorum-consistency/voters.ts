import type { StoreNode } from "../../config/databases.ts";
import type { RedisPort } from "../../redis/port.ts";
import { nodeKeys } from "./redis/node-keys.ts";
import { RedisNode, type RedisNodeOptions } from "./redis/redis-node.ts";

export const VOTERS = 3;

/** Creates the voters for one request, with that request's connection to each database. */
export type MakeVoters = (
  redisNamed: (database: string) => RedisPort,
  options?: RedisNodeOptions,
) => readonly RedisNode[];

/**
 * Returns a factory for the first three nodes with the role `voter`. Their IDs form the member set, which each node
 * stores and checks.
 */
export function createVoterFactory(instance: string, nodes: readonly StoreNode[]): MakeVoters {
  const voters = nodes.filter(({ role }) => role === "voter").slice(0, VOTERS);
  const members = voters
    .map(({ id }) => id)
    .sort()
    .join(" ");
  const parts = voters.map(({ id, database }) => {
    return { database, member: { id, members, keys: nodeKeys(instance, id) } };
  });
  return (redisNamed, options) =>
    parts.map(({ database, member }) => new RedisNode(member, redisNamed(database), options));
}
