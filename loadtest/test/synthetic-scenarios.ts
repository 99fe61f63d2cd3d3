/** @module Synthetic results of the scenarios, for tests of how they are presented. They are not measurements. */
import type { PatternId } from "../../shared/patterns.ts";
import { KEY_VALUE_PATTERNS } from "../recommendations/use-cases.ts";
import type { OutageResult } from "../scenarios/outage/results.ts";
import type { Results } from "../statistics/results.ts";

export const withNarrowInterval = (value: number) => ({
  value,
  low: value * 0.99,
  high: value * 1.01,
});

/** The quorum is unaffected by a fault, the ring pauses for 3 s, and the others fail. */
function outage(pattern: PatternId, fault: OutageResult["fault"]): OutageResult {
  const slowestMs = pattern === "coordinator-ring" ? 3_000 : 40;
  const isStopped = pattern !== "coordinator-ring" && pattern !== "quorum-consistency";
  const calls = Array.from({ length: 1_000 }, (_, index) => ({
    atMs: index * 20,
    ms: index === 300 ? slowestMs : 2 + (index % 7),
    isOk: !(isStopped && index >= 250 && index < 500),
  }));
  return {
    pattern,
    fault,
    database: "one Redis database",
    perSecond: 50,
    faultStartMs: 5_000,
    faultEndMs: 10_000,
    calls,
    failedShare: isStopped ? 1 : 0,
    disturbedShare: isStopped ? 1 : 0,
    hasStopped: isStopped,
    slowestSuccessMs: slowestMs,
    normalAfterMs: isStopped ? 5_000 : 0,
    checkedWrites: 200,
    lostWrites: isStopped && fault === "wipe" ? 50 : 0,
    wrongResults: 0,
    isMachineBusy: false,
    note: null,
  };
}

/** With distant stores and on a hot key, each pattern of the run is slower than the one before it. */
export function syntheticScenarios({ patterns }: Results): Results["scenarios"] {
  const ids = patterns.map(({ pattern }) => pattern.id);
  const times = (ms: number) => ({
    readMs: withNarrowInterval(ms),
    writeMs: withNarrowInterval(2 * ms),
    meanMs: withNarrowInterval(ms),
  });
  return {
    outage: ids
      .filter((id) => id !== "bloom-sstable")
      .flatMap((id) => (["kill", "hang", "wipe"] as const).map((fault) => outage(id, fault))),
    distance: ids.map((pattern, index) => ({
      pattern,
      isCommonWorkload: KEY_VALUE_PATTERNS.includes(pattern),
      delayMs: 30,
      near: times(2),
      far: times(32 + 4 * index),
      roundTrips: { read: 1, write: 2 },
      usdPerMillion: 5,
      isMachineBusy: false,
    })),
    hotKey: ids.map((pattern, index) => ({
      pattern,
      operation: "increments a counter with update",
      callers: 16,
      isolates: 3,
      delayMs: 30,
      perSecond: withNarrowInterval(20 - index),
      longestWaitMs: 900,
      updates: 100,
      failedCalls: 0,
      conflicts: 70,
      conflictLabel: "rejected conditional writes",
      lostUpdates: 0,
    })),
  };
}
