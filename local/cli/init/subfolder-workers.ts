/** @module Recognizes a project whose Worker is in a subfolder, where `init` would otherwise create a second one. */
import { dirname, relative, sep } from "node:path";
import { npxText, pagePath } from "../../command-support/install-location.ts";
import { readManifest } from "../../command-support/manifest.ts";
import { shellQuote } from "../../command-support/suggest-command.ts";
import { OUTPUT_PATH } from "../project/framework.ts";
import { readInvocation } from "../project/invocation.ts";
import { unconfiguredProject } from "../project/project.ts";
import { formatSection } from "./plan.ts";
import { findOwnConfig, scriptCommands } from "./script-commands.ts";

/**
 * Returns what to do instead, if `folder` has no configuration but its scripts name one below it. Otherwise returns null.
 *
 * @param args the options of this run, to repeat in the suggested commands
 */
export function adviseOnSubfolders(folder: string, args: readonly string[]): string | null {
  const scripts = readManifest(folder)?.scripts;
  if (scripts === undefined || findOwnConfig(folder) !== null) return null;
  const invocations = [
    ...scriptCommands(unconfiguredProject(folder)),
    // These also follow `cd` and `--prefix`.
    ...Object.keys(scripts).map((name) =>
      readInvocation(["npm", "run", name], { cwd: folder, env: {} }),
    ),
  ];
  const configs = invocations.flatMap(({ host, project: { file }, otherConfigs = [] }) =>
    host === null || file === null ? [] : [file.path, ...otherConfigs],
  );
  const init = (dir: string) => [npxText(), "init", ...[dir, ...args].map(shellQuote)].join(" ");
  const steps = [...new Set(configs)].flatMap((config) => {
    const path = relative(folder, config).replaceAll(sep, "/");
    if (!dirname(config).startsWith(folder + sep) || OUTPUT_PATH.test(path)) return [];
    const intro = `Your scripts use the Worker in ${path}. To add the patterns to it,`;
    return findOwnConfig(dirname(config)) === null
      ? `${intro} follow "Set it up by hand" in ${pagePath("docs/add-to-your-worker.md")}.`
      : formatSection(`${intro} run:`, [init(`./${dirname(path)}`)]);
  });
  if (steps.length === 0) return null;
  const otherwise = formatSection("To create another Worker in this folder, run:", [init(".")]);
  return ["No file was changed.", ...steps, otherwise].join("\n\n");
}
