/**
 * @module
 * One lab run: selects the journeys, requires confirmation if it costs money, measures every pattern in every repeat,
 * and stores the results as it goes. With `--resume`, it measures only the sessions that are missing or untrustworthy.
 */
import { randomBytes } from "node:crypto";
import { existsSync, mkdirSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { commandText } from "../local/command-support/install-location.ts";
import { requireOutputFolder } from "../local/command-support/output-path.ts";
import { RunStoppedError } from "../local/command-support/stop-signals.ts";
import { shellQuote, withArguments } from "../local/command-support/suggest-command.ts";
import { readStack } from "../local/stack/stack-file.ts";
import { type FolderLock, tryLockFolder } from "../local/stack/supervisor/processes/folder-lock.ts";
import { PATTERNS } from "../shared/patterns.ts";
import { measureSteps, printRanking } from "./measure-steps.ts";
import { estimateCost } from "./plan/cost.ts";
import { type DiscoveredJourney, discoverJourneys, discoverSdkJourneys } from "./plan/discover.ts";
import { describeDuration } from "./plan/duration.ts";
import { freePlanWarning } from "./plan/free-plans.ts";
import { choosePatterns, type LabOptions, OptionError } from "./plan/options.ts";
import { type PlannedSession, planSessions, toPlannedLoad } from "./plan/plan.ts";
import {
  isComplete,
  requireSameSetup,
  requireSettings,
  restoreOptions,
  sessionsToMeasure,
} from "./plan/resume.ts";
import { Journal } from "./run-file/journal.ts";
import {
  CONCURRENT_RUN,
  type Fingerprint,
  type GeneratorName,
  RUN_FORMAT,
  RUN_VERSION,
  type Run,
  THROUGHPUT_RUN_VERSION,
} from "./run-file/schema.ts";
import { BASELINE_FILE, RUN_FILE, readRun, writeRun } from "./run-file/store.ts";
import { codeSha256 } from "./runner/code-hash.ts";
import { chooseGenerator } from "./runner/generators/choose.ts";
import { fingerprint } from "./runner/machine-info.ts";
import {
  keepAvailable,
  keepAvailableLocally,
  measureNetworkMs,
  requireReachable,
  type Selection,
} from "./runner/probe-target.ts";
import { waitForOwnStackToStop } from "./runner/stack/own-stack.ts";
import { requireHealthyStack } from "./runner/stack/stack-health.ts";
import {
  getExplicitTarget,
  LOCAL_STACK_NAME,
  needsOwnStack,
  resolveTarget,
  type Target,
  type TargetOptions,
} from "./runner/target.ts";
import { limitText } from "./statistics/format.ts";

export interface LabResult {
  readonly run: Run;
  readonly baseline: Run | null;
  /** Folder with `run.json`, `report.html` and the summaries. */
  readonly folder: string;
  /** The options in effect. For a resumed run, these are its original options. */
  readonly options: LabOptions;
}

type Log = (line: string) => void;
type Discover = () => Promise<readonly DiscoveredJourney[]>;

interface Job {
  readonly options: LabOptions;
  readonly baseline: Run | null;
  readonly id: string;
  readonly folder: string;
  /** The run being resumed, if any. */
  readonly earlier: Run | null;
}

/**
 * Prints the estimated cost and returns `null` if the run would cost money and `--yes` is missing. A stopped run is
 * stored as invalid but resumable before the error is thrown.
 */
export async function runLab(
  cliOptions: LabOptions,
  log: Log,
  signal: AbortSignal,
  discover: Discover = discoverJourneys,
): Promise<LabResult | null> {
  if (cliOptions.resume === null) {
    const { compare, out } = cliOptions;
    requireOutputFolder("--out", out);
    const baseline = compare === null ? null : readRun(findRun("--compare", compare, out));
    const id = runId(new Date());
    const job = { options: cliOptions, baseline, id, folder: join(out, id), earlier: null };
    return await measure(job, { log, signal, discover });
  }
  const path = findRun("--resume", cliOptions.resume, cliOptions.out);
  const folder = dirname(path);
  if (basename(path) !== RUN_FILE) {
    throw new OptionError(`--resume needs a run in its own folder, as ${RUN_FILE}, not ${path}.`);
  }
  requireOutputFolder("--resume", folder);
  await using _lock = await lockRun(folder);
  const earlier = readRun(path);
  const options = restoreOptions(earlier, cliOptions);
  const baseline = requireSettings(earlier).isCompared
    ? readRun(join(folder, BASELINE_FILE))
    : null;
  if (!isComplete(earlier)) {
    return await measure(
      { options, baseline, id: earlier.id, folder, earlier },
      { log, signal, discover },
    );
  }
  log(`Run ${earlier.id} is complete, so there is nothing to measure.`);
  await storeReport(folder, earlier, baseline);
  return { run: earlier, baseline, folder, options };
}

async function measure(
  job: Job,
  {
    log,
    signal,
    discover,
  }: { readonly log: Log; readonly signal: AbortSignal; readonly discover: Discover },
): Promise<LabResult | null> {
  const { options, baseline, id, folder, earlier } = job;
  const wantedGenerator = requiredGenerator(job);
  // Print something now, because it takes several seconds to reach the first load.
  log(`Preparing to measure ${options.target ?? "the local stack"}.`);
  const prepared = await prepare(job, discover, log);
  if (prepared === null) return null;
  const { journeys, plan, networkMs, roundTripMs } = prepared;
  const targetOptions = toTargetOptions(options);
  const generator = await chooseGenerator(wantedGenerator, log, signal);
  const isOwnStack = needsOwnStack(targetOptions);
  if (earlier !== null && (isOwnStack || options.scenarios.length > 0))
    await waitForOwnStackToStop();
  const environment = await fingerprint(generator.versions);
  if (earlier !== null) {
    requireSameSetup(earlier, { ...environment, codeSha256: codeSha256(), isOwnStack });
  }

  const open = sessionsToMeasure(plan, earlier);
  const target = open.length === 0 ? null : await resolveTarget(targetOptions, log, signal);
  let lock: FolderLock | null = null;
  try {
    if (earlier === null) {
      lock = await lockRun(folder);
      if (baseline !== null) writeRun(join(folder, BASELINE_FILE), baseline);
    }
    const initialRun =
      earlier ??
      emptyRun(job, { journeys, target, environment, networkMs, generator: generator.name });
    const journal = new Journal(initialRun, plan, environment, (run) =>
      writeRun(join(folder, RUN_FILE), run),
    );
    const openPatterns = new Set(open.map(({ journey }) => journey.meta.pattern));
    if (target !== null)
      log(
        `Measuring ${openPatterns.size} of ${journeys.length} patterns, in ${open.length} sessions.`,
      );
    log(`To continue after an interruption: ${resumeCommand(folder)}`);
    try {
      const context = { generator, runId: id, seed: options.seed, journeys, log, signal };
      const { isQuick, scenarios } = options;
      const steps = { isQuick, scenarios, plan, open, target, roundTripMs, folder, journal };
      await measureSteps(steps, context);
    } catch (error) {
      const run = journal.end(error instanceof RunStoppedError ? "stopped" : "failed");
      if (!printRanking(run, log)) log("There is no ranking yet.");
      if (run.sessions.length > 0 || run.scenarios) {
        await storeReport(folder, run, baseline);
        log(`report  ${relative(".", folder)}/report.html`);
      }
      log(`The results so far are stored. To measure the rest: ${resumeCommand(folder)}`);
      throw error;
    }
    const run = journal.end("finished");
    await storeReport(folder, run, baseline);
    return { run, baseline, folder, options };
  } finally {
    await target?.close();
    await lock?.release();
  }
}

const toTargetOptions = ({ target, key, data }: LabOptions): TargetOptions => ({
  url: target,
  key,
  dataDir: data,
});

/** Plans the sessions for what the target serves. Returns `null`, having sent nothing, if the cost is not confirmed. */
async function prepare({ options, earlier }: Job, discover: Discover, log: Log) {
  const journeys = choosePatterns(await discover(), options.patterns);
  const wanted = { journeys, sdkJourneys: await discoverSdkJourneys(journeys) };
  const target = getExplicitTarget(toTargetOptions(options));
  const isRemote = target?.kind === "remote";
  const planFor = (selection: Selection, { networkMs = 0, roundTripMs = 0 } = {}) => {
    const limit = plusNetwork(options.limit, networkMs);
    const plan = planSessions(
      selection.journeys,
      { ...options, limit },
      isRemote,
      selection.sdkJourneys,
    );
    return { journeys: selection.journeys, plan, networkMs, roundTripMs };
  };
  // Scenarios start their own stacks.
  if (options.tiers.length > 0)
    await requireHealthyStack(target === null ? readStack(options.data) : target.stack());
  const availability = { areNamed: options.patterns !== null, log };
  if (target === null)
    return planFor(keepAvailableLocally(wanted, readStack(options.data), availability));
  if (
    isRemote &&
    !confirmCost(sessionsToMeasure(planFor(wanted).plan, earlier), target, options, log)
  )
    return null;
  await requireReachable(target, { isAdmin: journeys.some(({ meta }) => meta.needsAdmin) });
  const available = await keepAvailable(wanted, target, availability);
  const roundTripMs = await measureNetworkMs(target);
  // The limit of a resumed run already includes the network.
  const networkMs = options.isLimitGiven || earlier !== null ? 0 : roundTripMs;
  if (networkMs > 0) {
    const limit = limitText(plusNetwork(options.limit, networkMs));
    log(`A round trip to ${target.name} takes ${networkMs} ms, so the limit is ${limit}.`);
  }
  return planFor(available, { networkMs, roundTripMs });
}

const plusNetwork = (limit: Run["limit"], networkMs: number): Run["limit"] => ({
  ...limit,
  ms: limit.ms + networkMs,
});

/** Runs of different generators cannot be compared, so a run uses the generator of its baseline. */
function requiredGenerator({ options: { generator }, baseline }: Job): GeneratorName | null {
  if (baseline === null) return generator;
  const required = baseline.generator;
  if (generator === null || generator === required) return required;
  throw new OptionError(
    `Run ${baseline.id} was measured with the ${required} generator, and runs of different generators are not compared. Omit --generator, or measure a new baseline with --generator ${generator}.`,
  );
}

/** Builds the command that resumes a run. The run's folder identifies it regardless of `--out`. */
export const resumeCommand = (folder: string): string =>
  withArguments(commandText("lab"), `--resume ${shellQuote(relative(".", folder) || ".")}`);

function emptyRun(
  { id, options, baseline }: Job,
  {
    journeys,
    target,
    environment,
    generator,
    networkMs,
  }: {
    readonly networkMs: number;
    readonly generator: GeneratorName;
    readonly journeys: readonly DiscoveredJourney[];
    /** `null` if the run has only scenarios. */
    readonly target: Target | null;
    readonly environment: Fingerprint;
  },
): Run {
  const { isQuick, tiers, scenarios, repeats, vus, isLimitGiven, failOnWorse } = options;
  const version = isQuick || tiers.length === 0 ? RUN_VERSION : THROUGHPUT_RUN_VERSION;
  return {
    format: RUN_FORMAT,
    ...(target?.kind === "remote" ? CONCURRENT_RUN : { version }),
    id,
    startedAt: new Date().toISOString(),
    seed: options.seed,
    target: { kind: target?.kind ?? "local", name: target?.name ?? LOCAL_STACK_NAME },
    generator,
    fingerprint: environment,
    limit: plusNetwork(options.limit, networkMs),
    ...(networkMs > 0 ? { networkMs } : {}),
    settings: {
      isQuick,
      tiers,
      scenarios,
      repeats,
      vus,
      isLimitGiven,
      failOnWorse,
      isCompared: baseline !== null,
      target: options.target === null ? null : (target?.url ?? null),
      codeSha256: codeSha256(),
    },
    patterns: journeys.map(measuredPattern),
    sessions: [],
    outages: [],
    verdict: { valid: false, reasons: [] },
  };
}

/** Prevents two labs from writing the same run. The lock is released immediately if its lab is killed. */
async function lockRun(folder: string): Promise<FolderLock> {
  mkdirSync(folder, { recursive: true });
  const lock = await tryLockFolder(folder);
  if (lock !== null) return lock;
  throw new OptionError(
    `Another lab is still measuring the run in ${folder}. Wait until it ends, or stop it.`,
  );
}

async function storeReport(folder: string, run: Run, baseline: Run | null): Promise<void> {
  // Imported lazily, because the chart library would add half a second to startup.
  const { writeReport } = await import("./report/write-report.ts");
  writeReport(folder, run, baseline);
}

function confirmCost(
  plan: readonly PlannedSession[],
  target: Target,
  options: LabOptions,
  log: (line: string) => void,
): boolean {
  const cost = estimateCost(plan.map(toPlannedLoad));
  const count = (value: number) => value.toLocaleString("en-US");
  log(
    `This run sends at most about ${count(cost.requests)} requests to ${target.name}. They cause at most about ${count(cost.storeCommands)} store commands, which are billed: at most about $${cost.usd.toFixed(2)}.`,
  );
  log(describeDuration(plan));
  for (const line of freePlanWarning(plan, options)) log(line);
  if (!options.yes) log("Nothing was sent. Add --yes to start the run.");
  return options.yes;
}

/** `name` is a run.json, its folder, or the name of a folder in `out`. The file may be compressed. */
function findRun(option: string, name: string, out: string): string {
  const candidates = [name, join(name, RUN_FILE), join(out, name, RUN_FILE)].flatMap((path) => [
    path,
    `${path}.gz`,
  ]);
  const path = candidates.find(
    (candidate) => /\.json(\.gz)?$/.test(candidate) && existsSync(candidate),
  );
  if (path !== undefined) return resolve(path);
  throw new OptionError(
    `${option}: there is no run "${name}". Use the name of a folder in ${out}, or the path of a run.json.`,
  );
}

/**
 * Generates an ID such as `20261122-101500-1f2e`, which sorts by time. The random suffix distinguishes runs started in
 * the same second.
 */
function runId(at: Date): string {
  const stamp = at.toISOString().replace(/[-:]/g, "").replace("T", "-").slice(0, 15);
  return `${stamp}-${randomBytes(2).toString("hex")}`;
}

function measuredPattern({ meta }: DiscoveredJourney): Run["patterns"][number] {
  const patternInfo = PATTERNS.find((pattern) => pattern.id === meta.pattern);
  return {
    id: meta.pattern,
    title: patternInfo?.title ?? meta.pattern,
    promise: patternInfo?.promise ?? "",
    workload: meta.workload,
    workloadVersion: meta.workloadVersion ?? 1,
    verifies: meta.verifies,
    consistency: meta.consistency,
    operations: meta.operations.map(({ id, label, kind, share }) => ({ id, label, kind, share })),
  };
}
