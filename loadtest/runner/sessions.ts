/**
 * @module
 * Measures all sessions of a run. A step is one session, or a group of sessions that take turns.
 */

import { execFile } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { RunStoppedError, throwIfStopped } from "../../local/command-support/stop-signals.ts";
import { describeRefusal } from "../../local/command-support/target-fetch.ts";
import { referenceJourney } from "../plan/discover.ts";
import {
  type LoadSpec,
  maxRequestCount,
  type PlannedSession,
  sendLoads,
  sendReferenceLoads,
} from "../plan/plan.ts";
import { needsMeasuring } from "../plan/resume.ts";
import { hash32 } from "../protocol/random.ts";
import { TIERS } from "../protocol/tiers.ts";
import type { Journal } from "../run-file/journal.ts";
import { isCutShort, type Run, type Session } from "../run-file/schema.ts";
import { computeCapacity } from "../statistics/capacity.ts";
import { formatInteger } from "../statistics/format.ts";
import { computeLoadStats, groupRepeats, sumBy } from "../statistics/load-numbers.ts";
import { SDK_NAME } from "../statistics/sdk-comparison.ts";
import {
  type Generator,
  HangError,
  LoadFailedError,
  returnIfLoadFailed,
} from "./generators/generator.ts";
import { BlockedError, stopOnRefusal } from "./generators/stop-on-refusal.ts";
import { interleave, type Participant } from "./interleaving/interleave.ts";
import { takePeakTurns } from "./interleaving/peak-turns.ts";
import { requireReachable } from "./probe-target.ts";
import { type MeasuredStep, remeasureDisturbed } from "./remeasure.ts";
import type { RunProgress } from "./run-progress.ts";
import { type FinishedSession, runSession } from "./run-session.ts";
import type { Target } from "./target.ts";

/** The number of errors that a session prints as they occur. All of them are counted. */
const NOTES_MAX = 5;

const ENDED_EARLY = "the load generator ended early, so no load has a result";

export interface SessionsContext {
  readonly generator: Generator;
  readonly target: Target;
  readonly runId: string;
  readonly seed: number;
  /** The folder of the run. */
  readonly folder: string;
  readonly journal: Journal;
  readonly progress: RunProgress;
  readonly isQuick: boolean;
  /** Called before each step, with the results so far in the journal. */
  readonly beforeStep: () => void;
}

/**
 * Measures the planned sessions that are missing from the journal, and then those whose results are untrustworthy.
 * Sessions that take turns are always measured together, because only slices of the same attempt can be compared.
 *
 * @throws whatever ends the run early, such as `RunStoppedError`
 */
export async function measureSessions(
  plan: readonly PlannedSession[],
  context: SessionsContext,
  log: (line: string) => void,
  signal: AbortSignal,
): Promise<void> {
  const { journal, target, progress } = context;
  const measured: MeasuredStep[] = [];
  const names = new Set(plan.map(({ group }) => group));
  const groups = [...names].map((name) => plan.filter(({ group }) => group === name));
  const hasFinalResult = (planned: PlannedSession) => !needsMeasuring(journal.getSession(planned));
  const isMissing = (planned: PlannedSession) => journal.getSession(planned) === undefined;
  const endsJourney = (planned: PlannedSession) => shouldAbandon(journal.getSession(planned));
  const abandoned = new Set(
    plan
      .filter(hasFinalResult)
      .filter(endsJourney)
      .map(({ journey }) => journey),
  );
  const isOpen = (planned: PlannedSession) =>
    !abandoned.has(planned.journey) && (journal.getSession(planned)?.failures.length ?? 0) === 0;
  const hasGap = (group: readonly PlannedSession[]) => group.some(isMissing);
  for (const group of [...groups.filter(hasGap), ...groups.filter((one) => !hasGap(one))]) {
    const [first] = group;
    if (first === undefined || group.filter(isOpen).every(hasFinalResult)) continue;
    const label = `${groups.indexOf(group) + 1}/${groups.length} ${first.group}`;
    const attempt = async (title: string) => {
      throwIfStopped(signal);
      const startMs = performance.now();
      const steps = group.map(({ step }) => step);
      const earlierAttempts = journal.begin({ ...first, name: first.group }, steps);
      const members = group.filter(isOpen);
      context.beforeStep();
      progress.beginSessions(title, members);
      const hung = await attemptGroup(members, { ...context, earlierAttempts, log, signal });
      for (const planned of [...hung, ...group.filter(endsJourney)]) abandoned.add(planned.journey);
      return performance.now() - startMs;
    };
    measured.push({
      durationMs: await attempt(label),
      verdicts: () => group.filter(isOpen).flatMap((planned) => journal.getSession(planned) ?? []),
      measureAgain: () => attempt(`${label}, again`),
    });
  }
  // On a deployment, measuring again would cost more than the user agreed to.
  if (!context.isQuick && target.kind !== "remote") await remeasureDisturbed(measured);
}

