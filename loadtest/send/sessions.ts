/**
 * @module
 * Measures all sessions of a run. Repeats are interleaved, so that a machine that gets slower with time treats all patterns
 * alike. A session that other programs disturbed is measured again.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Progress, progressLine } from "../../local/command/progress-line.ts";
import { singleLoad } from "../numbers/load-numbers.ts";
import { mean } from "../numbers/quantile.ts";
import type { DiscoveredJourney } from "../plan/discover.ts";
import { type LabOptions, usualRepeats } from "../plan/options.ts";
import { drive, requestsAtMost, type SessionPlan, usersOf } from "../plan/plan.ts";
import { TIERS, type TierId } from "../protocol/tiers.ts";
import type { Session } from "../run-file/schema.ts";
import { AgainBudget } from "./again-budget.ts";
import { type FinishedSession, runSession } from "./run-session.ts";
import { LoadFailedError, type WantedLoad } from "./send-loads.ts";
import { settleDisk } from "./stack/settle-disk.ts";
import { requireAnswer, type Target } from "./target.ts";
import { undisturbed } from "./undisturbed.ts";

export interface PlannedSession {
  readonly journey: DiscoveredJourney;
  readonly repeat: number;
  readonly repeats: number;
  readonly plan: SessionPlan;
  readonly requestsAtMost: number;
}

export function planSessions(
  journeys: readonly DiscoveredJourney[],
  {
    tiers,
    vus,
    limit,
    hasWarmup,
    ...options
  }: Pick<LabOptions, "tiers" | "vus" | "limit" | "repeats"> & Pick<SessionPlan, "hasWarmup">,
): PlannedSession[] {
  const repeats = options.repeats ?? usualRepeats(journeys.length, !hasWarmup);
  return Array.from({ length: repeats }, (_, repeat) => repeat).flatMap((repeat) =>
    journeys.map((journey) => {
      const plan = {
        hasWarmup,
        tiers: repeat === 0 ? tiers : repeatedTiers(tiers),
        callersMax: vus,
        limit,
      };
      return { journey, repeat, repeats, plan, requestsAtMost: requestsAtMost(plan) };
    }),
  );
}

/** 50,000 requests of one caller take minutes for each pattern. They are sent once if lighter loads show how repeats differ. */
const repeatedTiers = (tiers: readonly TierId[]): readonly TierId[] =>
  tiers.length > 1 ? tiers.filter((tier) => tier !== "heavy") : tiers;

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
  // Measuring again would cost more than the user agreed to.
  const budget = new AgainBudget(plan.length, context.target.kind === "remote" ? 0 : undefined);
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
      const session = await undisturbed(attempt, budget, say);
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
  { journey, repeat, plan }: PlannedSession,
  { folder, ...context }: SessionsContext,
  progress: Progress,
  signal: AbortSignal,
): Promise<Session> {
  const { target } = context;
  await settleDisk();
  await target.restartWorker?.();
  const { session, notes, pages } = await runSession({
    ...context,
    journey,
    repeat,
    users: usersOf(plan),
    drive: (send) => drive(send, plan),
    isFreshProcess: target.restartWorker !== null,
    onProgress: (done, wanted) => progress.show(progressText(done, wanted)),
    signal,
  });
  store(folder, pages);
  if (session.failures.length > 0) for (const note of notes.slice(0, 5)) progress.note(note);
  return session;
}

function store(folder: string, pages: FinishedSession["pages"]): void {
  for (const { file, html } of pages) {
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, file), html);
  }
}

function progressText(done: number, { kind, callers, requests, perSecond }: WantedLoad): string {
  const count = (value: number) => Math.round(value).toLocaleString("en-US");
  switch (kind) {
    case null:
      return "warming up";
    case "response":
      return `${count(done)} of ${count(requests ?? 0)} requests, one caller`;
    case "capacity":
      return `${callers} callers`;
    case "steady":
      return `${count(perSecond ?? 0)} requests a second`;
  }
}

/** The text of the error is not stored: it may contain a path or an address. */
function withoutLoads(
  { journey, repeat }: PlannedSession,
  { isRefused }: LoadFailedError,
): Session {
  return {
    ...{ pattern: journey.meta.pattern, repeat, isFreshProcess: false, warmupRequests: 0 },
    ...{ loads: [], cost: [], stores: null, findings: [], resources: null, discarded: [] },
    failures: isRefused ? ["it refused the first requests, so no load could be sent"] : [],
    doubts: isRefused ? [] : ["k6 ended early, so no load has a result"],
  };
}

/** The result of one session as text for the terminal. */
function describeSession(
  session: Session,
  { repeat, repeats }: { readonly repeat: number; readonly repeats: number },
): string {
  const { pattern, loads, failures, doubts } = session;
  const response = loads.findLast(({ kind }) => kind === "response");
  const meanMs = response === undefined ? null : mean(response.requests.durationUs) / 1_000;
  const rates = loads
    .filter(({ kind, requests }) => kind === "capacity" && requests.durationUs.length > 0)
    .map((load) => singleLoad(load).perSecond);
  const most = Math.max(0, ...rates);
  const parts = [
    `  ${pattern.padEnd(20)} repeat ${repeat + 1} of ${repeats}`,
    meanMs === null ? "" : `one caller ${meanMs.toFixed(2)} ms`,
    most === 0 ? "" : `at most ${Math.round(most).toLocaleString("en-US")}/s`,
  ];
  const reasons = [...failures, ...doubts].map((reason) => `\n    ${reason}`);
  return parts.filter((part) => part !== "").join("   ") + reasons.join("");
}
