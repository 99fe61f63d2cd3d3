/** @module What the lab needs from a load generator. There are two: k6, and the built-in one. */

import { CommandError } from "../../../local/command-support/command-error.ts";
import { type Output, reportsRejectedSetup } from "../../protocol/k6-output.ts";
import type { Task } from "../../protocol/tasks.ts";
import type { GeneratorName } from "../../run-file/schema.ts";

export const ERROR_TEXT_MAX = 4_000;

export interface Generator {
  readonly name: GeneratorName;
  /** The versions of the software that sends the requests, for the run's fingerprint. */
  readonly versions: Readonly<Record<string, string>>;
  open(script: Script): TaskRunner;
  /** Ends any process that is waiting for another session. The generator can still be used afterwards. */
  close(): void;
}

/** A journey, and what it is run against. */
export interface Script {
  /** `env` holds variables that only this journey reads. */
  readonly journey: { readonly path: string; readonly env?: Readonly<Record<string, string>> };
  readonly target: {
    readonly url: string;
    readonly key: string;
    readonly kind?: "local" | "remote";
  };
  /** Unique ID that the journey includes in the name of everything that it creates. */
  readonly runId: string;
  readonly seed: number;
  /** Lets open scripts share one process, to save memory. Their tasks must then never overlap. */
  readonly sharesProcess?: boolean;
}

/** Runs the tasks of one session, one at a time. */
export interface TaskRunner {
  /** @throws LoadFailedError if the generator fails or is killed. Later tasks can still run. */
  run(task: Task, hooks?: RunHooks): Promise<Output>;
  close(): void;
}

export interface RunHooks {
  /** Aborting kills the generator. */
  readonly signal?: AbortSignal | undefined;
  readonly onStart?: (pid: number) => void;
  /** Called once a second with what the script has printed since the last call, and at its end. */
  readonly onOutput?: (output: Output) => void;
}

/** The generator did not complete its task. The message contains its output. */
export class LoadFailedError extends CommandError {
  override readonly name = "LoadFailedError";

  /** Whether the service rejected the setup. Otherwise, the generator or the network may be at fault. */
  get isRejected(): boolean {
    return reportsRejectedSetup(this.message);
  }
}

/** The journey's requests kept timing out, so the lab stopped it. */
export class HangError extends LoadFailedError {}

export function returnIfLoadFailed(error: unknown): LoadFailedError {
  if (error instanceof LoadFailedError) return error;
  throw error;
}

export const endedEarly = ({ notes }: Output, errors: string): LoadFailedError =>
  new LoadFailedError(
    `The load generator exited before the load was complete. Its output:\n${[...notes, errors.trim()].join("\n")}`,
  );

/**
 * The environment that a journey reads its settings from. URLs and keys are not passed as arguments, because those are
 * visible to every user of the machine.
 */
export function journeyEnvironment({ journey, target, runId, seed }: Script, taskPath: string) {
  // Variables such as K6_VUS would override the journey's options.
  const inheritedVariables = Object.entries(process.env).filter(
    ([name]) => !name.startsWith("K6_"),
  );
  return {
    ...Object.fromEntries(inheritedVariables),
    ...journey.env,
    KV_LAB_URL: target.url,
    KV_LAB_KEY: target.key,
    KV_LAB_REMOTE: String(target.kind === "remote"),
    KV_LAB_RUN: runId,
    KV_LAB_SEED: String(seed),
    KV_LAB_TASK: taskPath,
  };
}
