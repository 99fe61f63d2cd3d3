/**
 * @module
 * The selection guide: which pattern to use for which job, and why.
 *
 * 1. The patterns that can do a job are listed in `use-cases.ts`. The measurements decide which of them is best.
 * 2. A pattern that failed in the run is never recommended. It comes first in `avoid`, and the other patterns are
 *    ranked without it.
 * 3. Patterns whose results are statistically indistinguishable share a rank.
 */

import type { Run } from "../run-file/schema.ts";
import { compareRuns } from "../statistics/compare.ts";
import { computeResults, type Results } from "../statistics/results.ts";
import { buildAdvice } from "./advice.ts";
import { alertThresholds } from "./alert-thresholds.ts";
import { patternsToAvoid } from "./patterns-to-avoid.ts";
import { rankNeeds, rankReliability } from "./rank-by-need.ts";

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
  return {
    results,
    comparison: baseline && compareRuns(results, baseline),
    jobs: buildAdvice(patterns),
    avoid: patternsToAvoid(results),
    needs: rankNeeds(patterns),
    reliability: rankReliability(patterns),
    // Times and rates measured on a local stack do not apply to production.
    watch: results.isDeployment ? patterns.flatMap(alertThresholds) : [],
  };
}
