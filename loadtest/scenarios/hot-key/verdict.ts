/** @module Decides whether a pattern broke its guarantee on the hot key, and whether the measurement can be trusted. */
import { operationOf, subjectName } from "./operations.ts";
import type { HotKeyMeasurement, HotKeyRecord, Repeat } from "./record.ts";
import {
  acknowledgedCalls,
  computeHotKeyResults,
  type HotKeyResult,
  repeatsOf,
  withVariants,
} from "./results.ts";

export function judgeHotKey(measurement: HotKeyMeasurement): HotKeyRecord {
  const judged = computeHotKeyResults(measurement)
    .flatMap(withVariants)
    .map((result) => ({ result, repeats: repeatsOf(measurement, result) }));
  return {
    ...measurement,
    failures: judged.flatMap(({ result, repeats }) =>
      findFailures(result, repeats).map((reason) => ({ pattern: result.pattern, reason })),
    ),
    doubts: judged.flatMap(({ result, repeats }) =>
      findDoubts(result, repeats).map((doubt) => `${subjectName(result)}: ${doubt}`),
    ),
  };
}

function findFailures({ lostUpdates, updates }: HotKeyResult, repeats: Repeat[]): string[] {
  const successions = repeats.flatMap(lockSuccessions);
  return [
    lostUpdates > 0 && `${lostUpdates} of ${updates} acknowledged updates were lost.`,
    repeats.some(isOvercounted) && "The counter is higher than the number of calls explains.",
    successions.some(([first, next]) => next.fromMs < first.toMs) &&
      "Two callers held the lock at the same time.",
    successions.some(([first, next]) => next.fence <= first.fence) &&
      "A later holder of the lock did not get a higher fencing token.",
  ].filter((reason) => reason !== false);
}

function findDoubts(result: HotKeyResult, repeats: Repeat[]): string[] {
  return [
    repeats.some((repeat) => acknowledgedCalls(repeat).length === 0) &&
      "In one round, no update succeeded.",
    result.conflicts === 0 &&
      `There were no ${result.conflictLabel}, so the key was not contended.`,
    repeats.some((repeat) => !wasDelayed(repeat, result)) &&
      `The stores were not ${result.delayMs} ms away for every call.`,
  ].filter((doubt) => doubt !== false);
}

function isOvercounted(repeat: Repeat): boolean {
  const unknown = repeat.errors.filter(({ mayHaveApplied }) => mayHaveApplied);
  return repeat.finalValue > acknowledgedCalls(repeat).length + unknown.length;
}

/** Pairs each turn with the lock with the next one. */
function lockSuccessions({ holds }: Repeat) {
  const inOrder = holds.toSorted((a, b) => a.fromMs - b.fromMs);
  return inOrder.flatMap((first, index) => {
    const next = inOrder[index + 1];
    return next === undefined ? [] : [[first, next] as const];
  });
}

/** Timers can fire slightly early, by the caller's clock. */
const DELAY_SHARE_MIN = 0.8;

/** Every update waits for at least one call to a store, which the optimistic updates of one isolate can share. */
function wasDelayed(repeat: Repeat, { callers, isolates, delayMs }: HotKeyResult): boolean {
  const calls = acknowledgedCalls(repeat);
  const sharersMax = operationOf(repeat).kind === "optimistic" ? Math.ceil(callers / isolates) : 1;
  return (
    repeat.delayedCalls >= Math.max(1, calls.length / sharersMax) &&
    calls.every(({ waitMs }) => waitMs >= DELAY_SHARE_MIN * delayMs)
  );
}
