/**
 * @module
 * Alert thresholds derived from a run against a deployment. `docs/on-call.md` lists the thresholds that apply to every
 * deployment.
 */
import type { PatternId } from "../../shared/patterns.ts";
import { rateText, timeText } from "../statistics/format.ts";
import { atTargetUtilization, type PatternResult } from "../statistics/results.ts";

/** Alert when the P99 is this many times the measured value. Smaller changes are normal variation. */
const ALERT_FACTOR = 2;

/** Operations that wait for a message or a lock, whose duration therefore does not indicate speed. */
const BLOCKING_OPERATIONS: Readonly<Partial<Record<PatternId, readonly string[]>>> = {
  "line-streams": ["poll", "subscribe"],
  "distributed-lock": ["acquire"],
};

/** Returns the metrics of `GET /metrics` to monitor for a pattern, with their alert conditions. */
export function alertThresholds(result: PatternResult): { metric: string; alarm: string }[] {
  const steady = atTargetUtilization(result);
  if (steady === null || result.failures.length > 0) return [];
  const { id } = result.pattern;
  const rate = {
    metric: `rate of edge_kv_requests_total{pattern="${id}"}`,
    alarm: `above ${rateText(steady.perSecond)} for 5 minutes: 70 % of capacity`,
  };
  if (steady.p99Ms === null) return [rate];
  const waiting = BLOCKING_OPERATIONS[id];
  const without = waiting === undefined ? "" : `,operation!~"${waiting.join("|")}"`;
  const p99 = {
    metric: `P99 of edge_kv_request_duration_seconds{pattern="${id}"${without}}`,
    alarm: `above ${timeText(ALERT_FACTOR * steady.p99Ms.value)} for 5 minutes: twice this run's value`,
  };
  return [rate, p99];
}
