/**
 * @module
 * Runs and times the probes against a service, and always cleans up afterwards.
 */
import { randomUUID } from "node:crypto";
import { type ClientOptions, createClient, KvError } from "../../../shared/client/index.ts";
import type { Database, Names } from "./checks/check.ts";
import type { Probe } from "./probes.ts";

/** The first round creates Durable Objects and wakes databases, so its times are not representative. */
export const ROUNDS = 3;

export interface SmokeOptions {
  readonly service: ClientOptions;
  readonly probes: readonly Probe[];
  readonly name: string;
  /** Probes and checks that need one of these databases are skipped, because their calls would raise the alert. */
  readonly missing: readonly Database[];
  /** Makes a probe that is skipped count as failed. */
  readonly requiresAll?: boolean;
  /** When aborted, the run cleans up and ends. */
  readonly signal: AbortSignal;
}

export interface Failure {
  readonly step: string;
  readonly code: string;
  readonly detail: string;
}

export interface Outcome {
  readonly probe: Probe;
  /** The shortest times of all rounds. */
  readonly times: { write: number; read: number };
  /** The first write includes creating objects and waking databases. */
  firstWriteMs: number | null;
  /** The shortest measured round trip from the Worker to the store that `probe.distance` names. */
  distanceMs: number | null;
  /** The missing database that caused the rounds to be skipped, if any. */
  readonly lacks: Database | null;
  checksPassed: number;
  /** Checks that the deployment or the API key does not allow. */
  checksSkipped: number;
  readonly notes: string[];
  /** A failed round ends the pattern's run. A failed check does not. */
  readonly failures: Failure[];
  /** The failure that prevented test data from being deleted, if any. */
  leftover: Failure | null;
  /** The highest number of store requests in any one call. */
  requestsMax: number;
}

type CleanUp = () => Promise<unknown> | undefined;

const STOPPED_FAILURE: Failure = {
  step: "run",
  code: "stopped",
  detail: "The command was stopped.",
};

function noDatabaseFailure(database: Database): Failure {
  const setting = database === "Redis" ? "UPSTASH_REDIS_REST_URL" : "DATABASE_URL";
  return { step: "write", code: "not_configured", detail: `${setting} is not set.` };
}

/** @throws Error if the URL or the API key is malformed */
export async function runProbes(options: SmokeOptions): Promise<Outcome[]> {
  const { probes, name } = options;
  const names = { name, key: `${name}-${randomUUID().slice(0, 8)}` };
  const runs = probes.map((probe) => createRun(probe, names, options));
  // Run the first round in parallel, so that a store that is down costs only one deadline. Later rounds run one at a
  // time, for accurate timings.
  await Promise.all(runs.map((run) => run.round(1)));
  for (let round = 2; round <= ROUNDS; round += 1) for (const run of runs) await run.round(round);
  await Promise.all(runs.map((run) => run.check()));
  await Promise.all(runs.map((run) => run.cleanUp()));
  return runs.map(({ outcome }) => outcome);
}

function createRun(probe: Probe, names: Names, options: SmokeOptions) {
  const { service: target, missing, requiresAll, signal } = options;
  const findMissing = (needs: readonly Database[]) =>
    needs.find((one) => missing.includes(one)) ?? null;
  const times = { write: Infinity, read: Infinity };
  const failures: Failure[] = [];
  const outcome: Outcome = {
    probe,
    times,
    firstWriteMs: null,
    distanceMs: null,
    lacks: findMissing(probe.needs),
    checksPassed: 0,
    checksSkipped: 0,
    notes: [],
    failures,
    leftover: null,
    requestsMax: 0,
  };
  if (requiresAll && outcome.lacks !== null) failures.push(noDatabaseFailure(outcome.lacks));
  let serverTiming = "";
  const service = withHeaderObserver(target, (headers) => {
    serverTiming = headers.get("Server-Timing") ?? "";
    const [, requests = 0] = /requests=(\d+)/.exec(headers.get("Kv-Cost") ?? "") ?? [];
    outcome.requestsMax = Math.max(outcome.requestsMax, Number(requests));
  });
  const kv = createClient(service);
  const steps = probe.steps(kv, names);
  const cleanUps: CleanUp[] = [];

  async function timed(step: keyof typeof times, work: () => Promise<unknown>): Promise<unknown> {
    const startedAtMs = performance.now();
    const result = await work();
    times[step] = Math.min(times[step], performance.now() - startedAtMs);
    if (probe.distance?.step !== step) return result;
    const [, ms] = new RegExp(`\\b${probe.distance.timing};dur=([\\d.]+)`).exec(serverTiming) ?? [];
    if (ms !== undefined) outcome.distanceMs = Math.min(outcome.distanceMs ?? Infinity, Number(ms));
    return result;
  }

  return {
    outcome,
    async round(round: number): Promise<void> {
      if (outcome.lacks !== null || failures.length > 0) return;
      if (signal.aborted) return void failures.push(STOPPED_FAILURE);
      if (round === 1) cleanUps.push(() => steps.cleanUp?.());
      let step = "write";
      try {
        await timed("write", () => steps.write(round));
        outcome.firstWriteMs ??= times.write;
        step = "read";
        const observedRound = await timed("read", () => steps.read());
        if (observedRound !== round)
          throw new Error("The read did not return what was just written.");
        await steps.settle?.();
      } catch (error) {
        failures.push(toFailure(step, error));
      }
    },
    async check(): Promise<void> {
      if (failures.length > 0) return;
      for (const { name, needs = probe.needs, run } of probe.checks) {
        if (findMissing(needs) !== null) continue;
        if (signal.aborted) return void failures.push(STOPPED_FAILURE);
        try {
          const result = await run({
            ...names,
            kv,
            service,
            defer: (cleanUp) => cleanUps.push(cleanUp),
            note: (line) => outcome.notes.push(line),
          });
          outcome[result === "skipped" ? "checksSkipped" : "checksPassed"] += 1;
        } catch (error) {
          failures.push(toFailure(name, error));
        }
      }
    },
    async cleanUp(): Promise<void> {
      const leftover = await runCleanUps(cleanUps);
      // If no write succeeded, a cleanup error would only repeat the same failure.
      if (times.write < Infinity || outcome.checksPassed > 0) outcome.leftover = leftover;
    },
  };
}

/** Wraps the client options so that `onHeaders` receives the headers of each response. */
function withHeaderObserver(
  service: ClientOptions,
  onHeaders: (headers: Headers) => void,
): ClientOptions {
  return {
    ...service,
    async fetch(url, init) {
      const response = await (service.fetch ?? fetch)(url, init);
      onHeaders(response.headers);
      return response;
    },
  };
}

/** Runs all cleanups in reverse order, and returns the most serious failure. */
async function runCleanUps(cleanUps: readonly CleanUp[]): Promise<Failure | null> {
  const failures: Failure[] = [];
  for (const cleanUp of cleanUps.toReversed()) {
    try {
      await cleanUp();
    } catch (error) {
      const isGone = error instanceof KvError && error.status === 404;
      if (!isGone) failures.push(toFailure("cleanup", error));
    }
  }
  return failures.find(({ code }) => code !== "missing_scope") ?? failures[0] ?? null;
}

function toFailure(step: string, error: unknown): Failure {
  if (error instanceof KvError) return { step, code: error.code, detail: error.detail };
  const detail = error instanceof Error ? error.message : String(error);
  return { step, code: "wrong_answer", detail };
}
