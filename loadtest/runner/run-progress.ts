/**
 * @module
 * Shows the current step of a run, the elapsed time, and an estimate of the time left. A terminal gets one line that is
 * updated every second. Otherwise, each step prints a line, and a long step another one every minute.
 */
import { minutesText } from "../plan/duration.ts";
import { maxRequestCount, type PlannedSession } from "../plan/plan.ts";
import type { ScenarioId } from "../run-file/scenarios.ts";
import { sumBy } from "../statistics/load-numbers.ts";
import { DeploymentPace } from "./deployment-pace.ts";

/** Rough durations on two cores. Only the first estimate relies on them, because the run's own pace corrects them. */
const TYPICAL_MS = { request: 2.5, throughput: 24_000, peak: 14_000 } as const;
/** A scenario's duration per pattern, which hardly depends on the machine. */
const SCENARIO_MS: Readonly<Record<ScenarioId, number>> = {
  outage: 42_000,
  distance: 20_000,
  "hot-key": 25_000,
};
/** The typical pace counts as much as this time of the run's own, so that a slow start does not skew the estimate. */
const TYPICAL_PACE_WEIGHT_MS = 60_000;
const INTERVAL_MS = { terminal: 1_000, plain: 60_000 } as const;
const CLEAR_LINE = "\r\x1b[K";

const typicalMs = (sessions: readonly PlannedSession[]): number =>
  sumBy(sessions, (session) =>
    session.kind === "throughput" || session.kind === "peak"
      ? TYPICAL_MS[session.kind]
      : maxRequestCount(session) * TYPICAL_MS.request,
  );

interface Work {
  readonly sessions: readonly PlannedSession[];
  readonly scenarios: readonly ScenarioId[];
  readonly patterns: number;
  /** Given if the target is a deployment. */
  readonly roundTripMs?: number | undefined;
}

export class RunProgress {
  readonly #work: Work;
  readonly #out: NodeJS.WriteStream;
  readonly #elapsedMs: () => number;
  readonly #startMs: number;
  readonly #deployment: DeploymentPace | null;
  #timer: NodeJS.Timeout | undefined;
  #label = "";
  #detail = "";
  #stepMs = 0;
  #stepShare = 0;
  #doneMs = 0;
  #scenario: { readonly id: ScenarioId; readonly startMs: number } | null = null;

  constructor(
    work: Work,
    out: NodeJS.WriteStream = process.stderr,
    elapsedMs = () => performance.now(),
  ) {
    this.#work = work;
    this.#out = out;
    this.#elapsedMs = elapsedMs;
    this.#startMs = elapsedMs();
    const { sessions, roundTripMs } = work;
    this.#deployment =
      roundTripMs === undefined ? null : new DeploymentPace(sessions, roundTripMs, elapsedMs);
  }

  beginSessions(label: string, sessions: readonly PlannedSession[]): void {
    this.#doneMs += this.#stepMs;
    this.#stepMs = typicalMs(sessions);
    this.#deployment?.begin(sessions);
    this.#begin(label);
  }

  beginScenario(id: ScenarioId): void {
    this.#scenario = { id, startMs: this.#elapsedMs() };
    this.#begin(`${id} scenario`);
  }

  /** @param share how much of the step is done, from 0 to 1 */
  update(detail: string, share: number): void {
    this.#detail = `: ${detail}`;
    this.#stepShare = share;
    this.#deployment?.update(share);
  }

  /** Call this before printing anything else. */
  clear(): void {
    if (this.#out.isTTY) this.#out.write(CLEAR_LINE);
  }

  end(): void {
    clearInterval(this.#timer);
    this.clear();
  }

  #begin(label: string): void {
    this.end();
    this.#label = label;
    this.#detail = "";
    this.#stepShare = 0;
    this.#print();
    this.#timer = setInterval(
      () => this.#print(),
      INTERVAL_MS[this.#out.isTTY ? "terminal" : "plain"],
    );
  }

  #print(): void {
    const seconds = Math.floor(this.#elapsedMs() / 1_000);
    const elapsed = `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, "0")}`;
    const left = minutesText(this.#sessionsLeftMs() + this.#scenariosLeftMs());
    const line = `[${elapsed} elapsed, about ${left} left] ${this.#label}${this.#detail}`;
    const { isTTY, columns } = this.#out;
    this.#out.write(isTTY ? CLEAR_LINE + line.slice(0, (columns || 80) - 1) : `${line}\n`);
  }

  #sessionsLeftMs(): number {
    if (this.#scenario !== null) return 0;
    if (this.#deployment !== null) return this.#deployment.leftMs();
    const doneMs = this.#doneMs + this.#stepMs * this.#stepShare;
    const pace =
      (this.#elapsedMs() - this.#startMs + TYPICAL_PACE_WEIGHT_MS) /
      (doneMs + TYPICAL_PACE_WEIGHT_MS);
    // A step that is measured again goes beyond the plan.
    const totalMs = Math.max(typicalMs(this.#work.sessions), this.#doneMs + this.#stepMs);
    return (totalMs - doneMs) * pace;
  }

  #scenariosLeftMs(): number {
    const { scenarios, patterns } = this.#work;
    const current = this.#scenario;
    return sumBy(scenarios.slice(current === null ? 0 : scenarios.indexOf(current.id)), (id) => {
      const spentMs = id === current?.id ? this.#elapsedMs() - current.startMs : 0;
      return Math.max(0, SCENARIO_MS[id] * patterns - spentMs);
    });
  }
}
