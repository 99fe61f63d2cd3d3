/**
 * @module
 * Synthetic runs with random numbers, for tests of everything that is computed from a run. They are not measurements.
 */
import { PATTERNS, type PatternId } from "../../shared/patterns.ts";
import { validateRun } from "../checks/check-session.ts";
import { hash32, randomStream } from "../protocol/random.ts";
import { TIERS, type TierId } from "../protocol/tiers.ts";
import { type Load, RUN_FORMAT, RUN_VERSION, type Run, type Session } from "../run-file/schema.ts";
import { REDIS_COMMANDS, syntheticPattern } from "./synthetic-pattern.ts";
import { isServiceRole, syntheticResources } from "./synthetic-resources.ts";

export interface SyntheticPlan {
  /** All ten if omitted. */
  readonly patterns?: readonly PatternId[];
  readonly repeats?: number;
  readonly tiers?: readonly TierId[];
  /** Mean response time of the first pattern with one caller. Each further pattern takes 15% longer. */
  readonly meanMs?: number;
  /** Relative standard deviation between the repeats of a load. */
  readonly deviation?: number;
  /** Multiplier for the response times of specific patterns. */
  readonly slower?: Readonly<Partial<Record<PatternId, number>>>;
  /** This pattern fails 99% of its requests. */
  readonly failing?: PatternId;
  /** Other programs used 30% of the CPU during this pattern's first session, including its retries. */
  readonly disturbed?: PatternId;
  readonly isRemote?: boolean;
  readonly seed?: number;
  /** Length of the `capacity` and `steady` loads. */
  readonly plannedMs?: number;
}

const CALLERS = [2, 4, 8, 16, 32, 64];
const PARTS = [0.5, 0.7, 0.9];
/**
 * Fraction of the response time for which a request keeps the Worker busy. The capacity is the reciprocal of that busy
 * time.
 */
const BUSY_PART = 0.4;
const WARMUP_REQUESTS = 200;
const PAUSE_MS = 50;
const DISTURBANCE = "other programs used 30% of the CPU";

export function syntheticRun(plan: SyntheticPlan = {}): Run {
  const { patterns = PATTERNS.map(({ id }) => id), repeats = 3, seed = 1 } = plan;
  const sessions = Array.from({ length: repeats }, (_, repeat) =>
    patterns.map((pattern, place) => {
      const slowness = 1.15 ** place * (plan.slower?.[pattern] ?? 1);
      const meanMs = (plan.meanMs ?? 3) * slowness;
      const random = randomStream(hash32(seed, place, repeat));
      return syntheticSession({ ...plan, pattern, repeat, meanMs, random });
    }),
  ).flat();
  return {
    format: RUN_FORMAT,
    version: RUN_VERSION,
    id: "20260101-000000-test",
    startedAt: "2026-01-01T00:00:00.000Z",
    seed: 1,
    target: plan.isRemote
      ? { kind: "remote", name: "kv.example.com" }
      : { kind: "local", name: "local stack" },
    generator: "k6",
    fingerprint: {
      commit: "0123456789abcdef0123456789abcdef01234567",
      dirty: false,
      lockfileSha256: "ab".repeat(32),
      versions: { node: "24.0.0", k6: "1.8.1" },
      os: "Linux",
      kernel: "6.0",
      cpuModel: "Test CPU",
      cpus: 2,
      memoryMib: 8_192,
      calibrationMs: 20,
      busyBefore: 0.01,
    },
    limit: { quantile: 0.99, ms: 50 },
    patterns: patterns.map(syntheticPattern),
    sessions,
    outages: [],
    verdict: validateRun(sessions),
  };
}

interface SessionPlan extends SyntheticPlan {
  readonly pattern: PatternId;
  readonly repeat: number;
  readonly meanMs: number;
  readonly random: () => number;
}

function syntheticSession(plan: SessionPlan): Session {
  const { pattern, repeat, isRemote = false } = plan;
  const loads = syntheticLoads(plan);
  const sent = loads.reduce((sum, load) => sum + load.requests.endStepMs.length, WARMUP_REQUESTS);
  const isFailing = plan.failing === pattern;
  const isDisturbed = plan.disturbed === pattern && repeat === 0;
  const resources = syntheticResources(loads, {
    workerMs: plan.meanMs * BUSY_PART,
    otherProgramsShare: isDisturbed ? 0.3 : 0.02,
    repeat,
  });
  return {
    pattern,
    repeat,
    isFreshProcess: !isRemote,
    warmupRequests: WARMUP_REQUESTS,
    loads,
    cost: syntheticPattern(pattern).operations.map(({ share, kind }, operation) => {
      const replies = Math.round(sent * share);
      return { operation, replies, trips: replies, requests: replies * (kind === "read" ? 1 : 2) };
    }),
    stores: isRemote
      ? null
      : [
          { id: "main", requests: sent, commands: Math.round(sent * REDIS_COMMANDS[pattern]) },
          { id: "postgres", requests: 10, commands: 12 },
        ],
    findings: [{ name: "everything is as it must be", checked: 1_000, violations: [] }],
    resources: isRemote
      ? {
          ...resources,
          processes: resources.processes.filter(({ role }) => !isServiceRole(role)),
        }
      : resources,
    failures: isFailing ? ["99% of the requests failed (status_503)"] : [],
    doubts: isDisturbed ? [DISTURBANCE] : [],
    disturbances: isDisturbed ? [DISTURBANCE] : [],
  };
}

