/**
 * @module
 * The test isolate with the caches of the limiter.
 */

import { boundedCache } from "../../../shared/kernel/bounded-cache.ts";
import type { Dependency } from "../../../shared/kernel/errors.ts";
import { storeTraffic } from "../../../shared/kernel/store-calls/store-traffic.ts";
import { type After, after, type Clock } from "../../../shared/kernel/time.ts";
import type { ObjectLookup } from "../../runtime/durable-object-call.ts";
import {
  createIsolate,
  type Isolate,
  type IsolateDatabase,
  type IsolateOptions,
  type IsolateRequest,
} from "../../runtime/test/isolate.ts";
import { type CachedRejection, REJECTION_CACHE_OPTIONS } from "../blocked-cache.ts";
import { LAST_KNOWN_CACHE_OPTIONS, type LimiterContext, POLICY_CACHE_OPTIONS } from "../context.ts";
import { objectStore } from "../durable-object/object-store.ts";
import type { Policy, PolicyDefinition } from "../policy.ts";
import { type LimitKeys, limitKeys } from "../redis/keys.ts";
import { redisStore } from "../redis/redis-store.ts";
import { withFrozenClock } from "./stores/frozen-clock.ts";

export interface Fixture extends Isolate<LimiterContext & IsolateRequest> {
  readonly keys: LimitKeys;
  /** Another isolate of the same deployment: it has cached nothing yet. */
  newIsolate(): Fixture;
}

export interface ConnectionOptions {
  /** Sets the store's clock. Keys still expire by the machine's clock. */
  readonly storeClock?: Clock;
  /** The URL of a `FaultyLink`. */
  readonly carry?: <Reply>(
    dependency: Dependency,
    send: () => Promise<Reply>,
    options?: { readonly timeoutMs?: number; readonly isRead?: boolean },
  ) => Promise<Reply>;
}

/** See `stores/both-stores.ts`. */
interface Objects {
  readonly spent: { readonly calls: number };
  lookup(way: ConnectionOptions): ObjectLookup;
}

/** While a test sets this, every fixture counts in these objects instead of Redis. */
export const storeOverride: { objects: Objects | null } = { objects: null };

export interface FixtureOptions extends IsolateOptions, ConnectionOptions {
  readonly after?: After;
  /** Counts in these objects instead of the database. */
  readonly objects?: Objects | undefined;
}

export function createFixture(database: IsolateDatabase, options: FixtureOptions = {}): Fixture {
  const isolate = createIsolate(database, { isReplica: false, ...options });
  const storeOf = ({ redis, attempts, newId, space }: IsolateRequest) => {
    const { storeClock } = options;
    const objects = (options.objects ?? storeOverride.objects)?.lookup(options);
    if (!objects) return redisStore(storeClock ? withFrozenClock(redis, storeClock) : redis, space);
    const traffic = storeTraffic(attempts.clock);
    return objectStore({ objects, traffic, attempts, newId, after: options.after ?? after }, space);
  };
  const policies = boundedCache<Policy>(POLICY_CACHE_OPTIONS);
  const lastKnown = boundedCache<Policy>(LAST_KNOWN_CACHE_OPTIONS);
  const blocked = boundedCache<CachedRejection>(REJECTION_CACHE_OPTIONS);
  return {
    ...isolate,
    request(timed) {
      const request = isolate.request(timed);
      return { ...request, store: storeOf(request), policies, lastKnown, blocked };
    },
    keys: limitKeys(isolate.space),
    newIsolate: () => createFixture(database, { ...options, instance: isolate.instance }),
  };
}

/** Default: ten per minute with `gcra`, and `onError: "closed"`. */
export function definitionOf(definition: Partial<PolicyDefinition> = {}): PolicyDefinition {
  const limit = definition.limit ?? 10;
  return {
    algorithm: "gcra",
    limit,
    windowMs: 60_000,
    burst: limit,
    onError: "closed",
    ...definition,
  };
}

/** A window in which nothing refills while a test runs. */
export const MONTH_MS: number = 31 * 24 * 60 * 60 * 1_000;
