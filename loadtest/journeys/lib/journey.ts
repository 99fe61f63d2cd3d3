/**
 * @module
 * Turns a pattern's journey into the functions that k6 calls. The lab runs the script once for each task
 * (`../../protocol/tasks.ts`). Without the lab, `k6 run journeys/<pattern>.ts` sends 1,000 requests and prints k6's own
 * summary. It fails if a response or the stored data is wrong.
 *
 * 1. Request `n` of a run depends only on the seed and `n`, regardless of which virtual user sends it.
 * 2. A response counts as correct only if `request` found nothing wrong with its content.
 * 3. Under the lab, each request prints exactly one line (`../../protocol/k6-output.ts`). Setup and verification print
 *    no request lines, so they are never counted as load.
 *
 * Use only the k6 features in `../../generator/k6-modules.ts`, because the built-in generator runs the same scripts.
 * Keep a virtual user's state in the script itself, because that generator evaluates imported modules only once.
 *
 * k6 interprets JavaScript slowly: a loop of ten iterations takes a tenth as long as a request, and printing the
 * request lines costs about a tenth of k6's CPU time. Keep `request` simple, and compute expected results in
 * `journeys/models/`, which does not import k6 and is tested in Node.
 */
import { check, sleep } from "k6";
import exec from "k6/execution";
import type { Options } from "k6/options";
import type { JourneyMeta } from "../../protocol/journey-meta.ts";
import {
  type Counts,
  countsLine,
  exceptionLine,
  type Finding,
  findingLine,
  type Observation,
  obtainedLine,
  requestLine,
  unmeasuredHistoryLine,
} from "../../protocol/k6-output.ts";
import {
  firstIndexes,
  type Schedule,
  sendCallerRequests,
  sendInTurns,
} from "../../protocol/tasks.ts";
import { askForTurn, type Client, createClient, type HttpResponse, hasTimedOut } from "./client.ts";
import { readSettings, type Settings } from "./settings.ts";

export interface Run {
  /** Unique ID of the run, included in the name of everything that a journey creates. */
  readonly id: string;
  readonly seed: number;
  /** Whether the target is a deployment, against which a load can take hours. */
  readonly isRemote: boolean;
}

export interface FinishedRun extends Run {
  /** Indexes of all requests that were sent, in no particular order. */
  readonly indexes: readonly number[];
  /** Those among them that may or may not have been applied. */
  readonly unknown: ReadonlySet<number>;
}

export interface Outcome {
  /** Index of the operation in `meta.operations`. */
  readonly operation: number;
  readonly reply: HttpResponse;
  /** What is wrong with the response, as `code: detail`, or `null` if it is correct. */
  readonly violation: string | null;
  readonly history?: readonly Observation[];
  /** The write that a failed request may have made. Its version is ignored. */
  readonly attempted?: Observation | undefined;
  /** The ID of the entry in `meta.evidence` that this request counts toward. */
  readonly event?: string | undefined;
}

export interface Verification {
  readonly findings: readonly Finding[];
  /** Reads made after the load, which must return the last acknowledged writes. */
  readonly final: readonly Observation[];
  /** Evidence that no single response shows, such as a store's statistics. */
  readonly counts?: Counts;
}

export interface Journey {
  readonly meta: JourneyMeta;
  /**
   * Creates the data that the load needs, under names that contain `run.id`. Throws if the service rejects a request.
   * Returns the writes that it made, against which later reads are checked.
   */
  setup(service: Client, run: Run): readonly Observation[];
  /**
   * Runs after `setup`, and fetches the values that later requests need, such as cookies. They are passed to the other
   * functions as `obtained`.
   */
  obtain?(service: Client, run: Run): readonly string[];
  request(service: Client, run: Run, index: number, obtained: readonly string[]): Outcome;
  /**
   * Runs in each virtual user at the end of a load. Releases whatever the user holds, because the next load starts with
   * new users.
   */
  leave?(service: Client, run: Run): void;
  /** Runs after the last load. */
  verify(service: Client, run: FinishedRun, obtained: readonly string[]): Verification;
  /** Deletes what `setup` created. Runs last; failures are ignored. */
  cleanUp(service: Client, run: Run, obtained: readonly string[]): void;
}

/** Number of wrong responses that each virtual user prints in detail. All of them are counted. */
const LOGGED_ERRORS_MAX = 3;

/** Setup and verification take hundreds of round trips, and a deployment may be far away. */
const TIMEOUTS = {
  local: { setupTimeout: "120s", teardownTimeout: "300s" },
  remote: { setupTimeout: "3600s", teardownTimeout: "3600s" },
} as const;
/** The time limit of a load, including its waits for the other patterns' turns. */
const LOADS_DURATION_MAX = "48h";

/** The result of the setup, which k6 passes to every virtual user. */
export interface SetupResult {
  readonly run: Run;
  readonly obtained: readonly string[];
}

