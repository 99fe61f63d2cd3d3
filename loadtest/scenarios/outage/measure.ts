/**
 * @module
 * The outage scenario: under a steady rate of calls, one database at a time is killed and restarted, hangs, or comes back
 * empty. Only the patterns that use it run.
 *
 * The calls go through the HTTP client with its defaults, so a call's duration includes its retries, and it fails only
 * when the client gives up. Nobody acts as an operator.
 */
import { throwIfStopped } from "../../../local/command-support/stop-signals.ts";
import { type OwnStackOptions, startOwnStack } from "../../runner/stack/own-stack.ts";
import { formatInteger, percent } from "../../statistics/format.ts";
import type { ScenarioAttempt } from "../scenario.ts";
import { canHaveFault } from "./databases.ts";
import { measurePasses } from "./measure-passes.ts";
import { measurePass, type Pass } from "./pass.ts";
import { OUTAGE_FAULTS, type OutageFault, type OutageRecord, type OutageSeries } from "./record.ts";
import { subjectName, toResult } from "./results.ts";
import { FAULT_TEXT, judgeOutage } from "./verdict.ts";
import { SUBJECTS, type Subject } from "./workloads.ts";

export interface OutageSettings
  extends Pick<OwnStackOptions, "dataDir">,
    Pick<Pass, "warmUpWrites" | "beforeMs" | "afterMs"> {
  /** The faults to measure, and how long each lasts. */
  readonly faultsMs: Readonly<Partial<Record<OutageFault, number>>>;
}

/** A kill or hang outlasts a call's deadline of 10 s, so that retries cannot hide it. A wipe is only about the data. */
const SETTINGS: OutageSettings = {
  faultsMs: { kill: 15_000, hang: 15_000, wipe: 3_000, reset: 5_000 },
  warmUpWrites: 200,
  beforeMs: 2_000,
  // Long enough for the ring to make the node a leader again.
  afterMs: 10_000,
};

type Context = Pick<ScenarioAttempt, "journeys" | "seed" | "log" | "signal" | "onDiscard">;

export async function measureOutage(
  context: Context,
  settings: OutageSettings = SETTINGS,
): Promise<OutageRecord> {
  const { seed, log, signal, onDiscard } = context;
  const passes = planPasses(chooseSubjects(context), settings);
  if (passes.length === 0) return { ...judgeOutage([]), series: [] };
  const startStack = () => startOwnStack(() => {}, signal, { ...settings, isEmptied: true });
  let own = await startStack();
  const planned = passes.map(({ subjects, ...pass }) => ({
    durationMs: settings.beforeMs + pass.faultMs + settings.afterMs,
    async measure() {
      const running = { stack: own.stack(), startWorker: own.startWorker, seed, signal };
      const measured = await measurePass(subjects, { ...settings, ...running, ...pass });
      for (const one of measured) log(describe(one));
      return measured;
    },
  }));
  try {
    const series = await measurePasses(planned, async (reason) => {
      onDiscard(`one pass was disturbed (${reason})`);
      // The wipes have damaged the stack: a primary that comes back empty stays cut off from its replicas.
      await own.stop();
      own = await startStack();
    });
    return { ...judgeOutage(series), series };
  } catch (error) {
    throwIfStopped(signal);
    throw error;
  } finally {
    await own.stop();
  }
}

function chooseSubjects({ journeys, log }: Context): Subject[] {
  return SUBJECTS.filter(({ pattern, database }) => {
    if (!journeys.some(({ meta }) => meta.pattern === pattern)) return false;
    if (database !== "postgres" || !process.env["LOCAL_POSTGRES_URL"]) return true;
    log("  Postgres is skipped: the lab does not kill the server in LOCAL_POSTGRES_URL.");
    return false;
  });
}

export function planPasses(all: readonly Subject[], settings: OutageSettings = SETTINGS) {
  const databases = [...new Set(all.map(({ database }) => database))];
  return OUTAGE_FAULTS.flatMap((fault) =>
    databases.flatMap((database) => {
      const faultMs = settings.faultsMs[fault];
      if (faultMs === undefined || !canHaveFault(database, fault)) return [];
      const subjects = all.filter((subject) => subject.database === database);
      return { subjects, database, fault, faultMs };
    }),
  );
}

function describe(series: OutageSeries): string {
  const { database, fault, checkedWrites, unreadableWrites } = series;
  const {
    failedShare,
    disturbedShare,
    slowestSuccessMs,
    normalAfterMs,
    lostWrites,
    isMachineBusy,
  } = toResult(series);
  const writes = lostWrites === null ? `${unreadableWrites} unreadable` : `${lostWrites} lost`;
  const figures = [
    `${percent(failedShare)} failed`,
    `${percent(disturbedShare - failedShare)} slow`,
    slowestSuccessMs === null
      ? "no success"
      : `slowest success ${formatInteger(slowestSuccessMs)} ms`,
    normalAfterMs === null
      ? "not normal again"
      : `normal after ${(normalAfterMs / 1_000).toFixed(1)} s`,
    ...(checkedWrites === 0 ? [] : [`${writes} of ${checkedWrites} writes`]),
  ];
  return `  ${subjectName(series)}, ${database} ${FAULT_TEXT[fault]}: ${figures.join(", ")}${isMachineBusy ? " (busy machine)" : ""}`;
}
