/**
 * @module
 * Runs several commands in sequence. A failure does not stop the later commands, so one run shows all errors.
 */
import { spawn } from "node:child_process";
import { ROOT } from "../../command-support/install-location.ts";
import { QUIET_WRANGLER_ENV } from "../../command-support/shell-environment.ts";

export interface Step {
  readonly name: string;
  readonly command: readonly [string, ...string[]];
  readonly env?: Readonly<Record<string, string>>;
}

/** Runs the steps, lists the ones that failed, and resolves with the exit code. */
export async function runSteps(steps: readonly Step[]): Promise<0 | 1> {
  const failed: string[] = [];
  for (const step of steps) {
    process.stdout.write(`\n── ${step.name}\n`);
    if (!(await succeeds(step))) failed.push(step.name);
  }
  if (failed.length > 0) process.stderr.write(`\nFailed: ${failed.join(", ")}\n`);
  return failed.length === 0 ? 0 : 1;
}

function succeeds({ command: [program, ...args], env = {} }: Step): Promise<boolean> {
  return new Promise((resolve) => {
    const child = spawn(program, args, {
      cwd: ROOT,
      stdio: "inherit",
      env: { ...process.env, ...QUIET_WRANGLER_ENV, ...env },
    });
    child.once("error", () => resolve(false));
    child.once("exit", (code) => resolve(code === 0));
  });
}
