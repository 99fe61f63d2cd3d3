/**
 * @module
 * The state that an isolate keeps between requests. All of it is bounded. None of it is a promise, because the runtime
 * cancels a promise along with the request that created it.
 */

import { type Config, readConfig } from "../../shared/config/config.ts";
import { duplicateDatabaseWarnings, redisDatabases } from "../../shared/config/databases.ts";
import type { WorkerEnv } from "../../shared/config/read-binding.ts";
import { type BoundedCache, boundedCache } from "../../shared/kernel/bounded-cache.ts";
import type { Clock, Random, Sleep } from "../../shared/kernel/time.ts";
import { warnOnce } from "../../shared/kernel/warnings.ts";
import { type RedisDatabase, upstashDatabase } from "../../shared/redis/upstash.ts";
import { createObjectLookup, type ObjectLookup } from "./durable-object-call.ts";
import { createKeyring, type Keyring } from "./keyring.ts";
import { mainDatabase } from "./main-redis.ts";
import { createDeliveryQueue } from "./metrics/delivery.ts";
import { type MetricsFlush, metricsFlush } from "./metrics/flush.ts";
import { findMetricsHub, type MetricsHubStub } from "./metrics/hub-binding.ts";
import { type MetricsRegistry, metricsRegistry } from "./metrics/registry.ts";
import { requestIds } from "./new-id.ts";
import { keepAliveFor } from "./wait-until.ts";

export interface Isolate {
  readonly config: Config;
  readonly keyring: Keyring | null;
  /** The main Redis database, or null if it is not configured. */
  readonly redis: RedisDatabase | null;
  /** Every configured Redis database by its name (`databases.ts`), each with its own outage record. */
  readonly redisByName: ReadonlyMap<string, RedisDatabase>;
  readonly caches: Caches;
  readonly metrics: MetricsRegistry;
  /** Null if METRICS_HUB is not bound, in which case counts stay in the isolate. */
  readonly flush: MetricsFlush | null;
  readonly metricsHub: (() => MetricsHubStub) | null;
  /** The Durable Objects of each binding. */
  readonly objects: ObjectLookup;
  readonly nextRequestId: () => string;
}

/** The isolate's named caches, each created on first use. */
export interface Caches {
  named<Value>(
    name: string,
    options: { readonly entriesMax: number; readonly ttlMs: number },
  ): BoundedCache<Value>;
}

export interface IsolateParts {
  readonly clock: Clock;
  readonly sleep: Sleep;
  readonly random: Random;
  readonly newId: () => string;
}

/** Must be called during a request, because the platform provides no random numbers in global scope. */
export function createIsolate(
  env: WorkerEnv,
  { clock, sleep, random, newId }: IsolateParts,
): Isolate {
  const config = readConfig({ ...env });
  for (const warning of duplicateDatabaseWarnings(config)) warnOnce(warning);
  const canServe = config.faults.instance === null;
  const redisByName = new Map(
    (canServe ? redisDatabases(config) : []).map(({ name, ...address }) => [
      name,
      name === "redis" ? mainDatabase(env, address) : upstashDatabase(address, clock, keepAliveFor),
    ]),
  );
  const metrics = metricsRegistry();
  const objects = createObjectLookup(env);
  const metricsHub = findMetricsHub(objects);
  return {
    config,
    keyring: canServe ? createKeyring(config) : null,
    redis: redisByName.get("redis") ?? null,
    redisByName,
    caches: createCaches(),
    metrics,
    metricsHub,
    objects,
    flush:
      metricsHub === null
        ? null
        : metricsFlush({
            delivery: createDeliveryQueue(newId(), metrics),
            sink: metricsHub,
            clock,
            sleep,
          }),
    nextRequestId: requestIds(random),
  };
}

function createCaches(): Caches {
  const byName = new Map<string, BoundedCache<unknown>>();
  return {
    named<Value>(name: string, options: { readonly entriesMax: number; readonly ttlMs: number }) {
      const cache = byName.get(name) ?? boundedCache<unknown>(options);
      byName.set(name, cache);
      return cache as BoundedCache<Value>;
    },
  };
}
