/**
 * @module
 * Records a run while it is being measured. The run is saved before each attempt at a session, so a killed lab loses
 * only the attempt in progress, and the file records which attempt that was.
 *
 * Every attempt ends up either as a session or in `discarded`.
 */
import { validateRun } from "../checks/check-session.ts";
import type { PlannedSession } from "../plan/plan.ts";
import {
  SCENARIO_IDS,
  type ScenarioId,
  type ScenarioRecord,
  type Scenarios,
  scenarioProblems,
} from "./scenarios.ts";
import type { Fingerprint, Part, Run, Session } from "./schema.ts";

export type Step = Pick<PlannedSession, "step" | "name" | "isSdk">;

export const allSessions = ({ sessions, sdkSessions = [] }: Run): Session[] => [
  ...sessions,
  ...sdkSessions,
];

export class Journal {
  readonly #plan: readonly Step[];
  readonly #save: (run: Run) => void;
  readonly #sessions: Map<number | undefined, Session>;
  readonly #discarded: NonNullable<Run["discarded"]>;
  readonly #earlierParts: readonly Part[];
  #saved: Run;
  #part: Part;
  #scenarios: Scenarios | undefined;

  /** Starts a new part of `run`. A part is one invocation of the lab, so each `--resume` adds one. */
  constructor(
    run: Run,
    plan: readonly Step[],
    { calibrationMs, busyBefore }: Fingerprint,
    save: (run: Run) => void,
  ) {
    const { parts = [], discarded = [] } = run;
    this.#saved = run;
    this.#plan = plan;
    this.#save = save;
    this.#scenarios = run.scenarios;
    this.#sessions = new Map(allSessions(run).map((session) => [session.step, session]));
    const interruptedAttempts = parts.flatMap(({ measuring }, part) =>
      measuring === null ? [] : [{ ...measuring, part, reason: "the lab was killed" }],
    );
    this.#discarded = [...discarded, ...interruptedAttempts];
    this.#earlierParts = parts.map((part) =>
      part.state === "running" ? { ...part, state: "killed", measuring: null } : part,
    );
    const now = new Date().toISOString();
    this.#part = {
      startedAt: now,
      savedAt: now,
      state: "running",
      measuring: null,
      calibrationMs,
      busyBefore,
    };
  }

  /** The run as it was last saved. */
  get saved(): Run {
    return this.#saved;
  }

  getSession({ step }: Step): Session | undefined {
    return this.#sessions.get(step);
  }

  /**
   * Starts an attempt and saves the run. Returns the number of earlier attempts, across all parts.
   *
   * @param steps all sessions that the attempt may measure
   */
  begin({ step, name }: Step, steps: readonly number[] = [step]): number {
    this.#part = { ...this.#part, measuring: { step, name } };
    this.#write("is unfinished");
    return (
      this.#discarded.filter((attempt) => steps.includes(attempt.step)).length +
      steps.filter((one) => this.#sessions.has(one)).length
    );
  }

  /** Ends the attempt in progress with a result, which replaces any earlier result for this session. */
  keep({ step, name }: Step, session: Session): void {
    const replaced = this.#sessions.get(step);
    if (replaced !== undefined) {
      this.#discarded.push({
        step,
        name,
        part: replaced.part ?? 0,
        reason:
          replaced.doubts.join("; ") || "a session that it took turns with was measured again",
      });
    }
    this.#sessions.set(step, { ...session, step, part: this.#earlierParts.length });
    this.#part = { ...this.#part, measuring: null };
  }

  getScenario(id: ScenarioId): ScenarioRecord | undefined {
    return this.#scenarios?.[id];
  }

  /** Starts an attempt at a scenario and saves the run. Returns the number of earlier attempts. */
  beginScenario(id: ScenarioId): number {
    return this.begin(this.#scenarioStep(id)) + (this.getScenario(id) === undefined ? 0 : 1);
  }

  /** Ends the attempt in progress with a result, which replaces any earlier result for this scenario. */
  keepScenario(id: ScenarioId, record: ScenarioRecord): void {
    const replaced = this.getScenario(id);
    if (replaced !== undefined) this.discard(replaced.doubts.join("; "));
    this.#scenarios = { ...this.#scenarios, [id]: record };
    this.#part = { ...this.#part, measuring: null };
  }

  #scenarioStep(id: ScenarioId): Step {
    const step = this.#plan.length + SCENARIO_IDS.indexOf(id);
    return { step, name: `${id} scenario`, isSdk: false };
  }

  /** Ends the attempt at `planned` without a result. By default, that is the attempt in progress, if there is one. */
  discard(reason: string, planned?: Step): void {
    const measuring = planned ? { step: planned.step, name: planned.name } : this.#part.measuring;
    if (measuring !== null)
      this.#discarded.push({ ...measuring, part: this.#earlierParts.length, reason });
    this.#part = { ...this.#part, measuring: null };
  }

  /** Saves the run for the last time in this part, and returns it. */
  end(state: "finished" | "stopped" | "failed"): Run {
    const ending = { finished: null, stopped: "was stopped", failed: "failed" }[state];
    this.discard(`the run ${ending}`);
    this.#part = { ...this.#part, state };
    return this.#write(ending);
  }

  /** Saves the run. If sessions may be missing, `ending` completes the sentence "the run …". */
  #write(ending: string | null): Run {
    const listSessions = (isSdk: boolean) =>
      this.#plan.flatMap((step) => (step.isSdk === isSdk && this.getSession(step)) || []);
    const [sessions, sdkSessions] = [listSessions(false), listSessions(true)];
    const unfinished = ending && `the run ${ending} after ${this.#progressText()}`;
    const reasons = [
      ...validateRun([...sessions, ...sdkSessions], unfinished).reasons,
      ...scenarioProblems(this.#scenarios),
    ];
    const run: Run = {
      ...this.#saved,
      sessions,
      sdkSessions,
      ...(this.#scenarios && { scenarios: this.#scenarios }),
      parts: [...this.#earlierParts, { ...this.#part, savedAt: new Date().toISOString() }],
      discarded: [...this.#discarded],
      verdict: { valid: reasons.length === 0, reasons },
    };
    this.#save(run);
    this.#saved = run;
    return run;
  }

  #progressText(): string {
    const planned = this.#saved.settings?.scenarios ?? [];
    const measured = planned.filter((id) => this.getScenario(id) !== undefined);
    const sessions = `${this.#sessions.size} of ${this.#plan.length} sessions`;
    const scenarios = `${measured.length} of ${planned.length} scenarios`;
    if (planned.length === 0) return sessions;
    return this.#plan.length === 0 ? scenarios : `${sessions} and ${scenarios}`;
  }
}
