/** @module Sixteen callers, far from the stores, want one key. They share three isolates, or have one each. */
import { throwIfStopped } from "../../../local/command-support/stop-signals.ts";
import { seededRandom } from "../../../shared/kernel/seeded-random.ts";
import { shuffle } from "../../runner/interleaving/rounds.ts";
import { type OwnStackOptions, startOwnStack } from "../../runner/stack/own-stack.ts";
import { DISTANCE_MS, type FarWorker, startFarWorker } from "../far-worker.ts";
import type { ScenarioContext } from "../scenario.ts";
import { runCallers } from "./callers.ts";
import {
  isHotPattern,
  type OperationKind,
  operationOf,
  type Subject,
  subjectName,
  subjectsOf,
} from "./operations.ts";
import type { HotKeyRecord, Repeat } from "./record.ts";
import { computeHotKeyResults, type HotKeyResult, withVariants } from "./results.ts";
import { judgeHotKey } from "./verdict.ts";

const SETUP = { callers: 16, isolates: 3, delayMs: DISTANCE_MS };

const isolatesOf = ({ isSpread }: Subject) => (isSpread ? SETUP.callers : SETUP.isolates);

interface HotKeyPlan extends Pick<OwnStackOptions, "dataDir"> {
  readonly rounds: number;
  readonly durationMs: Readonly<Record<OperationKind, number>>;
}

/** Optimistic updates get the most time, because their rate varies most and a starved caller takes time to show. */
const FULL_PLAN: HotKeyPlan = {
  rounds: 4,
  durationMs: { optimistic: 2_500, lock: 2_000, atomic: 1_000 },
};

type Context = Pick<ScenarioContext, "journeys" | "seed" | "log" | "signal">;

export async function measureHotKey(
  context: Context,
  plan: HotKeyPlan = FULL_PLAN,
): Promise<HotKeyRecord> {
  const { journeys, log, signal } = context;
  const subjects = journeys
    .map(({ meta }) => meta.pattern)
    .filter(isHotPattern)
    .flatMap(subjectsOf);
  if (subjects.length === 0) return judgeHotKey({ ...SETUP, repeats: [] });
  await using stack = await startOwnStack(log, signal, { ...plan, isEmptied: true });
  try {
    const isolates = Math.max(...subjects.map(isolatesOf));
    await using worker = await startFarWorker(stack.startWorker, {
      ...SETUP,
      isolates,
      entry: "hot-key",
    });
    const repeats = await measureRepeats(worker, subjects, plan, context);
    const record = judgeHotKey({ ...SETUP, repeats });
    for (const result of computeHotKeyResults(record).flatMap(withVariants)) log(summarize(result));
    return record;
  } catch (error) {
    throwIfStopped(signal);
    throw error;
  }
}

/** Each round measures every subject once, in random order, so that a slow minute does not hit only one. */
async function measureRepeats(
  worker: FarWorker,
  subjects: readonly Subject[],
  plan: HotKeyPlan,
  { seed, log, signal }: Context,
): Promise<Repeat[]> {
  const run = (subject: Subject, load: { callers: number; durationMs: number }) => {
    const contest = { ...load, subject, key: crypto.randomUUID(), isolates: isolatesOf(subject) };
    return runCallers(worker, contest, signal);
  };
  // Warms up every isolate.
  for (const subject of subjects)
    await run(subject, { callers: isolatesOf(subject), durationMs: 300 });
  const random = seededRandom(seed);
  const repeats: Repeat[] = [];
  for (let round = 1; round <= plan.rounds; round += 1) {
    log(`  Round ${round} of ${plan.rounds}.`);
    for (const subject of shuffle(subjects, random)) {
      const durationMs = plan.durationMs[operationOf(subject).kind];
      repeats.push(await run(subject, { callers: SETUP.callers, durationMs }));
    }
  }
  return repeats;
}

function summarize(result: HotKeyResult): string {
  const { value, low, high } = result.perSecond;
  return (
    `  ${subjectName(result)}: ${value.toFixed(1)} updates/s (${low.toFixed(1)} to ${high.toFixed(1)}), ` +
    `longest wait ${result.longestWaitMs} ms, ${result.failedCalls} failed, ${result.lostUpdates} lost, ` +
    `${result.conflicts} ${result.conflictLabel}`
  );
}
