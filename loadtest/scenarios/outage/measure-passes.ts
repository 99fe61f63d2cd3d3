/**
 * @module
 * Measures the passes in order, and then retries the disturbed ones, so that a brief stall does not invalidate the whole
 * run.
 */
import { type MeasuredStep, remeasureDisturbed } from "../../runner/remeasure.ts";
import type { OutageSeries } from "./record.ts";
import { judgeOutage } from "./verdict.ts";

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
      verdicts: () => (hasOnlyDisturbances(allSeries()) ? [judgeOutage(series)] : []),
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

/** A retry must not hide what a busy machine cannot explain, such as a lost write or a pattern that never recovered. */
function hasOnlyDisturbances(series: readonly OutageSeries[]): boolean {
  const { failures, doubts, disturbances = [] } = judgeOutage(series);
  return failures.length === 0 && doubts.every((doubt) => disturbances.includes(doubt));
}
