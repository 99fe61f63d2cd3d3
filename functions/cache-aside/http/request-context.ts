import type { Config } from "../../../shared/config/config.ts";
import { boundedCache } from "../../../shared/kernel/bounded-cache.ts";
import type { PostgresPort } from "../../../shared/postgres/port.ts";
import type { Deps, Stores } from "../../runtime/deps.ts";
import { postgresPort } from "../../runtime/postgres.ts";
import { EXPECTED_HITS } from "../lookup.ts";
import { createOutboxScheduler } from "../outbox-scheduler.ts";
import { installed, installState } from "../postgres/auto-migrate.ts";
import { createReadLimit } from "../postgres-read-limit.ts";
import { DIRECT_READS_MAX, type Reading } from "../read.ts";
import { SUBJECT } from "../stats.ts";
import type { AfterReply, CacheStores } from "../stores.ts";

/** State shared by the requests of an isolate. No guarantee of the pattern depends on it. */
type Shared = ReturnType<typeof createShared>;

function createShared() {
  return {
    gate: createReadLimit(DIRECT_READS_MAX),
    schema: installState(),
    expectedHits: boundedCache<number>(EXPECTED_HITS),
    settler: createOutboxScheduler(),
  };
}

const kept = new WeakMap<Config, Shared>();

/**
 * Returns the isolate's state for this configuration. An app may have several databases or instances, whose outboxes
 * must stay separate.
 */
export function sharedOf({ config }: Pick<Deps, "config">): Shared {
  const known = kept.get(config);
  if (known !== undefined) return known;
  const shared = createShared();
  kept.set(config, shared);
  return shared;
}

/** Returns a request's stores, with a Postgres port that creates the pattern's tables if they are missing. */
export function storesOf(deps: Deps, stores: Stores = deps): CacheStores {
  const { attempts, traffic, redis } = stores;
  return { attempts, traffic, redis, postgres: postgresOf(deps, stores) };
}

function postgresOf(deps: Deps, stores: Stores): PostgresPort {
  const { isolate } = deps;
  return installed(postgresPort(isolate, stores), sharedOf(deps).schema, stores.attempts, () =>
    isolate.metrics.countFailure(SUBJECT, "postgres_empty"),
  );
}

/** Wraps `deps.afterReply` so that background work also receives the stores from `getCacheStores`. */
export function afterReplyOf(deps: Deps): AfterReply {
  return (work) => deps.afterReply((stores) => work(storesOf(deps, stores)));
}

export function readingOf(deps: Deps): Reading {
  return new RequestReading(deps, sharedOf(deps));
}

/**
 * A class because of its getter. In an object literal, a getter would give every request its own hidden class, which
 * retains everything the request allocated until the next full garbage collection.
 */
class RequestReading implements Reading {
  readonly #deps: Deps;
  readonly attempts: Reading["attempts"];
  readonly redis: Reading["redis"];
  readonly clock: Reading["clock"];
  readonly random: Reading["random"];
  readonly newId: Reading["newId"];
  readonly afterReply: AfterReply;
  readonly gate: Reading["gate"];
  readonly expectedHits: Reading["expectedHits"];
  readonly settler: Shared["settler"];
  readonly count: Reading["count"];

  constructor(deps: Deps, shared: Shared) {
    this.#deps = deps;
    this.attempts = deps.attempts;
    this.redis = deps.redis;
    this.clock = deps.clock;
    this.random = deps.random;
    this.newId = deps.newId;
    this.afterReply = afterReplyOf(deps);
    this.gate = shared.gate;
    this.expectedHits = shared.expectedHits;
    this.settler = shared.settler;
    this.count = (what) => deps.countEvent(SUBJECT, what);
  }

  /** Created lazily, because a cache hit does not need Postgres. */
  get postgres(): PostgresPort {
    return postgresOf(this.#deps, this.#deps);
  }
}
