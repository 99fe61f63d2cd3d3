/** @module Estimates how long a run against a deployment takes, which is mostly a number of sequential requests. */
import { sumBy } from "../statistics/load-numbers.ts";
import { type PlannedSession, requestCount, throughputDurationMs } from "./plan.ts";

/** What the Worker, its stores and the wait for the next round typically add to a round trip. */
export const PROCESSING_MS = 15;
/** Setup, verification and clean-up send this many requests at a time. */
const BATCH_SIZE = 6;
/** `overheadRequests` is an upper bound. A journey typically writes, reads and deletes no more than 500 keys. */
const TYPICAL_OVERHEAD_MAX = 1_500;
const SETUP_SHARE = 1 / 3;
/** The round trips for which a run states its duration before it has sent anything. */
const STATED_ROUND_TRIPS_MS = [60, 230];

/** The phases of sessions that are measured together. They overlap, so the longest counts. */
export function estimateStep(sessions: readonly PlannedSession[], responseMs: number) {
  const longest = (of: (session: PlannedSession) => number) => Math.max(0, ...sessions.map(of));
  const overhead = longest(({ journey }) => journey.meta.overheadRequests);
  const overheadMs = (Math.min(overhead, TYPICAL_OVERHEAD_MAX) / BATCH_SIZE) * responseMs;
  const loadMs = longest((session) =>
    session.kind === "throughput"
      ? throughputDurationMs(session, responseMs)
      : requestCount(session.tiers) * responseMs,
  );
  return { loadMs, afterLoadMs: overheadMs * (1 - SETUP_SHARE), totalMs: loadMs + overheadMs };
}

export function estimateDurationMs(
  sessions: readonly PlannedSession[],
  responseMs: number,
): number {
  const names = new Set(sessions.map(({ group }) => group));
  const steps = [...names].map((name) => sessions.filter(({ group }) => group === name));
  return sumBy(steps, (step) => estimateStep(step, responseMs).totalMs);
}

export const minutesText = (ms: number): string => `${Math.max(1, Math.round(ms / 60_000))} min`;

export function describeDuration(sessions: readonly PlannedSession[]): string {
  const durations = STATED_ROUND_TRIPS_MS.map(
    (ms) =>
      `about ${minutesText(estimateDurationMs(sessions, ms + PROCESSING_MS))} with a round trip of ${ms} ms`,
  );
  return `It takes ${durations.join(", or ")}. Stores that are far from the Worker add to that.`;
}
