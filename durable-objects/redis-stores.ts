/**
 * @module
 * Redis clients for the deployment's databases, for use inside a Durable Object.
 */
import { redisDatabases } from "../shared/config/databases.ts";
import type { WorkerEnv } from "../shared/config/read-binding.ts";
import { type ParsedStoresConfig, readStores } from "../shared/config/redis-stores.ts";
import type { Deadline } from "../shared/kernel/deadline.ts";
import { UpstreamError } from "../shared/kernel/errors.ts";
import {
  databaseShare,
  type RequestSlots,
  storeTraffic,
} from "../shared/kernel/store-calls/store-traffic.ts";
import type { Clock } from "../shared/kernel/time.ts";
import type { RedisPort } from "../shared/redis/port.ts";
import { type RedisDatabase, upstashDatabase } from "../shared/redis/upstash.ts";

export interface ObjectStores {
  readonly config: ParsedStoresConfig;
  /**
   * Returns a client for the named database (see `redisDatabases`), whose calls end at the deadline.
   *
   * @throws UpstreamError if the deployment has no such database
   */
  readonly redisNamed: (name: string, deadline: Deadline) => RedisPort;
  /** How long the named database may take, judging by its responses, including late ones. 0 before the first. */
  readonly expectedMs: (name: string) => number;
}

export function objectStores(env: WorkerEnv, clock: Clock): ObjectStores {
  const config = readStores({ ...env });
  const databases = new Map(redisDatabases(config).map((database) => [database.name, database]));
  // Clients are created lazily: an isolate may host thousands of objects, and most of them use only one database.
  const clients = new Map<string, { database: RedisDatabase; share: RequestSlots }>();
  const traffic = storeTraffic(clock);
  return {
    config,
    expectedMs(name) {
      const roundTrip = clients.get(name)?.database.roundTrip;
      return roundTrip?.smoothedMs() ? roundTrip.timeoutMs() : 0;
    },
    redisNamed(name, deadline) {
      const address = databases.get(name);
      if (address === undefined) throw notConfigured();
      const client = clients.get(name) ?? {
        database: upstashDatabase(address, clock),
        share: databaseShare(traffic, clock),
      };
      clients.set(name, client);
      return client.database.port({ traffic: client.share, deadline });
    },
  };
}

function notConfigured(): UpstreamError {
  return new UpstreamError({
    dependency: "redis",
    fault: "unreachable",
    outcome: "not_applied",
  });
}
