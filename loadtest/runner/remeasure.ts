/** @module Measures disturbed steps again once all steps have run, by which time the machine may be quiet again. */
import { sumBy } from "../statistics/load-numbers.ts";

/** The time allowed for measuring again, as a fraction of the time that all first attempts took. */
const BUDGET_SHARE = 0.25;

interface Verdict {
  readonly failures: readonly unknown[];
  readonly disturbances?: readonly string[] | undefined;
}

export interface MeasuredStep {
  /** The duration of the first attempt. */
  readonly durationMs: number;
  /** The verdicts on the latest attempt. */
  verdicts(): readonly Verdict[];
  /** Returns the duration of the attempt. */
  measureAgain(): Promise<number>;
}

/** A result with a failure does not count, because a busy machine may expose a bug that a quiet one hides. */
const isDisturbed = ({ failures, disturbances = [] }: Verdict): boolean =>
  failures.length === 0 && disturbances.length > 0;

/** Gives up as soon as the budget does not cover all disturbed steps, because the run can then no longer become valid. */
export async function remeasureDisturbed(steps: readonly MeasuredStep[]): Promise<void> {
  const totalMs = (some: readonly MeasuredStep[]) => sumBy(some, ({ durationMs }) => durationMs);
  let budgetMs = totalMs(steps) * BUDGET_SHARE;
  for (;;) {
    const disturbed = steps.filter((step) => step.verdicts().some(isDisturbed));
    if (disturbed[0] === undefined || totalMs(disturbed) > budgetMs) return;
    budgetMs -= await disturbed[0].measureAgain();
  }
}
