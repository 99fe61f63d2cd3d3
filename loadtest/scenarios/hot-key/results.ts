/** @module What the hot-key scenario shows for each pattern. */
import { PATTERNS, type PatternId } from "../../../shared/patterns.ts";
import { type Estimate, estimateFromRepeats } from "../../statistics/interval.ts";
import { sumBy } from "../../statistics/load-numbers.ts";
import {
  isHotPattern,
  type OperationKind,
  operationOf,
  type Subject,
  subjectName,
  subjectsOf,
} from "./operations.ts";
import type { HotKeyMeasurement, Repeat } from "./record.ts";

export interface HotKeyResult extends Omit<Subject, "pattern"> {
  readonly pattern: PatternId;
  /** What each caller does, such as `increments a counter with update`. */
  readonly operation: string;
  readonly callers: number;
  readonly isolates: number;
  readonly delayMs: number;
  /** Successful updates per second, of all callers together. */
  readonly perSecond: Estimate;
  /** The longest time that one call took, whether or not it succeeded. */
  readonly longestWaitMs: number;
  readonly updates: number;
  readonly failedCalls: number;
  /** How often callers got in each other's way, and how that shows, such as `retries after a rejected write`. */
  readonly conflicts: number;
  readonly conflictLabel: string;
  readonly lostUpdates: number;
  /** The pattern's results with `increment`, or with one caller per isolate. Absent if there are none. */
  readonly variants?: readonly HotKeyResult[];
}

const CONFLICT_LABELS: Readonly<Record<OperationKind, string>> = {
  optimistic: "retries after a rejected write",
  lock: "calls that queued behind another isolate",
  atomic: "calls that interleaved with another isolate's",
};

export function computeHotKeyResults(record: HotKeyMeasurement): HotKeyResult[] {
  const patterns = PATTERNS.map(({ id }) => id).filter(isHotPattern);
  return patterns.flatMap((pattern) => {
    const [main, ...variants] = subjectsOf(pattern).flatMap(
      (subject) => computeResult(record, subject) ?? [],
    );
    return main === undefined ? [] : { ...main, ...(variants.length > 0 && { variants }) };
  });
}

export const withVariants = (result: HotKeyResult): HotKeyResult[] => [
  result,
  ...(result.variants ?? []),
];

export const repeatsOf = (
  { repeats }: HotKeyMeasurement,
  subject: Subject | HotKeyResult,
): Repeat[] => repeats.filter((repeat) => subjectName(repeat) === subjectName(subject));

function computeResult(record: HotKeyMeasurement, subject: Subject): HotKeyResult | null {
  const repeats = repeatsOf(record, subject);
  if (repeats.length === 0) return null;
  const { kind, description } = operationOf(subject);
  const calls = repeats.flatMap(callsOf);
  const updates = calls.filter(isAcknowledged).length;
  return {
    ...subject,
    operation: description,
    callers: record.callers,
    isolates: subject.isSpread ? record.callers : record.isolates,
    delayMs: record.delayMs,
    perSecond: estimateFromRepeats(repeats.map(updatesPerSecond)),
    longestWaitMs: calls.reduce((longest, { waitMs }) => Math.max(longest, waitMs), 0),
    updates,
    failedCalls: calls.length - updates,
    conflicts:
      kind === "optimistic"
        ? sumBy(calls, ({ rejections }) => rejections)
        : sumBy(repeats, countInterleavedCalls),
    conflictLabel: CONFLICT_LABELS[kind],
    lostUpdates: sumBy(repeats, countLostUpdates),
  };
}

type Call = { readonly [Column in keyof Repeat["calls"]]: number };

const callsOf = ({ calls }: Repeat): Call[] =>
  calls.value.map((value, index) => ({
    value,
    isolate: calls.isolate[index] ?? 0,
    startMs: calls.startMs[index] ?? 0,
    waitMs: calls.waitMs[index] ?? 0,
    rejections: calls.rejections[index] ?? 0,
  }));

const isAcknowledged = ({ value }: Call): boolean => value > 0;
const endMs = ({ startMs, waitMs }: Call): number => startMs + waitMs;

export const acknowledgedCalls = (repeat: Repeat): Call[] => callsOf(repeat).filter(isAcknowledged);

/** Leaves out the calls that ended late, because fewer and fewer callers competed with them. */
function updatesPerSecond(repeat: Repeat): number {
  const inTime = acknowledgedCalls(repeat).filter((call) => endMs(call) <= repeat.durationMs);
  return (1_000 * inTime.length) / repeat.durationMs;
}

/**
 * An update is lost if the final counter is too low for it, or if another update returned the same value. The second
 * test also finds a loss that a failed but applied call hides from the first.
 */
function countLostUpdates(repeat: Repeat): number {
  const values = acknowledgedCalls(repeat).map(({ value }) => value);
  return values.length - Math.min(repeat.finalValue, new Set(values).size);
}

/** Counts the calls that were in progress together with the preceding update, which came from another isolate. */
function countInterleavedCalls(repeat: Repeat): number {
  const inOrder = acknowledgedCalls(repeat).toSorted((a, b) => a.value - b.value);
  return inOrder.filter((call, index) => {
    const previous = inOrder[index - 1];
    return previous && previous.isolate !== call.isolate && call.startMs < endMs(previous);
  }).length;
}
