/**
 * @module
 * The selection guide: which pattern for which job, and why.
 *
 * 1. Which patterns can do a job is knowledge about them (`jobs.ts`). Which of them is best is decided by measured numbers.
 * 2. A pattern that failed in the run is never recommended. It heads `avoid`, and the others are ranked as without it.
 * 3. Patterns that the run cannot tell apart share a rank.
 */
import type { Results } from "../numbers/results.ts";
import { adviceOf } from "./advice.ts";
import { patternsToAvoid } from "./avoid.ts";
import { rankNeeds, rankReliability } from "./needs.ts";
import { watchOf } from "./watch.ts";

export type Guide = ReturnType<typeof guideOf>;

/** The same results always give the same guide. */
export function guideOf(results: Results) {
  // A run that was stopped has patterns without any load.
  const patterns = results.patterns.filter(
    ({ answers, failures }) => answers > 0 || failures.length > 0,
  );
  return {
    jobs: adviceOf(patterns),
    avoid: patternsToAvoid(results),
    needs: rankNeeds(patterns),
    reliability: rankReliability(patterns),
    // Times and rates of a local stack say nothing about production.
    watch: results.isDeployment ? patterns.flatMap(watchOf) : [],
  };
}
