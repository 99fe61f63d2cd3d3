/** @module Recognizes the projects in which `init` would have to guess which Worker is deployed. */
import { readdirSync } from "node:fs";
import { parse, posix } from "node:path";
import { getDependency } from "../../command-support/manifest.ts";
import { asText } from "../project/config-file.ts";
import { isNodeDevServer, OUTPUT_PATH } from "../project/framework.ts";
import { viteConfig } from "../project/invocation.ts";
import { ASTRO_ADAPTER, type Project, projectFiles, setting, usesCf } from "../project/project.ts";
import type { Plan } from "./plan.ts";
import { scriptCommands } from "./script-commands.ts";
import { NEW_ENTRY } from "./worker-code.ts";

/** These build with Nitro, which adds a Worker even to a configuration that has only assets. */
const NITRO = ["nitro", "nitropack", "nuxt", "vinxi", "@solidjs/start", "@analogjs/platform"];

/** Returns the manual step, or null if the entry is known or the project has no Worker yet. */
export function adviseOnEntry(plan: Plan, project: Project): string | null {
  const main = asText(setting(project, "main"));
  const key = usesCf(project) ? "entrypoint" : "main";
  if (main === undefined ? !mayHaveApp(plan, project) : !lacksExtension(plan, main)) return null;
  return `init cannot tell which file is your Worker's entry, because ${key} ${main ? `(${main}) has no extension` : "is not set"}.
Set ${key} in the Worker's configuration to one of these, then run init again:
  - The Worker that your framework builds, such as .output/server/index.mjs with Nitro.
  - Your own entry, with its extension, if your build deploys its exports unchanged.
  - ${NEW_ENTRY}, for a new Worker. It will not serve your app's pages.
Or follow "Set it up by hand" in the package's docs/getting-started.md.`;
}

function mayHaveApp(plan: Plan, project: Project): boolean {
  const uses = (name: string) => getDependency(project.manifest, name) !== undefined;
  if (uses(ASTRO_ADAPTER)) return false;
  if (NITRO.some(uses) || (usesCf(project) && project.file?.text.includes("assets"))) return true;
  if (!usesCf(project) && setting(project, "assets") !== undefined) return false;
  if (viteConfig(project.dir) !== "" || scriptCommands(project).some(isNodeDevServer)) return true;
  return project.file !== null && !plan.read(NEW_ENTRY) && projectFiles(project).length > 0;
}

/** A framework resolves such a path itself, and may deploy something other than the file's exports. */
function lacksExtension({ folder }: Plan, main: string): boolean {
  if (/\.(?:[cm]?[jt]sx?|py)$/.test(main) || OUTPUT_PATH.test(posix.normalize(main))) return false;
  const localNames = ["", ".", "..", ...readdirSync(folder).map((one) => parse(one).name)];
  return localNames.some((name) => `${main}/`.startsWith(`${name}/`));
}
