/**
 * @module
 * The store and the caches for one call of an endpoint.
 */
import { MAIN_TENANT } from "../../../shared/config/scopes-and-tenants.ts";
import { after } from "../../../shared/kernel/time.ts";
import type { Call } from "../../http/endpoint.ts";
import { NotConfigured } from "../../http/problems/not-configured.ts";
import { APP_TENANT } from "../../runtime/middleware-redis.ts";
import { BLOCKED, type Blocked } from "../blocked-cache.ts";
import { LAST_KNOWN, type LimiterAccess, type LimitStore, POLICIES } from "../context.ts";
import { countsInObjects, objectStore } from "../durable-object/object-store.ts";
import type { Policy } from "../policy.ts";
import type { LimitSpace } from "../redis/keys.ts";
import { redisStore } from "../redis/redis-store.ts";

type CallContext = Pick<Call, "deps" | "principal">;

/** Builds the context for stored policies. */
export function accessOf({ deps, principal }: CallContext): LimiterAccess {
  return accessIn(deps, { instance: deps.config.instance, tenant: principal.tenant });
}

/** Builds the context for inline policies, whose counters the caller's tenant shares with the middleware. */
export function inlineAccessOf({ deps, principal }: CallContext): LimiterAccess {
  const tenant = inlineTenantOf(principal.tenant);
  return accessIn(deps, { instance: deps.config.instance, tenant, isInline: true });
}

/**
 * The middleware counts under `app` by default, and those counters belong to the default tenant `main`. A real tenant
 * named `app` therefore counts under `app!`, which is not a valid tenant name.
 */
function inlineTenantOf(tenant: string): string {
  if (tenant === MAIN_TENANT) return APP_TENANT;
  return tenant === APP_TENANT ? `${APP_TENANT}!` : tenant;
}

function accessIn(deps: Call["deps"], space: LimitSpace): LimiterAccess {
  const { attempts, newId, caches } = deps;
  return {
    store: storeOf(deps, space),
    attempts,
    newId,
    policies: caches.named<Policy>("rate-limiting.policies", POLICIES),
    lastKnown: caches.named<Policy>("rate-limiting.last-known", LAST_KNOWN),
    blocked: caches.named<Blocked>("rate-limiting.blocked", BLOCKED),
    space,
  };
}

function storeOf(deps: Call["deps"], space: LimitSpace): LimitStore {
  const { config, isolate, traffic, attempts, newId } = deps;
  const { objects } = isolate;
  if (config.faults.instance !== null) throw new NotConfigured(config.faults.instance);
  return countsInObjects(config.limitStore, objects)
    ? objectStore({ objects, traffic, attempts, newId, after }, space)
    : redisStore(deps.redis, space);
}
