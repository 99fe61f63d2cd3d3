/** @module Estimates the time left in a run against a deployment, from the pace of its slowest pattern so far. */
import { estimateDurationMs, estimateStep, PROCESSING_MS } from "../plan/duration.ts";
import { type PlannedSession, requestCount } from "../plan/plan.ts";

/** The round trip that was measured before the run counts as much as this many of the run's requests. */
const ROUND_TRIP_WEIGHT = 10;

export class DeploymentPace {
  readonly #nowMs: () => number;
  readonly #measured: { requests: number; ms: number };
  #waiting: readonly PlannedSession[];
  #step: readonly PlannedSession[] = [];
  /** How much of the step's single-caller load was done when it last advanced. */
  #last = { share: 0, atMs: 0 };
  #setupMs = 0;

  constructor(sessions: readonly PlannedSession[], roundTripMs: number, nowMs: () => number) {
    this.#waiting = sessions;
    this.#nowMs = nowMs;
    const ms = ROUND_TRIP_WEIGHT * (roundTripMs + PROCESSING_MS);
    this.#measured = { requests: ROUND_TRIP_WEIGHT, ms };
  }

  begin(step: readonly PlannedSession[]): void {
    this.#step = step;
    this.#waiting = this.#waiting.filter(({ group }) => group !== step[0]?.group);
    this.#last = { share: 0, atMs: this.#nowMs() };
  }

  /** @param share how much of its load the slowest pattern has sent, from 0 to 1 */
  update(share: number): void {
    const requests = requestCount(this.#step[0]?.tiers ?? []) * (share - this.#last.share);
    if (requests <= 0) return;
    const atMs = this.#nowMs();
    // The time until the first responses includes the setup.
    if (this.#last.share > 0) {
      this.#measured.requests += requests;
      this.#measured.ms += atMs - this.#last.atMs;
    } else this.#setupMs = atMs - this.#last.atMs;
    this.#last = { share, atMs };
  }

  leftMs(): number {
    const responseMs = this.#measured.ms / this.#measured.requests;
    const { loadMs, afterLoadMs, totalMs } = estimateStep(this.#step, responseMs);
    const { share, atMs } = this.#last;
    // Verifying and deleting the data takes at least as long as writing it did.
    const endMs = Math.max(afterLoadMs, this.#setupMs);
    const stepMs = share === 0 ? totalMs : loadMs * (1 - share) + endMs;
    // However long the setup takes, the requests of a tier are still to come.
    const leastMs = this.#step[0]?.kind === "throughput" ? 0 : loadMs * (1 - share);
    return (
      Math.max(leastMs, stepMs - (this.#nowMs() - atMs)) +
      estimateDurationMs(this.#waiting, responseMs)
    );
  }
}
