/** @module Finds the commands in a project's scripts that serve or deploy a Worker. */
import { isNodeDevServer } from "../project/framework.ts";
import { type Invocation, readInvocation, shellCommands } from "../project/invocation.ts";
import type { Project } from "../project/project.ts";

export interface ScriptCommand extends Invocation {
  /** The script's name. */
  readonly script: string;
  readonly isServer: boolean;
}

const SERVES = /(?<! -\S+) (?:vite:)?(?:dev|preview|serve)(?: |$)|\b(?:vite|next)(?: -|$)/;
/** `wrangler preview` deploys a Preview. */
const DEPLOYS = /\b(?:deploy|upload|wrangler preview)(?: |$)/;
/** A call of another script is examined there, and Pages runs no Worker. */
const INDIRECT = /^(?:npm|pnpm|yarn|bun) run |\bwrangler pages /;

/**
 * Ignores what follows a `cd`, which belongs to another project.
 *
 * @throws the same errors as `readProject`
 */
export function scriptCommands({ dir, manifest }: Project): ScriptCommand[] {
  return Object.entries(manifest?.scripts ?? {}).flatMap(([script, text]) =>
    shellCommands(text.replace(/\bcd .*/, "")).flatMap((words) => {
      const line = words.join(" ");
      const isServer = SERVES.test(line) && !DEPLOYS.test(line);
      if (INDIRECT.test(line) || !(isServer || DEPLOYS.test(line))) return [];
      const invocation = readInvocation(words, { cwd: dir, env: {} });
      const isKnown = invocation.host !== null || isNodeDevServer(invocation);
      return isKnown ? [{ ...invocation, script, isServer }] : [];
    }),
  );
}
