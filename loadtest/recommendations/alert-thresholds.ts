/**
 * @module
 * Alert thresholds derived from a run against a deployment. Those that hold for every deployment are in
 * `docs/on-call.md`.
 */
import type { PatternId } from "../../shared/patterns.ts";
import { rateText, timeText } from "../statistics/format.ts";
import { atWork, type PatternResult } from "../statistics/results.ts";

/** A P99 so many times as long as in the run is an alarm. Below that it varies by itself. */
const ALARM_FACTOR = 2;

/** These wait for a message or a lock, so their time says nothing about speed. */
const WAITING: Readonly<Partial<Record<PatternId, readonly string[]>>> = {
  "line-streams": ["poll", "subscribe"],
  "distributed-lock": ["acquire"],
};

/** Metrics of `GET /metrics`, and when to be alarmed. */
export function watchOf(result: PatternResult): { metric: string; alarm: string }[] {
  const steady = atWork(result);
  if (steady === null || result.failures.length > 0) return [];
  const { id } = result.pattern;
  const rate = {
    metric: `rate of edge_kv_requests_total{pattern="${id}"}`,
    alarm: `above ${rateText(steady.perSecond)} for 5 minutes: 70 % of capacity`,
  };
  if (steady.p99Ms === null) return [rate];
  const waiting = WAITING[id];
  const without = waiting === undefined ? "" : `,operation!~"${waiting.join("|")}"`;
  const p99 = {
    metric: `P99 of edge_kv_request_duration_seconds{pattern="${id}"${without}}`,
    alarm: `above ${timeText(ALARM_FACTOR * steady.p99Ms.value)} for 5 minutes: twice this run's value`,
  };
  return [rate, p99];
}