/** Builds the loads in the lab's order: response loads, increasing numbers of callers, then constant rates. */
function syntheticLoads(plan: SessionPlan): Load[] {
  const { random, repeat, tiers = ["light"], plannedMs = 1_000 } = plan;
  const deviation = (plan.deviation ?? 0.03) / Math.SQRT2;
  const sessionMs = plan.meanMs * Math.exp(deviation * normal(random));
  const loads: Load[] = [];
  const send = (load: Omit<Load, "startMs" | "requests">, requests: number | null) => {
    const oneCallerMs = sessionMs * Math.exp(deviation * normal(random));
    const before = loads.at(-1);
    const startMs = before === undefined ? 0 : endOf(before) + PAUSE_MS;
    loads.push({
      ...load,
      startMs,
      requests: columns(plan, load, { oneCallerMs, requests }),
    });
  };
  const none = { tier: null, perSecond: null, part: null, plannedMs: null };
  for (const { id: tier, requests } of TIERS) {
    if (!tiers.includes(tier) || (tier === "heavy" && repeat > 0)) continue;
    send({ ...none, kind: "response", tier, callers: 1 }, requests);
  }
  for (const callers of CALLERS) send({ ...none, kind: "capacity", callers, plannedMs }, null);
  for (const part of PARTS) {
    const perSecond = (part * 1_000) / (sessionMs * BUSY_PART);
    send({ ...none, kind: "steady", callers: 64, part, perSecond, plannedMs }, null);
  }
  return loads;
}

/** Evenly spaced responses, whose durations are a fixed part plus an exponentially distributed part. */
function columns(
  { random, pattern, failing }: SessionPlan,
  load: Omit<Load, "startMs" | "requests">,
  { oneCallerMs, requests }: { readonly oneCallerMs: number; readonly requests: number | null },
): Load["requests"] {
  const meanMs =
    load.part === null ? meanWith(load.callers, oneCallerMs) : meanAt(load.part, oneCallerMs);
  const perMs = load.perSecond === null ? load.callers / meanMs : load.perSecond / 1_000;
  const inFlight = load.kind === "capacity" ? load.callers : 0;
  const count = requests ?? Math.round((load.plannedMs ?? 0) * perMs) + inFlight;
  const { operations } = syntheticPattern(pattern);
  const result: Load["requests"] = {
    endStepMs: [],
    durationUs: [],
    outcome: [],
    outcomes: operations.flatMap((_, operation) => [
      { operation, status: 200, error: null },
      { operation, status: 503, error: "status_503" },
    ]),
  };
  for (let index = 0; index < count; index += 1) {
    result.endStepMs.push(Math.round((index + 1) / perMs) - Math.round(index / perMs));
    result.durationUs.push(Math.round(meanMs * 1_000 * (0.6 - 0.4 * Math.log(1 - random()))));
    const isWrong = pattern === failing && random() < 0.99;
    result.outcome.push((index % operations.length) * 2 + Number(isWrong));
  }
  return result;
}

/** Mean response time when callers queue for the Worker's single thread (mean value analysis of a closed system). */
function meanWith(callers: number, oneCallerMs: number): number {
  const busyMs = oneCallerMs * BUSY_PART;
  let queued = 0;
  let meanMs = oneCallerMs;
  for (let count = 1; count <= callers; count += 1) {
    const thereMs = busyMs * (1 + queued);
    meanMs = thereMs + oneCallerMs - busyMs;
    queued = (count * thereMs) / meanMs;
  }
  return meanMs;
}

/** Mean response time when requests arrive at random, at this fraction of the capacity. */
const meanAt = (part: number, oneCallerMs: number): number =>
  oneCallerMs * (1 - BUSY_PART + BUSY_PART / (1 - part));

const endOf = ({ startMs, requests }: Load): number =>
  requests.endStepMs.reduce((sum, step) => sum + step, startMs);

/** A normally distributed number (Box-Muller transform). */
export const normal = (random: () => number): number =>
  Math.sqrt(-2 * Math.log(1 - random())) * Math.cos(2 * Math.PI * random());
