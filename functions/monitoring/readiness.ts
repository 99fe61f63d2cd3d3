/**
 * @module
 * The readiness report: active alerts, the state of each dependency, and the guarantees that this deployment does not
 * provide.
 */
import { type Config, settingFaults } from "../../shared/config/config.ts";
import { duplicateDatabaseWarnings } from "../../shared/config/duplicate-databases.ts";
import { resolveLockStore } from "../../shared/config/lock-store.ts";
import { sleep } from "../../shared/kernel/time.ts";
import type { Watched } from "../../shared/protocols/metrics/health-signals.ts";
import { VERSION } from "../../shared/version.ts";
import type { Deps } from "../runtime/deps.ts";
import { type Alarm, alarmsOf, isSuspect } from "./alerts.ts";
import { askHub, withMarker } from "./health-check.ts";
import {
  type DependencyState,
  missingOf,
  POSTGRES_MS,
  PROBE_MS,
  probe,
  probeGuards,
  probeStores,
} from "./probe.ts";

export interface Readiness {
  readonly status: "ready" | "not_ready";
  readonly checkedAt: number;
  readonly alarms: readonly Pick<Alarm, "cause" | "detail">[];
  readonly durability: Config["durability"];
  /** Readable descriptions of the pattern guarantees that this deployment does not provide. */
  readonly notPromised: readonly string[];
  /** Readable descriptions of the bindings that cannot be used. */
  readonly configuration: readonly string[];
  readonly dependencies: readonly DependencyState[];
  readonly version: string;
}

export interface Needs {
  /**
   * Whether API keys are required. The standalone service is unusable without them, but a custom Worker may not need
   * any.
   */
  readonly needsApiKeys: boolean;
}

const READINESS_MS = 1_000;
/** Time for a full check: two calls to the hub, then the Postgres probe. */
const ASKING_MS = 2 * PROBE_MS + POSTGRES_MS;
const LOOK_AGAIN_MS = 20;
const LOOKS_MAX = (ASKING_MS + 200) / LOOK_AGAIN_MS;

/**
 * Returns the cached readiness report. The endpoint is public, so an isolate probes its dependencies at most once per
 * `READINESS_TTL_MS`.
 *
 * While one request runs the probes, the others poll for its result every `POLL_INTERVAL_MS`. They cannot await its
 * promise, because the platform cancels that promise together with its request.
 */
export async function recentReadiness(deps: Deps, needs: Needs): Promise<Readiness> {
  const { caches, clock } = deps;
  const found = caches.named<Readiness>("readiness", { entriesMax: 1, ttlMs: READINESS_MS });
  const asking = caches.named<true>("readiness-asking", { entriesMax: 1, ttlMs: ASKING_MS });
  for (let look = 0; look < LOOKS_MAX; look += 1) {
    const known = found.get("", clock());
    if (known !== undefined) return known;
    if (asking.get("", clock()) === undefined) break;
    await sleep(LOOK_AGAIN_MS);
  }
  asking.set("", true, clock());
  const readiness = await readinessOf(deps, needs);
  found.set("", readiness, clock());
  asking.delete("");
  return readiness;
}

async function readinessOf(deps: Deps, { needsApiKeys }: Needs): Promise<Readiness> {
  const { config, isolate } = deps;
  const [redis, { watched, states }, guards] = await Promise.all([
    probeStores(deps, (name) => name !== "postgres"),
    hubAndPostgres(deps),
    probeGuards(deps),
  ]);
  const dependencies = [...redis, ...states, ...guards, ...missingOf(deps)];
  const alarms = alarmsOf(config, watched, dependencies);
  // An omitted setting does not affect readiness until a request needs it. The hub is required, because without it that
  // request's failure would go unreported.
  const isReady =
    alarms.length === 0 &&
    isolate.metricsHub !== null &&
    !(needsApiKeys && config.apiKeys === null) &&
    dependencies.every(({ state }) => state !== "down");
  const told = new Map(alarms.map(({ cause, detail }) => [cause + detail, { cause, detail }]));
  return {
    status: isReady ? "ready" : "not_ready",
    checkedAt: deps.clock(),
    alarms: [...told.values()],
    durability: config.durability,
    notPromised: notPromisedBy(config),
    configuration: settingFaults(config).map(({ sentence }) => sentence),
    dependencies,
    version: VERSION,
  };
}

/** Postgres is probed only after it has failed a request, because regular probes would keep it awake. */
async function hubAndPostgres(
  deps: Deps,
): Promise<{ readonly watched: Watched | null; readonly states: readonly DependencyState[] }> {
  const { isolate, config } = deps;
  const answers: Watched[] = [];
  const ask = async () => answers.push(await askHub(deps, deps.storesFor(2 * PROBE_MS), false));
  const hub = isolate.metricsHub === null ? [] : [await probe("metrics-hub", ask)];
  const [known] = answers;
  const hasFailed = known?.failing.some((one) => isSuspect("postgres", one)) ?? false;
  const [watched, asked] = await Promise.all([
    known === undefined ? null : withMarker(deps, known),
    probeStores(deps, (name) => hasFailed && name === "postgres"),
  ]);
  const hasPostgres = config.databaseUrl !== null && config.faults.instance === null;
  return { watched, states: [...(hasPostgres && !hasFailed ? [NOT_ASKED] : asked), ...hub] };
}

const NOT_ASKED: DependencyState = { name: "postgres", state: "up", latencyMs: null };

function notPromisedBy(config: Config): string[] {
  const locksUseRedis = resolveLockStore(config).kind !== "objects";
  const reason = config.isWithoutRedis ? "no Redis is configured" : "LOCK_STORE is durable-objects";
  const ofLocks = locksUseRedis
    ? []
    : [
        `distributed-lock stores its locks only in Durable Objects, because ${reason}. It does not exclude other Redlock clients.`,
      ];
  if (config.isWithoutRedis) return ofLocks;
  const replicating = locksUseRedis
    ? "coordinator-ring, quorum-consistency and distributed-lock"
    : "coordinator-ring and quorum-consistency";
  const { redisNodes, redisShards, faults } = config;
  // A malformed list does not fall back to the main database. `configuration` reports it.
  const ofMainDatabase = [
    redisNodes === null && faults.redisNodes === null
      ? `${replicating} have all their nodes in one Redis database. They are consistent, but they do not survive the loss of that database. To change that, set REDIS_NODES: see docs/deploying.md.`
      : null,
    redisShards === null && faults.redisShards === null
      ? "sharding-replica has all its shards in one Redis database. It does not spread the load, and it has no replicas. To change that, set REDIS_SHARDS: see docs/deploying.md."
      : null,
  ];
  return [
    ...ofMainDatabase.filter((sentence) => sentence !== null),
    ...duplicateDatabaseWarnings(config),
    ...ofLocks,
  ];
}
