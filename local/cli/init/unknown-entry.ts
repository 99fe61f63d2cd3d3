/** @module Recognizes the projects in which `init` would have to guess which Worker is deployed. */
import { readdirSync } from "node:fs";
import { parse, posix } from "node:path";
import { getDependency } from "../../command-support/manifest.ts";
import { describeUnreadable } from "../project/config-checks.ts";
import { asText } from "../project/config-file.ts";
import { isNodeDevServer, OUTPUT_PATH } from "../project/framework.ts";
import { viteConfig } from "../project/invocation.ts";
import { ASTRO_ADAPTER, type Project, projectFiles, setting, usesCf } from "../project/project.ts";
import { findNodes } from "../project/syntax.ts";
import type { Plan } from "./plan.ts";
import { scriptCommands } from "./script-commands.ts";
import { NEW_ENTRY } from "./worker-code.ts";

/** These build with Nitro, which adds a Worker even to a configuration that has only assets. */
const NITRO = ["nitro", "nitropack", "nuxt", "vinxi", "@solidjs/start", "@analogjs/platform"];

/** Returns the manual step, or null if the entry is known or the project has no Worker yet. */
export function adviseOnEntry(plan: Plan, project: Project): string | null {
  const byHand = `Or follow "Set it up by hand" in the package's docs/add-to-your-worker.md.`;
  const unreadable = describeUnreadable(project, ["entrypoint"]);
  if (unreadable !== null)
    return `init cannot tell which file is your Worker's entry. ${unreadable}
Write entrypoint as a string, after any spread and the same in every mode, then run init again.
${byHand}`;
  const main = asText(setting(project, "main"));
  const key = usesCf(project) ? "entrypoint" : "main";
  if (main === undefined ? !mayHaveApp(plan, project) : !lacksExtension(plan, main)) return null;
  const action =
    project.file === null
      ? "Create a wrangler.jsonc with a name and a compatibility_date, and set main"
      : `Set ${key} in the Worker's configuration`;
  return `init cannot tell which file is your Worker's entry, because ${key} ${main ? `(${main}) has no extension` : "is not set"}.
${action} to one of these, then run init again:
  - The Worker that your framework builds, such as .output/server/index.mjs with Nitro.
  - Your own entry, with its extension, if your build deploys its exports unchanged.
  - ${NEW_ENTRY}, for a new Worker. It will not serve your app's pages.
${byHand}`;
}

function mayHaveApp(plan: Plan, project: Project): boolean {
  const uses = (name: string) => getDependency(project.manifest, name) !== undefined;
  if (uses(ASTRO_ADAPTER)) return false;
  const hasAssets = !usesCf(project) && setting(project, "assets") !== undefined;
  if (NITRO.some(uses)) return !(hasAssets && isStaticNuxt(project));
  if (usesCf(project) && project.file?.text.includes("assets")) return true;
  if (hasAssets || isPlainFrontEnd(plan, project)) return false;
  if (scriptCommands(project).some(isNodeDevServer)) return true;
  const entry = plan.read(NEW_ENTRY);
  // Beside a Worker, Vite's configuration may be only for Vitest.
  if (viteConfig(project.dir) !== "")
    return findNodes(entry ?? "", "ExportDefaultDeclaration").length === 0;
  return project.file !== null && !entry && projectFiles(project).length > 0;
}

/** Nuxt's starter has scripts for both `build` and `generate`, so having the latter proves nothing. */
function isStaticNuxt({ manifest }: Project): boolean {
  const { deploy = "", build, generate = "" } = manifest?.scripts ?? {};
  return (
    /\b(?:nux[ti]|run|pnpm|yarn) generate(?!\S)/.test(deploy) ||
    /\bnux[ti] generate\b/.test(build ?? generate)
  );
}

/** A front end that is hosted elsewhere gets a separate Worker for its API. */
function isPlainFrontEnd(plan: Plan, { file, dir }: Project): boolean {
  const isOnWorkers = file !== null || viteConfig(dir).includes("cloudflare");
  return (
    !isOnWorkers && plan.read("index.html") !== undefined && plan.read(NEW_ENTRY) === undefined
  );
}

/** A framework resolves such a path itself, and may deploy something other than the file's exports. */
function lacksExtension({ folder }: Plan, main: string): boolean {
  if (/\.(?:[cm]?[jt]sx?|py)$/.test(main) || OUTPUT_PATH.test(posix.normalize(main))) return false;
  const localNames = ["", ".", "..", ...readdirSync(folder).map((one) => parse(one).name)];
  return localNames.some((name) => `${main}/`.startsWith(`${name}/`));
}
