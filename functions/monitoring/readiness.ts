/**
 * @module
 * The readiness report: active alerts, the state of each dependency, and the guarantees that this deployment does not
 * provide.
 */
import { type Config, listSettingErrors } from "../../shared/config/config.ts";
import { duplicateDatabaseWarnings } from "../../shared/config/databases.ts";
import type { SettingError } from "../../shared/config/read-binding.ts";
import { resolveLockStore } from "../../shared/config/store-choice.ts";
import { sleep } from "../../shared/kernel/time.ts";
import type { PatternId } from "../../shared/patterns.ts";
import type { HealthSnapshot } from "../../shared/protocols/metrics/health-signals.ts";
import { evictionWarning } from "../../shared/redis/eviction.ts";
import { VERSION } from "../../shared/version.ts";
import type { Deps } from "../runtime/deps.ts";
import { objectBinding } from "../runtime/durable-object-call.ts";
import { type Alert, evaluateAlerts, type Findings, isSuspect, listAlertLimits } from "./alerts.ts";
import { queryHub, runDueProbes } from "./health-check.ts";
import { inspectRedis } from "./inspect-redis.ts";
import {
  type DependencyState,
  listUnconfigured,
  POSTGRES_TIMEOUT_MS,
  PROBE_TIMEOUT_MS,
  probe,
  probeCoordinators,
  probeStores,
} from "./probe.ts";

export interface Readiness {
  readonly status: "ready" | "not_ready";
  readonly checkedAt: number;
  readonly alarms: readonly Omit<Alert, "labels">[];
  readonly durability: Config["durability"];
  /** Readable descriptions of the pattern guarantees that this deployment does not provide. */
  readonly notPromised: readonly string[];
  /** Readable descriptions of the bindings that cannot be used. */
  readonly configuration: readonly string[];
  readonly dependencies: readonly DependencyState[];
  readonly version: string;
}

export interface ReadinessOptions {
  /**
   * The standalone service needs API keys and offers every pattern. An app's report leaves out what the app does not
   * use.
   */
  readonly isService: boolean;
}

const READINESS_TTL_MS = 1_000;
/** Time for a full check: two calls to the hub, then the Postgres probe. */
const CHECK_MS_MAX = 2 * PROBE_TIMEOUT_MS + POSTGRES_TIMEOUT_MS;
const POLL_INTERVAL_MS = 20;
const POLLS_MAX = (CHECK_MS_MAX + 200) / POLL_INTERVAL_MS;

/**
 * Returns the cached readiness report. The endpoint is public, so an isolate probes its dependencies at most once per
 * `READINESS_TTL_MS`.
 *
 * While one request runs the probes, the others poll for its result every `POLL_INTERVAL_MS`. They cannot await its
 * promise, because the platform cancels that promise together with its request.
 */
export async function recentReadiness(deps: Deps, options: ReadinessOptions): Promise<Readiness> {
  const { caches, clock } = deps;
  const reports = caches.named<Readiness>("readiness", { entriesMax: 1, ttlMs: READINESS_TTL_MS });
  const running = caches.named<true>("readiness-asking", { entriesMax: 1, ttlMs: CHECK_MS_MAX });
  for (let poll = 0; poll < POLLS_MAX; poll += 1) {
    const cached = reports.get("", clock());
    if (cached !== undefined) return cached;
    if (running.get("", clock()) === undefined) break;
    await sleep(POLL_INTERVAL_MS);
  }
  running.set("", true, clock());
  const readiness = await checkReadiness(deps, options);
  reports.set("", readiness, clock());
  running.delete("");
  return readiness;
}

async function checkReadiness(deps: Deps, { isService }: ReadinessOptions): Promise<Readiness> {
  const { config, isolate } = deps;
  const [redis, { watched, states }, coordinators] = await Promise.all([
    probeRedis(deps),
    probeHubAndPostgres(deps),
    probeCoordinators(deps),
  ]);
  const unused = isService ? [] : listUnused(config, watched);
  const isUsed = ({ name }: { readonly name: string }) => !unused.includes(name);
  const unconfigured = listUnconfigured(deps).filter(isUsed);
  const dependencies = [...redis.states, ...states, ...coordinators, ...unconfigured];
  const alerts = evaluateAlerts(config, watched, dependencies);
  // An omitted setting does not affect readiness until a request needs it. The hub is required, because without it that
  // request's failure would go unreported.
  const isReady =
    alerts.length === 0 &&
    isolate.metricsHub !== null &&
    !(isService && config.apiKeys === null) &&
    dependencies.every(({ state }) => state !== "down");
  const distinctAlerts = new Map(
    alerts.map(({ labels, ...alert }) => [alert.cause + alert.detail, alert]),
  );
  return {
    status: isReady ? "ready" : "not_ready",
    checkedAt: deps.clock(),
    alarms: [...distinctAlerts.values()],
    durability: config.durability,
    notPromised: [
      ...redis.warnings,
      ...listAlertLimits(watched ?? {}),
      ...listMissingGuarantees(deps),
    ],
    configuration: listSettingErrors(config)
      .filter(isUsed)
      .map(({ sentence }) => sentence),
    dependencies,
    version: VERSION,
  };
}

