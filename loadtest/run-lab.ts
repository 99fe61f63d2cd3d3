/**
 * @module
 * One lab run: selects the journeys, requires confirmation if it costs money, measures every pattern in every repeat,
 * then validates and stores the results.
 */
import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { RESULTS_DIR } from "../local/command/install-location.ts";
import { RunStoppedError } from "../local/command/stop-signals.ts";
import { k6 } from "../local/doctor/k6.ts";
import { PATTERNS } from "../shared/patterns.ts";
import { judgeRun } from "./checks/check-session.ts";
import { estimateCost } from "./plan/cost.ts";
import { type DiscoveredJourney, discoverJourneys } from "./plan/discover.ts";
import { choosePatterns, type LabOptions, OptionError } from "./plan/options.ts";
import { type PlannedSession, planSessions, requestsAtMost } from "./plan/plan.ts";
import { RUN_FORMAT, RUN_VERSION, type Run } from "./run-file/schema.ts";
import { RUN_FILE, readRun, writeRun } from "./run-file/store.ts";
import { fingerprint } from "./runner/machine-info.ts";
import { measureSessions } from "./runner/sessions.ts";
import { namedTarget, requireAnswer, resolveTarget, type Target } from "./runner/target.ts";
import { readOutages } from "./torture/outages.ts";

export interface LabResult {
  readonly run: Run;
  readonly baseline: Run | null;
  /** Folder with `run.json`, `report.html` and the summaries. */
  readonly folder: string;
}

/**
 * Returns `null` if the run would cost money and `--yes` is missing; the costs have been printed then. If the run is stopped, the
 * sessions measured before are written as an invalid run, and then the error is thrown.
 */
export async function runLab(
  options: LabOptions,
  say: (line: string) => void,
  signal: AbortSignal,
  discover: () => Promise<readonly DiscoveredJourney[]> = discoverJourneys,
): Promise<LabResult | null> {
  // The steps up to the first load take some seconds.
  say(`Preparing to measure ${options.target ?? "the local stack"}.`);
  const journeys = choosePatterns(await discover(), options.patterns);
  const baseline = options.compare === null ? null : readBaseline(options.compare, options.out);
  const targetOptions = { url: options.target, key: options.key, dataDir: options.data };
  const named = namedTarget(targetOptions);
  const plan = planSessions(journeys, options, named?.kind === "remote");
  // Before k6, which may have to be built.
  if (named?.kind === "remote" && !mayGoAhead(plan, named, options.yes, say)) return null;
  if (named !== null) {
    await requireAnswer(named, { isAdmin: journeys.some(({ meta }) => meta.needsAdmin) });
  }
  const generator = await k6(say, signal);
  const target = await resolveTarget(targetOptions, say, signal);
  try {
    const startedAt = new Date();
    const id = runId(startedAt);
    const folder = join(options.out, id);
    const environment = await fingerprint(generator.version);
    const context = { k6Path: generator.path, target, runId: id, seed: options.seed, folder };
    const { sessions, stopped } = await measureSessions(plan, context, say, signal);
    const unfinished =
      stopped === null
        ? null
        : `the run ${stopped instanceof RunStoppedError ? "was stopped" : "failed"} after ${sessions.length} of ${plan.length} sessions`;
    const run: Run = {
      format: RUN_FORMAT,
      version: RUN_VERSION,
      id,
      startedAt: startedAt.toISOString(),
      seed: options.seed,
      target: { kind: target.kind, name: target.name },
      fingerprint: environment,
      limit: options.limit,
      patterns: journeys.map(measuredPattern),
      sessions: [...sessions],
      outages: readOutages(options.out, RESULTS_DIR),
      verdict: judgeRun(sessions, unfinished),
    };
    if (sessions.length > 0) await store(folder, run, baseline);
    if (stopped === null) return { run, baseline, folder };
    if (sessions.length > 0)
      say(`The sessions measured so far are stored as an invalid run: ${folder}`);
    throw stopped;
  } finally {
    await target.close();
  }
}

async function store(folder: string, run: Run, baseline: Run | null): Promise<void> {
  writeRun(join(folder, RUN_FILE), run);
  // The library of the charts takes half a second to load, for which nobody should wait at the start.
  const { writeReport } = await import("./report/write-report.ts");
  writeReport(folder, run, baseline);
}

function mayGoAhead(
  plan: readonly PlannedSession[],
  target: Target,
  isAgreed: boolean,
  say: (line: string) => void,
): boolean {
  const cost = estimateCost(
    plan.map((one) => ({ meta: one.journey.meta, requests: requestsAtMost(one) })),
  );
  const count = (value: number) => value.toLocaleString("en-US");
  say(
    `This run sends at most about ${count(cost.requests)} requests to ${target.name}. They cause at most about ${count(cost.storeCommands)} store commands, which are billed: at most about $${cost.usd.toFixed(2)}.`,
  );
  if (!isAgreed) say("Nothing was sent. Add --yes to start the run.");
  return isAgreed;
}

/** Reads the run of `--compare`: a run.json, its folder, or the name of a folder of results. */
function readBaseline(name: string, out: string): Run {
  const candidates = [name, join(name, RUN_FILE), join(out, name, RUN_FILE)];
  const path = candidates.find((candidate) => candidate.endsWith(".json") && existsSync(candidate));
  if (path === undefined) {
    throw new OptionError(
      `--compare: there is no run "${name}". Use the name of a folder in ${out}, or the path of a run.json.`,
    );
  }
  return readRun(path);
}

/** `20261122-101500-1f2e`: sorts by time; the random part separates runs of the same second. */
function runId(at: Date): string {
  const stamp = at.toISOString().replace(/[-:]/g, "").replace("T", "-").slice(0, 15);
  return `${stamp}-${randomBytes(2).toString("hex")}`;
}

function measuredPattern({ meta }: DiscoveredJourney): Run["patterns"][number] {
  const known = PATTERNS.find((pattern) => pattern.id === meta.pattern);
  return {
    id: meta.pattern,
    title: known?.title ?? meta.pattern,
    promise: known?.promise ?? "",
    workload: meta.workload,
    verifies: meta.verifies,
    consistency: meta.consistency,
    operations: meta.operations.map(({ id, label, kind, share }) => ({ id, label, kind, share })),
  };
}
