/** @module Measures the scenarios of a run, one after another, and stores each as soon as it has ended. */
import { throwIfStopped } from "../../local/command-support/stop-signals.ts";
import type { Journal } from "../run-file/journal.ts";
import type { ScenarioId, Scenarios } from "../run-file/scenarios.ts";
import { measureDistance } from "./distance/measure.ts";
import { measureHotKey } from "./hot-key/measure.ts";
import { measureOutage } from "./outage/measure.ts";
import type { ScenarioAttempt, ScenarioContext } from "./scenario.ts";

const MEASURE: {
  readonly [Id in ScenarioId]: (attempt: ScenarioAttempt) => Promise<NonNullable<Scenarios[Id]>>;
} = { outage: measureOutage, distance: measureDistance, "hot-key": measureHotKey };

export async function measureScenarios(
  ids: readonly ScenarioId[],
  journal: Journal,
  context: ScenarioContext,
  onBegin: (id: ScenarioId) => void,
): Promise<void> {
  for (const id of ids) {
    throwIfStopped(context.signal);
    const earlierAttempts = journal.beginScenario(id);
    onBegin(id);
    const runId = `${context.runId}-${id}-${earlierAttempts}`;
    const onDiscard = (reason: string) => {
      context.log(`  Measuring again, because ${reason}`);
      journal.discard(reason);
      journal.beginScenario(id);
    };
    const record = await MEASURE[id]({ ...context, runId, onDiscard });
    journal.keepScenario(id, record);
    for (const { pattern, reason } of record.failures) context.log(`  ${pattern}: ${reason}`);
    for (const doubt of record.doubts) context.log(`  ${doubt}`);
  }
}
