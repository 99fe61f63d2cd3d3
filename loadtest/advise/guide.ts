/**
 * @module
 * The selection guide: which pattern for which job, and why.
 *
 * 1. Which patterns can do a job is knowledge about them (`jobs.ts`). Which of them is best is decided by measured numbers.
 * 2. A pattern that failed in the run is never recommended. It heads `avoid`, and the others are ranked as without it.
 * 3. Patterns that the run cannot tell apart share a rank.
 */
import { compareRuns } from "../numbers/compare.ts";
import { type Results, resultsOf } from "../numbers/results.ts";
import type { Run } from "../run-file/schema.ts";
import { adviceOf } from "./advice.ts";
import { patternsToAvoid } from "./avoid.ts";
import { rankNeeds, rankReliability } from "./needs.ts";
import { watchOf } from "./watch.ts";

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
