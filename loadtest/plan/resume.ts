/**
 * @module
 * Restores the options of an earlier run for `--resume`, and checks that its setup has not changed.
 *
 * A resumed run never redoes a repeat in which a pattern failed. The commit, the code, the processor, the software
 * versions and the kind of local stack must be unchanged, and a deployment needs its key and `--yes` again. The report
 * states how often the run was resumed and how many attempts were discarded.
 */
import { commandText, IS_PACKAGE } from "../../local/command-support/install-location.ts";
import { allSessions } from "../run-file/journal.ts";
import type { ScenarioRecord } from "../run-file/scenarios.ts";
import type { Fingerprint, Run, Session, Settings } from "../run-file/schema.ts";
import { type LabOptions, OptionError, readKeyFromEnv } from "./options.ts";
import type { PlannedSession } from "./plan.ts";

/**
 * Returns the options that the run was started with. The caller restores `compare`, because that needs the run's
 * folder.
 */
export function restoreOptions(run: Run, cliOptions: LabOptions): LabOptions {
  const {
    isQuick = false,
    tiers,
    scenarios = [],
    repeats,
    vus,
    isLimitGiven,
    failOnWorse,
    target,
  } = requireSettings(run);
  return {
    ...cliOptions,
    isQuick,
    tiers,
    scenarios,
    repeats,
    vus,
    isLimitGiven,
    failOnWorse,
    target,
    key: cliOptions.key ?? readKeyFromEnv(target),
    generator: run.generator,
    seed: run.seed,
    limit: run.limit,
    patterns: run.patterns.map(({ id }) => id),
  };
}

export function requireSettings({ id, settings }: Run): Settings {
  if (settings !== undefined) return settings;
  throw new OptionError(
    `Run ${id} has no saved settings, and cannot be resumed. Start a new run: ${commandText("lab")}`,
  );
}

/**
 * Whether a session or scenario is missing or untrustworthy. One in which a pattern failed is never repeated, because a
 * busy machine may expose a bug that a quiet one hides.
 */
export const needsMeasuring = (result: Session | ScenarioRecord | undefined): boolean =>
  result === undefined || (result.failures.length === 0 && result.doubts.length > 0);

/** Returns the sessions that need measuring, and those that take turns with them, unless their pattern failed. */
export function sessionsToMeasure<Planned extends Pick<PlannedSession, "step" | "group">>(
  plan: readonly Planned[],
  earlier: Run | null,
): Planned[] {
  const sessions = earlier === null ? [] : allSessions(earlier);
  const stored = ({ step }: Planned) => sessions.find((one) => one.step === step);
  const groups = plan.filter((one) => needsMeasuring(stored(one))).map(({ group }) => group);
  return plan.filter((one) => groups.includes(one.group) && !stored(one)?.failures.length);
}

export const isComplete = (run: Run): boolean =>
  run.parts?.at(-1)?.state === "finished" &&
  ![...allSessions(run), ...Object.values(run.scenarios ?? {})].some(needsMeasuring);

interface Setup extends Fingerprint {
  readonly codeSha256: string;
  /** Whether the lab starts its own stack, whose Worker it restarts for each session. */
  readonly isOwnStack: boolean;
}

/** @throws OptionError if the code, the machine, the software versions or the kind of stack differ from the run's */
export function requireSameSetup(run: Run, current: Setup): void {
  const original = run.fingerprint;
  const describeMachine = ({ cpuModel, cpus }: Fingerprint) => `${cpuModel} with ${cpus} CPUs`;
  const names = Object.keys({ ...original.versions, ...current.versions });
  const changedSoftware = names.find((name) => original.versions[name] !== current.versions[name]);
  const isOtherStack = allSessions(run).some(
    ({ loads, isFreshProcess }) => loads.length > 0 && isFreshProcess !== current.isOwnStack,
  );
  const difference = [
    original.commit !== current.commit &&
      `at commit ${original.commit ?? "unknown"}, and this is ${current.commit ?? "unknown"}. Check out that commit`,
    requireSettings(run).codeSha256 !== current.codeSha256 &&
      (IS_PACKAGE
        ? "with another build of the package. Install that version"
        : "with different source files. Undo your changes"),
    describeMachine(original) !== describeMachine(current) &&
      `on ${describeMachine(original)}, and this is ${describeMachine(current)}. Resume it there`,
    changedSoftware !== undefined &&
      `with ${changedSoftware} ${original.versions[changedSoftware] ?? "missing"}, and this is ${current.versions[changedSoftware] ?? "missing"}. Install that version`,
    isOtherStack &&
      (current.isOwnStack
        ? "on a running local stack, and none was found. Start it and pass its --data"
        : "on the lab's own stack, and now a local stack is running. Stop that stack"),
  ].find((text) => text !== false);
  if (difference === undefined) return;
  throw new OptionError(
    `Run ${run.id} cannot be resumed: it was measured ${difference}, or start a new run.`,
  );
}