interface Attempt extends SessionsContext {
  readonly earlierAttempts: number;
  readonly log: (line: string) => void;
  readonly signal: AbortSignal;
}

/** Makes one attempt and records it. Returns the members that hung. */
async function attemptGroup(
  members: readonly PlannedSession[],
  attempt: Attempt,
): Promise<PlannedSession[]> {
  const { journal, target, folder, log } = attempt;
  const generator = stopOnRefusal(attempt.generator);
  const results = await measureOnce(members, { ...attempt, generator });
  const sessions: Session[] = [];
  for (const [index, planned] of members.entries()) {
    const result = results[index];
    if (result instanceof BlockedError) continue;
    if (result instanceof LoadFailedError) recordFailure(planned, result, attempt);
    else if (result !== undefined && isWorthKeeping(result.session, planned, journal)) {
      const { session, pages } = result;
      for (const { file, html } of pages) {
        mkdirSync(folder, { recursive: true });
        writeFileSync(join(folder, file), html);
      }
      journal.keep(planned, session);
      sessions.push(session);
      log(describeSession(session, planned));
    }
  }
  // Sessions that take turns share the machine, so one of their disturbances stands for all.
  const [disturbance] = sessions.flatMap(({ disturbances = [] }) => disturbances);
  if (disturbance !== undefined) log(`  Disturbed: ${disturbance}`);
  const refusal = generator.refusal();
  if (refusal !== null)
    throw new RunStoppedError(`The run was stopped. ${describeRefusal(target.url, refusal)}`);
  // Abort if the target is down, because every further session would fail too. The lab's own stack restarts
  // automatically.
  if (sessions.length < members.length && target.restartWorker === null)
    await requireReachable(target, { isAdmin: false });
  return members.filter((_, index) => results[index] instanceof HangError);
}

/** A load that was cut short must neither replace a complete one, nor be averaged with it. */
function isWorthKeeping(session: Session, planned: PlannedSession, journal: Journal): boolean {
  const isFirst = planned.repeat === 0 && journal.getSession(planned) === undefined;
  return isFirst || !isCutShort(session) || session.failures.length > 0;
}

function recordFailure(
  planned: PlannedSession,
  error: LoadFailedError,
  { journal, target, log }: Attempt,
): void {
  // Only the full service has the route that uses the SDK, and a Worker that mounts the patterns does not.
  const isRouteMissing = planned.isSdk && error.isRejected && target.stack() === null;
  const empty = createEmptySession(planned, error);
  // An earlier result that is trustworthy was measured with other slices, so it cannot stay.
  const earlier = journal.getSession(planned);
  if (earlier !== undefined && needsMeasuring(earlier) && !error.isRejected)
    journal.discard(ENDED_EARLY, planned);
  else journal.keep(planned, isRouteMissing ? { ...empty, failures: [] } : empty);
  log(
    `  ${planned.name}: ${isRouteMissing ? "skipped, because the target does not serve its route" : error.message}`,
  );
}

/** Whether further sessions of the same journey would only give the same result. */
const shouldAbandon = (session: Session | undefined): boolean =>
  session !== undefined &&
  (hasTimedOut(session) || (session.loads.length === 0 && session.doubts.length === 0));

/** Whether the single-caller load ran out of time. Further repeats would take just as long and add no information. */
const hasTimedOut = ({ loads }: Session): boolean =>
  loads.some(({ kind, tier, requests }) => {
    const wanted = TIERS.find(({ id }) => id === tier)?.requests ?? 0;
    return kind === "response" && requests.endStepMs.length < wanted;
  });

