/** @module Measures a run's sessions and then its scenarios, and keeps the user informed meanwhile. */
import type { LabOptions } from "./plan/options.ts";
import type { PlannedSession } from "./plan/plan.ts";
import { needsMeasuring } from "./plan/resume.ts";
import { buildGuideForRun } from "./recommendations/guide.ts";
import { rankingLines } from "./report/terminal-summary.ts";
import type { Journal } from "./run-file/journal.ts";
import type { Run } from "./run-file/schema.ts";
import { RunProgress } from "./runner/run-progress.ts";
import { measureSessions } from "./runner/sessions.ts";
import type { Target } from "./runner/target.ts";
import { measureScenarios } from "./scenarios/measure-scenarios.ts";
import type { ScenarioContext } from "./scenarios/scenario.ts";

interface Steps extends Pick<LabOptions, "isQuick" | "scenarios"> {
  readonly plan: readonly PlannedSession[];
  /** The sessions of the plan that have no final result yet. */
  readonly open: readonly PlannedSession[];
  /** `null` if no session is open. */
  readonly target: Target | null;
  /** The shortest round trip to the target, or 0 if it is negligible. */
  readonly roundTripMs: number;
  readonly folder: string;
  readonly journal: Journal;
}

export async function measureSteps(steps: Steps, context: ScenarioContext): Promise<void> {
  const { plan, open, target, journal } = steps;
  const { generator, journeys, signal } = context;
  const scenarios = steps.scenarios.filter((id) => needsMeasuring(journal.getScenario(id)));
  const progress = new RunProgress({
    sessions: open,
    scenarios,
    patterns: journeys.length,
    roundTripMs: target?.kind === "remote" ? steps.roundTripMs : undefined,
  });
  const log = (line: string) => {
    progress.clear();
    context.log(line);
  };
  let isRankingDue = journeys.length > 1;
  const beforeStep = () => {
    if (isRankingDue) isRankingDue = !printRanking(journal.saved, log);
  };
  try {
    if (target !== null)
      await measureSessions(
        plan,
        { ...context, ...steps, target, progress, beforeStep },
        log,
        signal,
      );
    // Each scenario starts its own stack in the same folder.
    await target?.close();
    await measureScenarios(scenarios, journal, { ...context, log }, (id) => {
      generator.close();
      beforeStep();
      progress.beginScenario(id);
    });
  } finally {
    progress.end();
    generator.close();
  }
}

/** Prints the ranking of an unfinished run, and returns whether it has one. */
export function printRanking(run: Run, log: (line: string) => void): boolean {
  const lines = rankingLines(buildGuideForRun(run));
  if (lines.length > 0) log(["", ...lines].join("\n"));
  return lines.length > 0;
}
