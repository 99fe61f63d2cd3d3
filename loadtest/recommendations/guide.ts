/**
 * @module
 * The selection guide: which pattern to use for which job, and why.
 *
 * 1. The patterns that can do a job are listed in `use-cases.ts`. The measurements decide which of them is best.
 * 2. A pattern that failed in the run is never recommended. It comes first in `avoid`, and the other patterns are
 *    ranked without it.
 * 3. `conclusions.ts` decides which differences in speed count.
 */

import type { PatternId } from "../../shared/patterns.ts";
import type { Run } from "../run-file/schema.ts";
import { compareRuns } from "../statistics/compare.ts";
import { quantileText, rateText, timeText } from "../statistics/format.ts";
import {
  atTargetUtilization,
  computeResults,
  type PatternResult,
  type Results,
} from "../statistics/results.ts";
import { buildAdvice } from "./advice.ts";
import { drawConclusions } from "./conclusions.ts";
import { patternsToAvoid } from "./patterns-to-avoid.ts";
import { rankReliability } from "./ranking.ts";

/** Alert when the tail latency is this many times the measured value. Smaller changes are normal variation. */
const ALERT_FACTOR = 2;

/** Operations that wait for a message or a lock, whose duration therefore does not indicate speed. */
const BLOCKING_OPERATIONS: Readonly<Partial<Record<PatternId, readonly string[]>>> = {
  "line-streams": ["poll", "subscribe"],
  "distributed-lock": ["acquire"],
};

export type Guide = ReturnType<typeof buildGuide>;

/**
 * Builds everything that the terminal, the report and the summaries show. The same run and baseline always give the
 * same guide.
 */
export const buildGuideForRun = (run: Run, baseline: Run | null = null): Guide =>
  buildGuide(computeResults(run), baseline && computeResults(baseline));

export function buildGuide(results: Results, baseline: Results | null = null) {
  // A stopped run may contain patterns that were never measured.
  const patterns = results.patterns.filter(
    ({ answers, failures }) => answers > 0 || failures.length > 0,
  );
  const conclusions = drawConclusions(results);
  return {
    results,
    conclusions,
    comparison: baseline && compareRuns(results, baseline),
    jobs: buildAdvice(conclusions.hasLoads ? patterns : [], conclusions),
    avoid: patternsToAvoid(results, conclusions),
    reliability: rankReliability(patterns),
    // Times and rates measured on a local stack do not apply to production.
    watch: (results.isDeployment && conclusions.isTrustworthy ? patterns : []).flatMap((result) => {
      const load = conclusions.hasSustained ? sustainedLoad(result, results) : steadyLoad(result);
      return load === null || result.failures.length > 0
        ? []
        : alertThresholds(result.pattern.id, load);
    }),
  };
}

/** A measured load from which alert thresholds are derived. `tailMs` is the response time at `quantile`. */
interface NormalLoad {
  readonly name: string;
  readonly perSecond: number;
  readonly quantile: number;
  readonly tailMs: number | null;
}

const sustainedLoad = ({ sustained }: PatternResult, { limit }: Results): NormalLoad | null =>
  sustained && {
    name: "the sustained rate",
    perSecond: sustained.perSecond,
    quantile: limit.quantile,
    tailMs: sustained.limitMs,
  };

/** For runs that did not measure a sustained rate. */
function steadyLoad(result: PatternResult): NormalLoad | null {
  const steady = atTargetUtilization(result);
  if (steady === null) return null;
  const tailMs = steady.p99Ms?.value ?? null;
  return { name: "70% of peak throughput", perSecond: steady.perSecond, quantile: 0.99, tailMs };
}

/**
 * Returns the metrics of `GET /metrics` to monitor for a pattern, with alert conditions derived from the run.
 * `docs/on-call.md` lists the thresholds that apply to every deployment.
 */
function alertThresholds(id: PatternId, load: NormalLoad): { metric: string; alarm: string }[] {
  const rate = {
    metric: `rate of edge_kv_requests_total{pattern="${id}"}`,
    alarm: `above ${rateText(load.perSecond)} for 5 minutes: ${load.name}`,
  };
  if (load.tailMs === null) return [rate];
  const blockingOperations = BLOCKING_OPERATIONS[id];
  const exclusion =
    blockingOperations === undefined ? "" : `,operation!~"${blockingOperations.join("|")}"`;
  const tail = {
    metric: `${quantileText(load.quantile)} of edge_kv_request_duration_seconds{pattern="${id}"${exclusion}}`,
    alarm: `above ${timeText(ALERT_FACTOR * load.tailMs)} for 5 minutes: twice this run's value`,
  };
  return [rate, tail];
}
