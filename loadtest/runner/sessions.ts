/**
 * @module
 * Measures all sessions of a run. A session that other programs disturbed is measured again.
 */
import { execFile } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { type Progress, progressLine } from "../../local/command/progress-line.ts";
import { RunStoppedError } from "../../local/command/stop-signals.ts";
import { disturbedPart } from "../checks/check-session.ts";
import { drive, type PlannedSession, type WantedLoad } from "../plan/plan.ts";
import { TIERS } from "../protocol/tiers.ts";
import type { Session } from "../run-file/schema.ts";
import { percent, whole } from "../statistics/format.ts";
import { singleLoad } from "../statistics/load-numbers.ts";
import { OTHERS_MAX } from "../statistics/resources.ts";
import { LoadFailedError } from "./run-k6.ts";
import { runSession } from "./run-session.ts";
import { requireAnswer, type Target } from "./target.ts";

/** How often a session is measured again, to wait out a busy neighbour. A short one takes 20 s, a long one minutes. */
const AGAIN_MAX = { short: 6, long: 2 } as const;

export interface SessionsContext {
  readonly k6Path: string;
  readonly target: Target;
  readonly runId: string;
  readonly seed: number;
  /** The folder of the run. It is created when there is something to store. */
  readonly folder: string;
}

export interface MeasuredSessions {
  readonly sessions: readonly Session[];
  /** Why the run ended before all sessions were measured; `null`: it did not. */
  readonly stopped: unknown;
}

export async function measureSessions(
  plan: readonly PlannedSession[],
  context: SessionsContext,
  say: (line: string) => void,
  signal: AbortSignal,
): Promise<MeasuredSessions> {
  const sessions: Session[] = [];
  const failed = new Set<string>();
  for (const [place, planned] of plan.entries()) {
    const { pattern } = planned.journey.meta;
    if (failed.has(pattern)) continue;
    const progress = progressLine(`${place + 1}/${plan.length} ${pattern}`);
    progress.show("preparing");
    const attempt = (again: number) => {
      const runId = `${context.runId}-${place}${again === 0 ? "" : `-${again}`}`;
      return measureOnce(planned, { ...context, runId }, progress, signal);
    };
    try {
      const timesMax = timesAgain(planned, context.target, sessions);
      const session = await undisturbed(attempt, timesMax, say);
      sessions.push(session);
      progress.end();
      say(describeSession(session, planned));
      if (isCutShort(session)) failed.add(pattern);
    } catch (error) {
      progress.end();
      if (!(error instanceof LoadFailedError)) return { sessions, stopped: error };
      if (error.isRefused) failed.add(pattern);
      sessions.push(withoutLoads(planned, error));
      say(`  ${pattern}: ${error.message}`);
      const gone = await whyGone(context.target);
      if (gone !== null) return { sessions, stopped: gone };
    }
  }
  return { sessions, stopped: null };
}

/** Never on a deployment, where it would cost more than the user agreed to; and not when the run is untrustworthy already. */
export function timesAgain(
  { isLong }: Pick<PlannedSession, "isLong">,
  { kind }: Pick<Target, "kind">,
  before: readonly Session[],
): number {
  if (kind === "remote" || before.some(({ doubts }) => doubts.length > 0)) return 0;
  return AGAIN_MAX[isLong ? "long" : "short"];
}

/**
 * Measures again while other programs use much CPU, and returns the last session. One in which the pattern failed is returned at
 * once: a busy machine may show a fault that a quiet one hides.
 */
export async function undisturbed(
  attempt: (again: number) => Promise<Session>,
  timesMax: number,
  say: (line: string) => void,
): Promise<Session> {
  let session = await attempt(0);
  const discarded: string[] = [];
  while (discarded.length < timesMax) {
    const others = disturbedPart(session);
    if (session.failures.length > 0 || others <= OTHERS_MAX) break;
    const reason = `other programs used ${percent(others)} of the CPU`;
    say(`  ${session.pattern}: ${reason}, so it is measured again`);
    // The session before is complete.
    const next = await attempt(discarded.length + 1).catch((error: unknown) => {
      if (error instanceof LoadFailedError || error instanceof RunStoppedError) return null;
      throw error;
    });
    if (next === null) break;
    discarded.push(reason);
    session = next;
  }
  return { ...session, discarded };
}

/** Without its target, every further session would fail in the same way. The lab's own stack restarts by itself. */
async function whyGone(target: Target): Promise<unknown> {
  if (target.restartWorker !== null) return null;
  return requireAnswer(target, { isAdmin: false }).then(
    () => null,
    (reason: unknown) => reason,
  );
}

/** One caller did not get all its answers in time. Further repeats would take as long and say no more. */
const isCutShort = ({ loads }: Session): boolean =>
  loads.some(({ kind, tier, requests }) => {
    const wanted = TIERS.find(({ id }) => id === tier)?.requests ?? 0;
    return kind === "response" && requests.endStepMs.length < wanted;
  });

async function measureOnce(
  planned: PlannedSession,
  { folder, ...context }: SessionsContext,
  progress: Progress,
  signal: AbortSignal,
): Promise<Session> {
  const { target } = context;
  // Otherwise the stores wait for what others wrote, up to a second at a time, whenever they sync their own data.
  await promisify(execFile)("sync").catch(() => {});
  await target.restartWorker?.();
  const { session, notes, pages } = await runSession({
    ...context,
    journey: planned.journey,
    repeat: planned.repeat,
    drive: (send) => drive(send, planned),
    isFreshProcess: target.restartWorker !== null,
    onProgress: (done, wanted) => progress.show(progressText(done, wanted)),
    signal,
  });
  for (const { file, html } of pages) {
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, file), html);
  }
  if (session.failures.length > 0) for (const note of notes.slice(0, 5)) progress.note(note);
  return session;
}

function progressText(done: number, { kind, callers, requests, perSecond }: WantedLoad): string {
  return {
    "warm-up": "warming up",
    response: `${whole(done)} of ${whole(requests)} requests, one caller`,
    capacity: `${callers} callers`,
    steady: `${whole(perSecond ?? 0)} requests a second`,
  }[kind];
}

/** The text of the error is not stored: it may contain a path or an address. */
function withoutLoads(
  { journey, repeat }: PlannedSession,
  { isRefused }: LoadFailedError,
): Session {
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
    discarded: [],
    failures: isRefused ? ["it rejected the first requests, so no load could be sent"] : [],
    doubts: isRefused ? [] : ["k6 ended early, so no load has a result"],
  };
}

/** The result of one session as text for the terminal. */
function describeSession(session: Session, { repeat, repeats, isLong }: PlannedSession): string {
  const { pattern, loads, failures, doubts } = session;
  const numbers = loads.filter(({ requests }) => requests.durationUs.length > 0).map(singleLoad);
  const alone = numbers.find(({ load }) => load.kind === "response");
  const rates = numbers.flatMap((one) => (one.load.kind === "capacity" ? [one.perSecond] : []));
  const parts = [
    `  ${pattern.padEnd(20)} ${isLong ? "heavier tiers" : `repeat ${repeat + 1} of ${repeats}`}`,
    ...(alone === undefined ? [] : [`one caller ${alone.meanMs.toFixed(2)} ms`]),
    ...(rates.length === 0 ? [] : [`at most ${whole(Math.max(...rates))}/s`]),
  ];
  return [parts.join("   "), ...failures, ...doubts].join("\n    ");
}