export function defineJourney(journey: Journey) {
  const settings = readSettings();
  const { task } = settings;
  const service = createClient(settings);
  const print = task === null ? () => {} : (line: string) => console.log(line);
  let loggedErrors = 0;

  const send = (index: number, plannedMs: number | null, { run, obtained }: SetupResult) => {
    const startMs = Date.now();
    const outcome = catchJourneyError(() => journey.request(service, run, index, obtained));
    if (task !== null) print(requestLine(toRequestRecord(outcome, { index, startMs, plannedMs })));
    else check(null, { "every response is correct": () => outcome.violation === null });
    if (outcome.violation === null || loggedErrors >= LOGGED_ERRORS_MAX) return;
    loggedErrors += 1;
    console.warn(`request ${index}: ${outcome.violation}`);
  };

  const sendLoad = (load: Schedule, setupResult: SetupResult) => {
    // Opens the connection before the load begins.
    if (load.leadMs > 0) service.send({ method: "GET", path: "/health/live" });
    const caller = {
      place: exec.vu.idInTest - 1,
      startMs: exec.scenario.startTime + load.leadMs,
      nowMs: Date.now,
      wait: (ms: number) => sleep(ms / 1_000),
      send: (index: number, plannedMs: number | null) => send(index, plannedMs, setupResult),
      ask: askForTurn,
    };
    if (load.turnUrl === undefined) sendCallerRequests(load, caller);
    else sendInTurns(load, caller);
    journey.leave?.(service, setupResult.run);
  };

  return {
    options: buildK6Options(settings),
    setup(): SetupResult {
      const run = { id: settings.runId, seed: settings.seed, isRemote: settings.isRemote };
      if (task !== null && task.kind !== "setup") return { run, obtained: task.obtained };
      const written = journey.setup(service, run);
      print(unmeasuredHistoryLine(Date.now(), written));
      const obtained = journey.obtain?.(service, run) ?? [];
      print(obtainedLine(obtained));
      return { run, obtained };
    },
    run(setupResult: SetupResult) {
      if (task === null) send(exec.scenario.iterationInTest, null, setupResult);
      if (task?.kind !== "load") return;
      try {
        sendLoad(task.load, setupResult);
      } catch (error) {
        print(exceptionLine(error));
        throw error;
      }
    },
    teardown({ run, obtained }: SetupResult) {
      let hasFailed = false;
      if (task === null || task.kind === "verify") {
        const indexes = task?.indexes ?? firstIndexes(settings.requests);
        const startMs = Date.now();
        const {
          findings,
          final,
          counts = {},
        } = journey.verify(
          service,
          { ...run, indexes, unknown: new Set(task?.unknown ?? []) },
          obtained,
        );
        for (const finding of findings) printFinding(finding, task === null);
        print(unmeasuredHistoryLine(startMs, final));
        print(countsLine(counts));
        hasFailed = findings.some(({ violations }) => violations.length > 0);
      }
      if (task === null || task.kind === "clean-up") journey.cleanUp(service, run, obtained);
      // The lab judges the findings itself.
      if (task === null && hasFailed) throw new Error("The stored data is wrong after the load.");
    },
  };
}

/** Prints a finding as a readable sentence, or as a line for the lab to parse. */
function printFinding(finding: Finding, isStandalone: boolean): void {
  const { name, checked, violations } = finding;
  if (!isStandalone) console.log(findingLine(finding));
  else if (violations.length === 0) console.log(`holds: ${name} (checked: ${checked})`);
  else console.warn(`check failed: ${name}: ${violations.join("; ")}`);
}

/**
 * Builds the k6 options. Under the lab, each virtual user sends all of its requests in one iteration. k6's other
 * executors expose neither which request is a user's last nor a request's scheduled start time, and at a constant rate
 * they drop requests when no user is free.
 */
function buildK6Options({ task, callers, requests, isRemote }: Settings): Options {
  const standalone = { executor: "shared-iterations", vus: callers, iterations: requests } as const;
  const vus = task?.kind === "load" ? task.load.callers : 1;
  const perCaller = { executor: "per-vu-iterations", vus, iterations: 1 } as const;
  return {
    scenarios: {
      load: {
        ...(task === null ? standalone : perCaller),
        maxDuration: LOADS_DURATION_MAX,
        exec: "run",
      },
    },
    ...(isRemote ? TIMEOUTS.remote : TIMEOUTS.local),
    ...(task === null
      ? { thresholds: { checks: ["rate==1"] } }
      : // Each additional tag slows down every request.
        { systemTags: ["scenario"] }),
  };
}

/**
 * A journey throws when a response has an unexpected shape. Count that as a wrong response, not as a missing request.
 */
function catchJourneyError(request: () => Outcome): Outcome {
  try {
    return request();
  } catch (error) {
    const reply: HttpResponse = {
      status: 0,
      text: "",
      errorCode: 0,
      durationMs: 0,
      header: () => null,
      json: () => null,
    };
    return { operation: 0, reply, violation: `journey_failed: ${String(error)}` };
  }
}

interface RequestTiming {
  readonly index: number;
  readonly startMs: number;
  readonly plannedMs: number | null;
}

function toRequestRecord(outcome: Outcome, { index, startMs, plannedMs }: RequestTiming) {
  const { reply, violation } = outcome;
  const lateMs = plannedMs === null ? 0 : Math.max(0, startMs - plannedMs);
  const cost = /^trips=(\d+), requests=(\d+)/.exec(reply.header("Kv-Cost") ?? "");
  return {
    index,
    startMs,
    elapsedMs: Date.now() - startMs,
    durationUs: Math.round((lateMs + reply.durationMs) * 1_000),
    operation: outcome.operation,
    status: reply.status,
    error: violation === null ? null : errorCode(reply, violation),
    trips: cost ? Number(cost[1]) : -1,
    storeRequests: cost ? Number(cost[2]) : -1,
    objectTrips: Number(reply.header("Kv-Object-Trips")),
    history: outcome.history ?? (outcome.attempted ? [outcome.attempted] : []),
    event: outcome.event,
  };
}

/** Returns the code by which the report groups a network error, a rejection or a wrong response. */
function errorCode(reply: HttpResponse, violation: string): string {
  if (hasTimedOut(reply)) return "timeout";
  if (reply.errorCode >= 1_000 && reply.status === 0) return `network_error_${reply.errorCode}`;
  const code = /^[a-z0-9_]+/.exec(violation);
  return code ? code[0] : "wrong_answer";
}
