/** @module Finds the commands in a project's scripts that serve or deploy a Worker. */
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { readManifest } from "../../command-support/manifest.ts";
import { isNodeDevServer } from "../project/framework.ts";
import { type Invocation, readInvocation } from "../project/invocation.ts";
import { configIn } from "../project/locate.ts";
import { deployedConfig, type Project, unconfiguredProject } from "../project/project.ts";
import { shellCommands } from "../project/shell-commands.ts";

export interface ScriptCommand extends Invocation {
  /** The script's name. */
  readonly script: string;
  readonly isServer: boolean;
}

const SERVES = /(?<! -\S+) (?:vite:)?(?:dev|preview|serve)(?: |$)|\b(?:vite|next)(?: -|$)/;
/** `wrangler preview` deploys a Preview. */
const DEPLOYS = /\b(?:deploy|upload|wrangler preview)(?: |$)/;
/** A call of another script is examined there, and Pages runs no Worker. */
const INDIRECT = /^(?:(?:npm|pnpm|yarn|bun|vp) run|vpr) |\bwrangler pages /;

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

/** Finds the configuration in this folder, under a default name or one that a script passes. */
export function findOwnConfig(folder: string): string | null {
  const namedPaths = () =>
    scriptCommands({ ...unconfiguredProject(folder), manifest: readManifest(folder) }).flatMap(
      ({ namedConfig }) => namedConfig ?? [],
    );
  const config = configIn(folder);
  if (config !== null) return deployedConfig(config);
  return namedPaths().find((path) => dirname(path) === folder && existsSync(path)) ?? null;
}
