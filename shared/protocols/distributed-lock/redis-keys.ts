/**
 * @module
 * The Redis keys of a space's locks. As in Redlock, a lock has the same key on every voting node, so the service
 * interoperates with other Redlock clients.
 */
import type { StoreNode } from "../../config/databases.ts";
import { storeKey } from "../../redis/keys.ts";

export interface SpaceRef {
  readonly instance: string;
  readonly tenant: string;
  readonly space: string;
}

export interface SpaceKeys {
  readonly lock: (name: string) => string;
  /** Holds the highest fencing token of the space. */
  readonly highest: string;
}

export function spaceKeys({ instance, tenant, space }: SpaceRef): SpaceKeys {
  const keySpace = { instance, tenant, pattern: "distributed-lock", node: null };
  return {
    lock: (name) => storeKey(keySpace, "lock", space, name),
    highest: storeKey(keySpace, "fence", space),
  };
}

const LOCK_VOTERS = 3;

/**
 * Returns the first three voters. If they all share one database, that database is the only voter, with the ID `main`.
 * The guarantees are the same as long as it keeps its data.
 */
export function lockVoters(
  nodes: readonly StoreNode[],
): readonly Pick<StoreNode, "id" | "database">[] {
  const voters = nodes.filter(({ role }) => role === "voter").slice(0, LOCK_VOTERS);
  const databases = new Set(voters.map(({ database }) => database));
  const [firstDatabase] = databases;
  if (firstDatabase !== undefined && databases.size === 1 && voters.length > 1) {
    return [{ id: "main", database: firstDatabase }];
  }
  return voters;
}
