/**
 * @module
 * Measures the passes in order, and then retries the disturbed ones, so that a brief stall does not invalidate the whole
 * run.
 */
import { type MeasuredStep, remeasureDisturbed } from "../../runner/remeasure.ts";
import type { OutageSeries } from "./record.ts";
import { toResult } from "./results.ts";
import { judgeOutage, needsOperator } from "./verdict.ts";

interface PlannedPass {
  /** How long it sends calls, without the startup, warm-up and read-back. */
  readonly durationMs: number;
  measure(): Promise<OutageSeries[]>;
}

/** Returns the last attempt at each pass. */
export async function measurePasses(
  passes: readonly PlannedPass[],
  beforeRetry: (reason: string) => Promise<void>,
): Promise<OutageSeries[]> {
  const steps: (MeasuredStep & { series(): OutageSeries[] })[] = [];
  const allSeries = () => steps.flatMap((step) => step.series());
  for (const { durationMs, measure } of passes) {
    let series = await measure();
    steps.push({
      durationMs,
      series: () => series,
      // A retry must not hide a lost write, or a pattern that never recovered.
      verdicts: () =>
        hasOnlyDisturbances(allSeries()) && series.every(endedAsExpected)
          ? [judgeOutage(series)]
          : [],
      async measureAgain() {
        await beforeRetry(judgeOutage(series).doubts.join("; "));
        series = await measure();
        return durationMs;
      },
    });
  }
  await remeasureDisturbed(steps);
  return allSeries();
}

const endedAsExpected = (series: OutageSeries): boolean =>
  needsOperator(series) || toResult(series).normalAfterMs !== null;

function hasOnlyDisturbances(series: readonly OutageSeries[]): boolean {
  const { failures, doubts, disturbances = [] } = judgeOutage(series);
  return failures.length === 0 && doubts.every((doubt) => disturbances.includes(doubt));
}
