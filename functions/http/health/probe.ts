/**
 * @module
 * Asks every dependency whether it answers: all at the same time, each for at most `PROBE_MS`.
 */
import { deadlineAfter } from "../../../shared/kernel/deadline.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import { after } from "../../../shared/kernel/time.ts";
import type { Deps } from "../../runtime/deps.ts";
import {
  callObject,
  notBound,
  type ObjectBinding,
  type ObjectCallScope,
  objectBinding,
} from "../../runtime/object-call.ts";
import { postgresOf } from "../../runtime/postgres.ts";
import { NO_HUB } from "../metrics/hub.ts";
import { STORE_LIMITS } from "../problems/store-limits.ts";
import type { DependencyState } from "./readiness.ts";

/** Timeout of one question. */
export const PROBE_MS = 1_000;

/** Timeout of all together. The caller's deadline does not count, because other callers read the result too. */
export const PROBE_ALL_MS = 3_000;

export async function probeAll({ isolate, traffic, clock }: Deps): Promise<DependencyState[]> {
  const { faults } = isolate.config;
  const scope = { traffic, deadline: deadlineAfter(clock, PROBE_ALL_MS) };
  const timeout = { timeoutMs: PROBE_MS };
  const redis = [...isolate.redisByName].map(([name, database]) =>
    probe(name, () => database.port(scope).command(["PING"], timeout)),
  );
  const postgres = postgresOf(isolate);
  const missing = [
    isolate.redis === null ? unusable("redis", faults.redis) : null,
    faults.redisNodes === null ? null : unusable("node/*", faults.redisNodes),
    faults.redisShards === null ? null : unusable("shard/*", faults.redisShards),
    postgres === null ? unusable("postgres", faults.postgres) : null,
    isolate.metricsHub === null ? unusable("metrics-hub", NO_HUB) : null,
    ...GUARDS.map(({ name, of }) =>
      isolate.objects(of) === null ? unusable(name, notBound(of).message) : null,
    ),
  ].filter((state) => state !== null);
  const { metricsHub } = isolate;
  const others = [
    ...(postgres === null
      ? []
      : [probe("postgres", () => postgres.port(scope).query("SELECT 1", [], timeout))]),
    ...(metricsHub === null
      ? []
      : [
          probe("metrics-hub", () =>
            callObject({ ...scope, after }, { ...timeout, outcome: "not_applied" }, () =>
              metricsHub().ping(),
            ),
          ),
        ]),
  ];
  const guarded = GUARDS.flatMap((guard) => {
    const stubs = isolate.objects(guard.of);
    return stubs === null ? [] : [probeGuard(guard, stubs(isolate.config.instance), scope)];
  });
  return [...(await Promise.all([...redis, ...others, ...guarded])), ...missing];
}

type Scope = Omit<ObjectCallScope, "after">;

/** An object that looks after nodes. */
interface GuardStub {
  /** How much has lost its data and waits for an operator. */
  lost(): Promise<number>;
}

interface Guard {
  readonly name: string;
  readonly of: ObjectBinding<GuardStub>;
  readonly said: (lost: number) => string;
}

/** Each must answer, and none may wait for an operator. */
const GUARDS: readonly Guard[] = [
  {
    name: "ring-coordinator",
    of: objectBinding("RING_COORDINATOR"),
    said: (lost) =>
      `${lost} partitions of coordinator-ring have lost their data on two of their three nodes`,
  },
  {
    name: "quorum-keeper",
    of: objectBinding("QUORUM_KEEPER"),
    said: (lost) => `${lost} of the 3 nodes of quorum-consistency have lost their data`,
  },
];

async function probeGuard(
  { name, said }: Guard,
  stub: GuardStub,
  scope: Scope,
): Promise<DependencyState> {
  let lostNow = 0;
  const options = { timeoutMs: PROBE_MS, outcome: "not_applied" } as const;
  const state = await probe(name, async () => {
    lostNow = await callObject({ ...scope, after }, options, () => stub.lost());
  });
  if (lostNow === 0) return state;
  const detail = `${said(lostNow)}. docs/operations.md, "Lost nodes", says what to do`;
  return { ...state, state: "down", detail };
}

async function probe(name: string, ask: () => Promise<unknown>): Promise<DependencyState> {
  const startedAtMs = performance.now();
  try {
    await ask();
    return { name, state: "up", latencyMs: sinceMs(startedAtMs) };
  } catch (error) {
    const detail = error instanceof UpstreamError ? saidOf(error) : "internal";
    return { name, state: "down", latencyMs: sinceMs(startedAtMs), detail };
  }
}

function saidOf({ fault, storeCode }: UpstreamError): string {
  const limit = STORE_LIMITS.get(storeCode);
  if (limit !== undefined) return limit.detail;
  return storeCode === null ? fault : `${fault} ${storeCode}`;
}

function sinceMs(startedAtMs: number): number {
  return Math.round((performance.now() - startedAtMs) * 10) / 10;
}

function unusable(name: string, detail: string | null): DependencyState {
  const said = detail === null ? {} : { detail };
  return { name, state: "not_configured", latencyMs: null, ...said };
}
