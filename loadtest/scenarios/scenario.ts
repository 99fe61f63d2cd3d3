/** @module What a scenario needs from the lab. Each scenario starts its own stack, because it disturbs or alters it. */
import type { DiscoveredJourney } from "../plan/discover.ts";
import type { Generator } from "../runner/generators/generator.ts";

export interface ScenarioContext {
  /** The patterns to measure. */
  readonly journeys: readonly DiscoveredJourney[];
  readonly generator: Generator;
  /** Unique to this attempt. */
  readonly runId: string;
  readonly seed: number;
  readonly log: (line: string) => void;
  /** Aborting stops everything that the scenario started, and makes it throw `RunStoppedError`. */
  readonly signal: AbortSignal;
}

export interface ScenarioAttempt extends ScenarioContext {
  /** Called when the scenario discards a part of its results, to measure that part again. */
  readonly onDiscard: (reason: string) => void;
}
