import { awaitTurn } from "../../../shared/client/patterns/cache-aside/refresh-queue.ts";
import type { Config } from "../../../shared/config/config.ts";
import { requestFinder } from "../../../shared/kernel/batching/current-request.ts";
import { sharedTimers } from "../../../shared/kernel/batching/shared-timers.ts";
import { boundedCache } from "../../../shared/kernel/bounded-cache.ts";
import type { After } from "../../../shared/kernel/time.ts";
import type { PostgresPort } from "../../../shared/postgres/port.ts";
import type { Deps, Stores } from "../../runtime/deps.ts";
import { postgresPort } from "../../runtime/postgres.ts";
import { findWaitUntil, loadedRuntime } from "../../runtime/wait-until.ts";
import { EXPECTED_HITS_CACHE } from "../lookup.ts";
import { createOutboxScheduler } from "../outbox-scheduler.ts";
import { createMigrationState, withAutoMigration } from "../postgres/auto-migrate.ts";
import { createReadLimit } from "../postgres-read-limit.ts";
import { DIRECT_READS_MAX, type ReadContext } from "../read.ts";
import { METRICS_SUBJECT } from "../stats.ts";
import type { AfterReply, CacheStores } from "../stores.ts";
import type { WriteContext } from "../write.ts";

/** State shared by the requests of an isolate. No guarantee of the pattern depends on it. */
type IsolateState = ReturnType<typeof createIsolateState>;

function createIsolateState() {
  return {
    readLimit: createReadLimit(DIRECT_READS_MAX),
    schema: createMigrationState(),
    expectedHits: boundedCache<number>(EXPECTED_HITS_CACHE),
    outboxScheduler: createOutboxScheduler(),
  };
}

const stateByConfig = new WeakMap<Config, IsolateState>();

/**
 * Returns the isolate's state for this configuration. An app may have several databases or instances, whose outboxes
 * must stay separate.
 */
export function getIsolateState({ config }: Pick<Deps, "config">): IsolateState {
  const existing = stateByConfig.get(config);
  if (existing !== undefined) return existing;
  const state = createIsolateState();
  stateByConfig.set(config, state);
  return state;
}

/** Returns a request's stores, with a Postgres port that creates the pattern's tables if they are missing. */
export function getCacheStores(deps: Deps, stores: Stores = deps): CacheStores {
  const { attempts, traffic, redis } = stores;
  return { attempts, traffic, redis, postgres: createPostgres(deps, stores) };
}

function createPostgres(deps: Deps, stores: Stores): PostgresPort {
  const { isolate } = deps;
  return withAutoMigration(
    postgresPort(isolate, stores),
    getIsolateState(deps).schema,
    stores.attempts,
    () => isolate.metrics.countFailure(METRICS_SUBJECT, "postgres_empty"),
  );
}

/** Wraps `deps.afterReply` so that background work also receives the stores from `getCacheStores`. */
function createAfterReply(deps: Deps): AfterReply {
  return (work) => deps.afterReply((stores) => work(getCacheStores(deps, stores)));
}

export function createWriteContext(deps: Deps): WriteContext {
  const { outboxScheduler } = getIsolateState(deps);
  return { ...getCacheStores(deps), afterReply: createAfterReply(deps), outboxScheduler };
}

export function createReadContext(deps: Deps): ReadContext {
  return new RequestReadContext(deps, getIsolateState(deps));
}

async function findRequest(): Promise<object> {
  // This loads the runtime's module, which a read may be the first to need.
  await findWaitUntil();
  return await requestFinder(loadedRuntime)();
}

/**
 * A class because of its getter. In an object literal, a getter would give every request its own hidden class, which
 * retains everything the request allocated until the next full garbage collection.
 */
class RequestReadContext implements ReadContext {
  readonly #deps: Deps;
  readonly attempts: ReadContext["attempts"];
  readonly redis: ReadContext["redis"];
  readonly clock: ReadContext["clock"];
  readonly random: ReadContext["random"];
  readonly newId: ReadContext["newId"];
  readonly afterReply: AfterReply;
  readonly readLimit: ReadContext["readLimit"];
  readonly expectedHits: ReadContext["expectedHits"];
  readonly outboxScheduler: IsolateState["outboxScheduler"];
  readonly count: ReadContext["count"];

  constructor(deps: Deps, state: IsolateState) {
    this.#deps = deps;
    this.attempts = deps.attempts;
    this.redis = deps.redis;
    this.clock = deps.clock;
    this.random = deps.random;
    this.newId = deps.newId;
    this.afterReply = createAfterReply(deps);
    this.readLimit = state.readLimit;
    this.expectedHits = state.expectedHits;
    this.outboxScheduler = state.outboxScheduler;
    this.count = (event) => deps.countEvent(METRICS_SUBJECT, event);
  }

  shareTimers(after: After): After {
    return sharedTimers(findRequest, this.clock, after);
  }

  queueRefresh(work: Parameters<AfterReply>[0]): void {
    const refreshInTurn = async () => {
      // All items have one key, because the queries of a tick share a connection.
      const endTurn = await awaitTurn(await findRequest(), "items", this.random);
      if (endTurn === null) return;
      await new Promise<void>((done) => this.afterReply((stores) => work(stores).finally(done)));
      endTurn();
    };
    this.#deps.waitUntil(refreshInTurn());
  }

  /** Created lazily, because a cache hit does not need Postgres. */
  get postgres(): PostgresPort {
    return createPostgres(this.#deps, this.#deps);
  }
}
