import { after } from "../../../shared/kernel/time.ts";
import type { Call } from "../../http/endpoint.ts";
import { toInlineTenant } from "../../runtime/main-redis.ts";
import { NotConfigured } from "../../runtime/not-configured.ts";
import { type CachedRejection, REJECTION_CACHE_OPTIONS } from "../blocked-cache.ts";
import {
  LAST_KNOWN_CACHE_OPTIONS,
  type LimiterContext,
  type LimitStore,
  POLICY_CACHE_OPTIONS,
} from "../context.ts";
import { countsInObjects, objectStore } from "../durable-object/object-store.ts";
import type { Policy } from "../policy.ts";
import type { LimitSpace } from "../redis/keys.ts";
import { redisStore } from "../redis/redis-store.ts";

type CallContext = Pick<Call, "deps" | "principal">;

/** Builds the context for stored policies. */
export function createContext({ deps, principal }: CallContext): LimiterContext {
  return contextForSpace(deps, { instance: deps.config.instance, tenant: principal.tenant });
}

/** Builds the context for inline policies, whose counters the caller's tenant shares with the middleware. */
export function createInlineContext({ deps, principal }: CallContext): LimiterContext {
  const tenant = toInlineTenant(principal.tenant);
  return contextForSpace(deps, { instance: deps.config.instance, tenant, isInline: true });
}

function contextForSpace(deps: Call["deps"], space: LimitSpace): LimiterContext {
  const { attempts, newId, caches } = deps;
  return {
    store: createStore(deps, space),
    attempts,
    newId,
    policies: caches.named<Policy>("rate-limiting.policies", POLICY_CACHE_OPTIONS),
    lastKnown: caches.named<Policy>("rate-limiting.last-known", LAST_KNOWN_CACHE_OPTIONS),
    blocked: caches.named<CachedRejection>("rate-limiting.blocked", REJECTION_CACHE_OPTIONS),
    space,
  };
}

function createStore(deps: Call["deps"], space: LimitSpace): LimitStore {
  const { config, isolate, traffic, attempts, newId } = deps;
  const { objects } = isolate;
  if (config.faults.instance !== null) throw new NotConfigured(config.faults.instance);
  return countsInObjects(config.limitStore, objects)
    ? objectStore({ objects, traffic, attempts, newId, after }, space)
    : redisStore(deps.redis, space);
}
