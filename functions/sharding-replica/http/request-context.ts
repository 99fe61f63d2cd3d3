import type { BoundedCache } from "../../../shared/kernel/bounded-cache.ts";
import { after } from "../../../shared/kernel/time.ts";
import type { ShardMap } from "../../../shared/protocols/sharding-replica/shard-map.ts";
import type { RedisPort } from "../../../shared/redis/port.ts";
import type { Call } from "../../http/endpoint.ts";
import type { AllStores, Deps } from "../../runtime/deps.ts";
import { NotConfigured } from "../../runtime/not-configured.ts";
import { type CachedMap, LATENCY_CACHE, MAP_CACHE, type ShardingContext } from "../context.ts";
import { type DirectoryScope, fetchMap } from "../directory-calls.ts";

/** Creates the context with the stores and caches of one request. */
export function createContext(call: Pick<Call, "deps" | "principal">): RequestContext {
  return new RequestContext(call.deps, call.principal.tenant);
}

/** An instance is created for every request, so its parts are created lazily. */
export class RequestContext implements ShardingContext {
  readonly #deps: Deps;
  readonly #stores: AllStores;
  readonly tenant: string;

  constructor(deps: Deps, tenant: string, stores: AllStores = deps) {
    this.#deps = deps;
    this.#stores = stores;
    this.tenant = tenant;
  }

  get instance(): string {
    return this.#deps.config.instance;
  }

  get attempts(): ShardingContext["attempts"] {
    return this.#stores.attempts;
  }

  get maps(): BoundedCache<CachedMap> {
    return this.#deps.caches.named("sharding-replica.map", MAP_CACHE);
  }

  get loads(): BoundedCache<number> {
    return this.#deps.caches.named("sharding-replica.loads", LATENCY_CACHE);
  }

  outageOf(name: string) {
    return this.#deps.isolate.redisByName.get(name)?.outage;
  }

  /** @throws NotConfigured when no Redis database is configured for the shards */
  get directory(): DirectoryScope {
    const { isolate, config } = this.#deps;
    const { traffic, attempts } = this.#stores;
    const { faults, redisShards } = config;
    const fault = faults.redisShards ?? (redisShards === null ? faults.redis : null);
    if (fault !== null) throw new NotConfigured(fault);
    const { deadline } = attempts;
    return {
      traffic,
      deadline,
      after,
      objects: isolate.objects,
      instance: this.instance,
    };
  }

  redisNamed(name: string): RedisPort {
    return this.#stores.redisNamed(name);
  }

  afterReply(work: (context: ShardingContext) => Promise<unknown>): void {
    this.#deps.afterReply((stores) => work(new RequestContext(this.#deps, this.tenant, stores)));
  }

  fetchMap(): Promise<ShardMap> {
    return fetchMap(this.directory);
  }
}
