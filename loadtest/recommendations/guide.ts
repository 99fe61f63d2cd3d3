/**
 * @module
 * The selection guide: which pattern for which job, and why.
 *
 * 1. Which patterns can do a job is knowledge about them (`use-cases.ts`). Which of them is best is decided by measured numbers.
 * 2. A pattern that failed in the run is never recommended. It heads `avoid`, and the others are ranked as without it.
 * 3. Patterns that the run cannot tell apart share a rank.
 */

import type { Run } from "../run-file/schema.ts";
import { compareRuns } from "../statistics/compare.ts";
import { type Results, resultsOf } from "../statistics/results.ts";
import { adviceOf } from "./advice.ts";
import { watchOf } from "./alert-thresholds.ts";
import { patternsToAvoid } from "./patterns-to-avoid.ts";
import { rankNeeds, rankReliability } from "./rank-by-need.ts";

export type Guide = ReturnType<typeof guideOf>;

/** All that terminal, report and summaries show. The same run and baseline always give the same guide. */
export const guideOfRun = (run: Run, baseline: Run | null = null): Guide =>
  guideOf(resultsOf(run), baseline && resultsOf(baseline));

export function guideOf(results: Results, baseline: Results | null = null) {
  // A run that was stopped has patterns without any load.
  const patterns = results.patterns.filter(
    ({ answers, failures }) => answers > 0 || failures.length > 0,
  );
  return {
    results,
    comparison: baseline && compareRuns(results, baseline),
    jobs: adviceOf(patterns),
    avoid: patternsToAvoid(results),
    needs: rankNeeds(patterns),
    reliability: rankReliability(patterns),
    // Times and rates of a local stack say nothing about production.
    watch: results.isDeployment ? patterns.flatMap(watchOf) : [],
  };
}