/**
 * Names the settings and dependencies that an app has omitted and does not miss: no request to a pattern that needs them
 * is failing with `not_configured`.
 */
function listUnused({ faults, isWithoutRedis }: Config, findings: Findings | null): string[] {
  const failures = findings?.failing.filter(({ cause }) => cause === "not_configured") ?? [];
  const fails = (id: PatternId) => failures.some(({ pattern }) => pattern === id);
  const isUnset = (fault: SettingError | null) => fault?.kind === "unset";
  return [
    isWithoutRedis && failures.length === 0 && ["redis", "UPSTASH_REDIS_REST_URL"],
    isUnset(faults.apiKeys) && failures.length === 0 && "API_KEYS",
    isUnset(faults.postgres) && !fails("cache-aside") && ["postgres", "DATABASE_URL"],
    isUnset(faults.sessionSecrets) &&
      !fails("session-store") &&
      !fails("line-streams") &&
      "SESSION_SECRETS",
    !fails("coordinator-ring") && "ring-coordinator",
    !fails("quorum-consistency") && "quorum-keeper",
  ].flatMap((names) => names || []);
}

async function probeRedis(deps: Deps): Promise<{
  readonly states: readonly DependencyState[];
  readonly warnings: readonly string[];
}> {
  const probed = await probeStores(deps, (name) => name !== "postgres");
  const { states, evicting } = await inspectRedis(deps, probed);
  return { states, warnings: evicting.length === 0 ? [] : [evictionWarning(evicting)] };
}

/** Postgres is probed only after it has failed a request, because regular probes would keep it awake. */
async function probeHubAndPostgres(deps: Deps): Promise<{
  readonly watched: Findings | null;
  readonly states: readonly DependencyState[];
}> {
  const { isolate, config } = deps;
  const results: HealthSnapshot[] = [];
  const query = async () =>
    results.push(await queryHub(deps, deps.storesFor(2 * PROBE_TIMEOUT_MS), false));
  const hub = isolate.metricsHub === null ? [] : [await probe("metrics-hub", query)];
  const [hubState] = results;
  const hasFailed =
    hubState?.failing.some((failure) => isSuspect("postgres", failure, deps.config)) ?? false;
  const [watched, probed] = await Promise.all([
    hubState === undefined ? null : runDueProbes(deps, hubState),
    probeStores(deps, (name) => hasFailed && name === "postgres"),
  ]);
  const hasPostgres = config.databaseUrl !== null && config.faults.instance === null;
  return { watched, states: [...(hasPostgres && !hasFailed ? [NOT_PROBED] : probed), ...hub] };
}

const NOT_PROBED: DependencyState = { name: "postgres", state: "up", latencyMs: null };

/** Covers only the patterns whose Durable Objects the Worker has. */
function listMissingGuarantees({ config, isolate }: Deps): string[] {
  const has = (binding: string) => isolate.objects(objectBinding(binding)) !== null;
  const locksUseRedis = resolveLockStore(config).kind !== "objects";
  const reason = config.isWithoutRedis ? "no Redis is configured" : "LOCK_STORE is durable-objects";
  const lockWarnings =
    locksUseRedis || !has("LOCK_SERVER")
      ? []
      : [
          `distributed-lock stores its locks only in Durable Objects, because ${reason}. It does not exclude other Redlock clients.`,
        ];
  if (config.isWithoutRedis) return lockWarnings;
  const replicated = [
    has("RING_COORDINATOR") && "coordinator-ring",
    has("QUORUM_KEEPER") && "quorum-consistency",
    has("LOCK_SERVER") && locksUseRedis && "distributed-lock",
  ].filter((pattern) => pattern !== false);
  const { redisNodes, redisShards, faults } = config;
  // A malformed list does not fall back to the main database. `configuration` reports it.
  const singleDatabaseWarnings = [
    replicated.length > 0 && redisNodes === null && faults.redisNodes === null
      ? `${replicated.join(", ")}: all nodes are in one Redis database. They are consistent, but they do not survive the loss of that database. To change that, set REDIS_NODES: see docs/databases.md.`
      : null,
    has("SHARD_DIRECTORY") && redisShards === null && faults.redisShards === null
      ? "sharding-replica has all its shards in one Redis database. It does not spread the load, and it has no replicas. To change that, set REDIS_SHARDS: see docs/databases.md."
      : null,
  ];
  return [
    ...singleDatabaseWarnings.filter((sentence) => sentence !== null),
    ...duplicateDatabaseWarnings(config),
    ...lockWarnings,
  ];
}
