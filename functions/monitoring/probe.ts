import type { SettingError } from "../../shared/config/read-binding.ts";
import { deadlineAfter } from "../../shared/kernel/deadline.ts";
import { UpstreamError } from "../../shared/kernel/errors.ts";
import { after } from "../../shared/kernel/time.ts";
import { STORE_LIMITS } from "../http/problems/store-limits.ts";
import type { Deps } from "../runtime/deps.ts";
import {
  callObject,
  notBound,
  type ObjectBinding,
  type ObjectCallScope,
  objectBinding,
} from "../runtime/durable-object-call.ts";
import { HUB_NOT_BOUND_MESSAGE } from "../runtime/metrics/hub-binding.ts";
import { getPostgres } from "../runtime/postgres.ts";

export interface DependencyState {
  /** `redis`, `node/…`, `shard/…/primary`, `shard/…/replica/…`, `postgres`, `metrics-hub`, `ring-coordinator`, `quorum-keeper`. */
  readonly name: string;
  readonly state: "up" | "down" | "not_configured";
  /** Null if the dependency was not probed. */
  readonly latencyMs: number | null;
  /** A readable explanation of why the dependency is not up. */
  readonly detail?: string;
  /** With `not_configured`: the setting that is not set. */
  readonly missingSetting?: string;
}

export const PROBE_TIMEOUT_MS = 1_000;

/** Timeout of the Postgres probe, which allows a suspended database to wake. */
export const POSTGRES_TIMEOUT_MS = 3_000;

/** Deadline of all probes. The caller's deadline is ignored, because the result is shared with other callers. */
const PROBES_DEADLINE_MS = POSTGRES_TIMEOUT_MS + PROBE_TIMEOUT_MS;

/** Probes the Redis and Postgres databases whose names pass `shouldProbe`. */
export function probeStores(
  { isolate, traffic, clock }: Deps,
  shouldProbe: (name: string) => boolean,
): Promise<DependencyState[]> {
  const scope = { traffic, deadline: deadlineAfter(clock, PROBES_DEADLINE_MS) };
  const redis = [...isolate.redisByName]
    .filter(([name]) => shouldProbe(name))
    .map(([name, database]) =>
      probe(name, () => database.port(scope).command(["PING"], { timeoutMs: PROBE_TIMEOUT_MS })),
    );
  const postgres = shouldProbe("postgres") ? getPostgres(isolate) : null;
  if (postgres === null) return Promise.all(redis);
  const select = () =>
    postgres.port(scope).query("SELECT 1", [], { timeoutMs: POSTGRES_TIMEOUT_MS });
  return Promise.all([...redis, probe("postgres", select)]);
}

export function probeCoordinators({ isolate, traffic, clock }: Deps): Promise<DependencyState[]> {
  const scope = { traffic, deadline: deadlineAfter(clock, PROBES_DEADLINE_MS) };
  return Promise.all(
    COORDINATORS.flatMap((coordinator) => {
      const stubs = isolate.objects(coordinator.of);
      return stubs === null
        ? []
        : [probeCoordinator(coordinator, stubs(isolate.config.instance), scope)];
    }),
  );
}

/** Lists the dependencies that this deployment has not configured. */
export function listUnconfigured({ isolate }: Deps): DependencyState[] {
  const { faults } = isolate.config;
  return [
    isolate.redis === null ? misconfigured("redis", faults.redis) : null,
    faults.redisNodes === null ? null : misconfigured("node/*", faults.redisNodes),
    faults.redisShards === null ? null : misconfigured("shard/*", faults.redisShards),
    getPostgres(isolate) === null ? misconfigured("postgres", faults.postgres) : null,
    isolate.metricsHub === null ? notConfigured("metrics-hub", HUB_NOT_BOUND_MESSAGE) : null,
    ...COORDINATORS.map(({ name, of }) =>
      isolate.objects(of) === null ? notConfigured(name, notBound(of).message) : null,
    ),
  ].filter((state) => state !== null);
}

type Scope = Omit<ObjectCallScope, "after">;

/** A Durable Object that manages Redis nodes. */
interface CoordinatorStub {
  /** Returns the number of partitions or nodes that have lost their data and need an operator. */
  lost(): Promise<number>;
}

interface Coordinator {
  readonly name: string;
  readonly of: ObjectBinding<CoordinatorStub>;
  readonly describeLoss: (lost: number) => string;
}

/** The service is ready only if each of these objects responds and reports no data loss. */
const COORDINATORS: readonly Coordinator[] = [
  {
    name: "ring-coordinator",
    of: objectBinding("RING_COORDINATOR"),
    describeLoss: (lost) =>
      `${lost} coordinator-ring partitions find no data on two of their three nodes`,
  },
  {
    name: "quorum-keeper",
    of: objectBinding("QUORUM_KEEPER"),
    describeLoss: (lost) => `${lost} of the 3 quorum-consistency nodes are empty`,
  },
];

async function probeCoordinator(
  { name, describeLoss }: Coordinator,
  stub: CoordinatorStub,
  scope: Scope,
): Promise<DependencyState> {
  let lostCount = 0;
  const options = { timeoutMs: PROBE_TIMEOUT_MS, outcome: "not_applied" } as const;
  const state = await probe(name, async () => {
    lostCount = await callObject({ ...scope, after }, options, () => stub.lost());
  });
  if (lostCount === 0) return state;
  const detail = `${describeLoss(lostCount)}. If a deploy has changed their IDs or addresses in REDIS_NODES, undo that. Otherwise they have lost their data: follow "Lost nodes" in docs/databases.md`;
  return { ...state, state: "down", detail };
}

export async function probe(name: string, call: () => Promise<unknown>): Promise<DependencyState> {
  const startedAtMs = performance.now();
  try {
    await call();
    return { name, state: "up", latencyMs: elapsedMs(startedAtMs) };
  } catch (error) {
    const detail = error instanceof UpstreamError ? describeError(error) : "internal";
    return { name, state: "down", latencyMs: elapsedMs(startedAtMs), detail };
  }
}

function describeError({ fault, storeCode }: UpstreamError): string {
  const limit = STORE_LIMITS.get(storeCode);
  if (limit !== undefined) return limit.detail;
  return storeCode === null ? fault : `${fault} ${storeCode}`;
}

function elapsedMs(startedAtMs: number): number {
  return Math.round((performance.now() - startedAtMs) * 10) / 10;
}

function notConfigured(name: string, detail: string | undefined): DependencyState {
  const details = detail === undefined ? {} : { detail };
  return { name, state: "not_configured", latencyMs: null, ...details };
}

function misconfigured(name: string, fault: SettingError | null): DependencyState {
  const state = notConfigured(name, fault?.sentence);
  return fault?.kind === "unset" ? { ...state, missingSetting: fault.name } : state;
}