async function measureOnce(
  members: readonly PlannedSession[],
  { generator, target, runId, seed, earlierAttempts, journal, progress, log, signal }: Attempt,
): Promise<(FinishedSession | LoadFailedError)[]> {
  const isRemote = target.kind === "remote";
  // Flush pending disk writes. Otherwise, a store that syncs its own data could stall for up to a second on other
  // programs' writes.
  if (!isRemote) await promisify(execFile)("sync").catch(() => {});
  // Each attempt uses its own names, because the data of a killed attempt may still exist.
  const suffix = earlierAttempts === 0 ? "" : `-${earlierAttempts}`;
  const requestsMax = sumBy(members, maxRequestCount);
  let requestsDone = 0;
  const doneBySession = new Map<PlannedSession, number>();
  const toParticipant = (planned: PlannedSession): Participant => {
    let notes = 0;
    const responseMs = isRemote ? typicalResponseMs(planned, journal.saved.sessions) : 0;
    return {
      generator,
      seed,
      signal,
      runId: `${runId}-${planned.step}${suffix}`,
      journey: planned.journey,
      repeat: planned.repeat,
      drive: (send) =>
        sendLoads(send, planned, responseMs).finally(() => doneBySession.delete(planned)),
      onProgress(done, load) {
        requestsDone += Math.max(0, done - (doneBySession.get(planned) ?? 0));
        doneBySession.set(planned, done);
        // A session that waits for its first turn must not hide that the others are still warming up.
        if (done === 0) return;
        // Sessions that send at the same time take as long as the slowest.
        const slowest = Math.min(...doneBySession.values());
        if (isRemote) progress.update(progressText(slowest, load), slowest / load.requests);
        else progress.update(progressText(done, load), requestsDone / requestsMax);
      },
      onNote(text) {
        notes += 1;
        if (notes <= NOTES_MAX) log(`  ${planned.name}: ${text}`);
      },
    };
  };
  const [first] = members;
  if (first === undefined) return [];
  if (first.kind === "peak") {
    const patterns = members.map((one) => ({
      ...toParticipant(one),
      callers: bestCallers(one, journal.saved),
    }));
    return takePeakTurns({ target, seed: hash32(seed, first.step), patterns });
  }
  if (first.kind !== "response") {
    await target.restartWorker?.();
    const isFreshProcess = target.restartWorker !== null;
    const session = runSession({ ...toParticipant(first), target, isFreshProcess });
    return [await session.catch(returnIfLoadFailed)];
  }
  const reference: Participant = {
    ...toParticipant({ ...first, name: "reference" }),
    runId: `${runId}-reference`,
    journey: referenceJourney(members.map(({ journey }) => journey)),
    drive: (send) => sendReferenceLoads(send, members),
    onProgress() {},
  };
  return interleave({
    target,
    group: `${first.group}, attempt ${earlierAttempts + 1}`,
    seed: hash32(seed, first.step),
    patterns: members.map(toParticipant),
    reference: first.hasReference ? reference : null,
  });
}

function bestCallers({ journey }: PlannedSession, run: Run): number {
  const own = run.sessions.filter(({ pattern }) => pattern === journey.meta.pattern);
  return computeCapacity(groupRepeats(own), run)?.bestLevel?.callers ?? 1;
}

/** The pattern's mean response time with a single caller, or 0 if that has not been measured. */
function typicalResponseMs({ journey }: PlannedSession, measured: readonly Session[]): number {
  const load = measured
    .flatMap(({ pattern, loads }) => (pattern === journey.meta.pattern ? loads : []))
    .find(({ kind, requests }) => kind === "response" && requests.durationUs.length > 0);
  return load === undefined ? 0 : computeLoadStats(load).meanMs;
}

function progressText(done: number, { kind, callers, requests, perSecond }: LoadSpec): string {
  return {
    "warm-up": "warming up",
    response: `${formatInteger(done)} of ${formatInteger(requests)} requests, one caller`,
    capacity: `${callers} callers`,
    peak: `taking turns, ${callers} callers`,
    overload: `holding ${callers} callers`,
    recovery: "checking the recovery",
    steady: `${formatInteger(perSecond ?? 0)} requests a second`,
  }[kind];
}

/**
 * Builds the session for a failed attempt. The generator's output is not stored, because it may contain a path or an
 * address.
 */
function createEmptySession({ journey, repeat }: PlannedSession, error: LoadFailedError): Session {
  const { isRejected } = error;
  return {
    pattern: journey.meta.pattern,
    repeat,
    isFreshProcess: false,
    warmupRequests: 0,
    loads: [],
    cost: [],
    stores: null,
    findings: [],
    resources: null,
    failures: isRejected ? ["it rejected the first requests, so no load could be sent"] : [],
    doubts: isRejected ? [] : [error instanceof HangError ? error.message : ENDED_EARLY],
  };
}

/** The result of one session as text for the terminal. */
function describeSession(
  session: Session,
  { kind, repeat, repeats, isLong, isSdk }: PlannedSession,
): string {
  const { pattern, loads, failures, disturbances = [] } = session;
  const doubts = isCutShort(session)
    ? []
    : session.doubts.filter((doubt) => !disturbances.includes(doubt));
  const numbers = loads
    .filter(({ requests }) => requests.durationUs.length > 0)
    .map(computeLoadStats);
  const singleCaller = numbers.find(({ load }) => load.kind === "response");
  const rates = numbers.flatMap((one) =>
    ["capacity", "peak"].includes(one.load.kind) ? [one.perSecond] : [],
  );
  const when = kind === "peak" ? "in turns" : `repeat ${repeat + 1} of ${repeats}`;
  const parts = [
    `  ${(isSdk ? SDK_NAME : pattern).padEnd(20)} ${isLong ? "heavier tiers" : when}`,
    ...(singleCaller === undefined ? [] : [`one caller ${singleCaller.meanMs.toFixed(2)} ms`]),
    ...(rates.length === 0 ? [] : [`at most ${formatInteger(Math.max(...rates))}/s`]),
  ];
  return [parts.join("   "), ...failures, ...doubts].join("\n    ");
}
