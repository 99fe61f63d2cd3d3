/** @module The command that serves the app: how it is started, and how its URL is found in its output. */

import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, dirname, join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { warnOnce } from "../../../shared/kernel/warnings.ts";
import { installedVersion } from "../../command-support/manifest.ts";
import { packageManager } from "../../command-support/user-tools.ts";
import { ownDevCommand } from "../project/invocation.ts";
import { CF_CONFIG, findConfig } from "../project/locate.ts";
import { deployedConfig, type Project, readProject, usesCf } from "../project/project.ts";
import { getOption } from "../project/shell-commands.ts";

export interface AppCommand {
  readonly program: string;
  readonly args: readonly string[];
  readonly isWrangler: boolean;
}

/**
 * Returns the whole command line, including the program.
 *
 * @param userArgs the arguments after `--`: a command, options for the default command, or nothing
 */
export function commandWords(userArgs: readonly string[]): readonly string[] {
  if (userArgs[0]?.startsWith("-") === false) return userArgs;
  const project =
    getOption(userArgs, "--config", "-c", "--cwd") === undefined ? findDevProject() : null;
  if (project !== null && usesCf(project) && userArgs.length > 0) return ["cf", "dev", ...userArgs];
  const projectCommand = project !== null && userArgs.length === 0 ? ownDevCommand(project) : null;
  return projectCommand ?? ["wrangler", "dev", ...userArgs];
}

/** Like `findProject`, but a project that `cf` deploys stays on Wrangler while only that has local Durable Objects. */
export function findDevProject(from?: string): Project | null {
  const path = findConfig(from);
  if (path === null) return null;
  const has = (folder: string) => existsSync(join(dirname(path), folder));
  const staysOnWrangler =
    has(".wrangler/state/v3/do") &&
    !has(".cloudflare/state") &&
    installedVersion(dirname(path), "wrangler") !== undefined;
  const deployed = deployedConfig(path);
  if (staysOnWrangler && deployed !== path)
    warnOnce(
      `dev uses ${basename(path)}, because your local Durable Objects are in .wrangler/state. To use ${CF_CONFIG}, with empty ones, run dev -- cf dev.`,
    );
  return readProject(staysOnWrangler ? path : deployed, process.env["CLOUDFLARE_ENV"] || undefined);
}

/**
 * Builds the command to spawn. Wrangler runs on this process's Node binary, which is recent enough even if the user's
 * default Node is not.
 *
 * @throws Error with a user-facing message
 */
export function appCommand(words: readonly string[], port: number | null): AppCommand {
  const [program = "", ...args] = words;
  if (program !== "wrangler") return { program, args, isWrangler: false };
  const addsPort = port !== null && getOption(args, "--port") === undefined;
  return {
    program: process.execPath,
    args: [wranglerScript(), ...args, ...(addsPort ? ["--port", String(port)] : [])],
    isWrangler: true,
  };
}

function wranglerScript(): string {
  try {
    const manifest = createRequire(join(process.cwd(), "package.json")).resolve(
      "wrangler/package.json",
    );
    return join(dirname(manifest), "bin", "wrangler.js");
  } catch {
    const manager = packageManager(process.cwd());
    throw new Error(
      `Wrangler is not installed in ${basename(process.cwd())}. Run ${manager} install, or add it with: ${manager} add -D wrangler`,
    );
  }
}

/**
 * Patterns for a server's start-up line: Wrangler's "Ready on", the "Local:" of Vite, Next.js and Astro, and the usual
 * wording of other servers.
 */
const READY_LINE_PATTERNS = [
  /\b(?:Ready on|Local:?)\s+(https?:\/\/[^\s/]+)/,
  /\b(?:ready|listening|running|serving|started)\b.*?(https?:\/\/(?:localhost|127\.0\.0\.1|0\.0\.0\.0|\[::1?\]):\d+)/i,
];
const LINE_MAX_CHARS = 4096;

/** Returns a function that takes the command's output, and calls `onUrl` with the first origin that it announces. */
export function urlWatcher(
  onUrl: (origin: string) => void,
  ignoredPorts: readonly number[] = [],
): (output: string) => void {
  let partialLine = "";
  let isFound = false;
  return (output) => {
    if (isFound) return;
    const lines = (partialLine + output).split("\n");
    partialLine = (lines.pop() ?? "").slice(-LINE_MAX_CHARS);
    const url = lines
      .map(stripVTControlCharacters)
      .flatMap((line) => READY_LINE_PATTERNS.flatMap((form) => form.exec(line)?.[1] ?? []))
      .find((one) => URL.canParse(one) && !ignoredPorts.includes(Number(new URL(one).port)));
    if (url === undefined) return;
    isFound = true;
    onUrl(url.replace(/\/\/(?:0\.0\.0\.0|\[::\])/, "//localhost"));
  };
}
