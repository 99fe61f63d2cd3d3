import { UpstreamError } from "../../shared/kernel/errors.ts";
import { scanDatabases } from "../runtime/redis-tenants.ts";
import type { TenantSource } from "../runtime/tenant-source.ts";
import { refreshMap } from "./context.ts";
import { RequestContext } from "./http/request-context.ts";

/** Lists the tenants that have keys on the current primaries. A replica may lack a new tenant. */
export const shardTenants: TenantSource = async (deps, after) => {
  const { isWithoutRedis, redisShards } = deps.config;
  if (isWithoutRedis && redisShards === null) return null;
  // A backup compares the epochs before and after its scan, which says nothing about an older map.
  const { shards, owners } = await refreshMap(new RequestContext(deps, ""));
  const databases = shards
    .filter((_, index) => owners.includes(index))
    .map(({ primary }) => {
      if (primary !== null) return primary;
      // A replica is being promoted.
      throw new UpstreamError({
        dependency: "redis",
        fault: "circuit_open",
        outcome: "not_applied",
      });
    });
  return await scanDatabases(deps, { pattern: "sharding-replica", databases, after });
};
