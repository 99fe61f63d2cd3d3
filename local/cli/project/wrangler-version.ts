/** @module Checks every Wrangler that reads a project's configuration: its own, and those that Cloudflare's plugins bring. */
import { existsSync, realpathSync } from "node:fs";
import { dirname, join } from "node:path";
import { getDependency, installedVersion } from "../../command-support/manifest.ts";
import { packageManager } from "../../command-support/user-tools.ts";
import type { ConfigIssue } from "./config-checks.ts";
import { ASTRO_ADAPTER, type Project, projectSources, usesCf } from "./project.ts";

const WRANGLER_MIN = "4.171";

const VITE_PLUGIN = "@cloudflare/vite-plugin";
const VITEST_PLUGIN = "@cloudflare/vitest-plugin";
/** The former name of the Vitest plugin. None of its versions has a recent enough Wrangler. */
const VITEST_POOL = "@cloudflare/vitest-pool-workers";
const TEST_PLUGINS = [VITEST_PLUGIN, VITEST_POOL];

/** A range that cannot resolve to the latest Wrangler, such as `4.100.0`, `~4.100` or `^3`. */
const PINNED_RANGE = /^(?:[\^~]?([1-3]\b.*)|~?(4\.\d.*))/;

/**
 * Returns null under `cf`, which brings its own runtime and reads its own configuration. The issue is no error if it
 * affects only the tests.
 *
 * @param addsWrangler whether the project is about to get a current Wrangler, whatever a parent folder has
 */
export function checkWrangler(project: Project, { addsWrangler = false } = {}): ConfigIssue | null {
  if (usesCf(project)) return null;
  const outdated = [
    { name: "wrangler", version: addsWrangler ? undefined : ownVersion(project) },
    ...[VITE_PLUGIN, ASTRO_ADAPTER, ...TEST_PLUGINS].map((name) => ({
      name,
      version: pluginVersion(project, name),
    })),
  ].filter(({ name, version }) => isOutdated(version) && readsConfig(project, name));
  if (outdated.length === 0) return null;
  const names = outdated.map(({ name }) => name);
  const found = outdated.map(
    ({ name, version }) => `${name === "wrangler" ? "the project" : name} has ${version}`,
  );
  const packages = names.map((name) => `${name === VITEST_POOL ? VITEST_PLUGIN : name}@latest`);
  const action = names.includes(VITEST_POOL) ? `Replace ${VITEST_POOL} with its successor` : "Run";
  return {
    isError: names.some((name) => !TEST_PLUGINS.includes(name)),
    problem: `edge-kv-patterns needs Wrangler ${WRANGLER_MIN} or later, but ${found.join(", and ")}.`,
    fix: `${action}: ${packageManager(project.dir)} add -D ${packages.join(" ")}`,
  };
}

/** @throws Error with one line for the user, if an outdated Wrangler would run or deploy the Worker */
export function assertWrangler(project: Project): void {
  const issue = checkWrangler(project);
  if (issue?.isError) throw new Error(`${issue.problem} ${issue.fix}`);
}

function isOutdated(version: string | undefined): boolean {
  return version !== undefined && version.localeCompare(WRANGLER_MIN, "en", { numeric: true }) < 0;
}

/** The installed version, or else the one to which `package.json` is pinned. */
function ownVersion({ dir, manifest }: Project): string | undefined {
  const [, oldMajor, pinned] = PINNED_RANGE.exec(getDependency(manifest, "wrangler") ?? "") ?? [];
  return installedVersion(dir, "wrangler") ?? oldMajor ?? pinned;
}

/** The version of a plugin's Wrangler, unless the plugin uses the project's. */
function pluginVersion(project: Project, name: string): string | undefined {
  const plugin = findPackage(project.dir, name);
  // Astro's adapter reads the configuration through its own copy of the Vite plugin.
  const reader = plugin && name === ASTRO_ADAPTER ? findPackage(plugin, VITE_PLUGIN) : plugin;
  const wrangler = reader && findPackage(reader, "wrangler");
  if (!reader || wrangler === findPackage(project.dir, "wrangler")) return undefined;
  return installedVersion(reader, "wrangler");
}

/** Follows links, because pnpm keeps a package's dependencies beside its real folder. */
function findPackage(from: string, name: string): string | null {
  const folder = join(from, "node_modules", name);
  if (existsSync(folder)) return realpathSync(folder);
  return dirname(from) === from ? null : findPackage(dirname(from), name);
}

/** A plugin may be installed for another package of the workspace, or be given its settings in code. */
function readsConfig(project: Project, name: string): boolean {
  if (name === "wrangler") return true;
  return projectSources(project).some(
    (text) => text.includes(name) && (!TEST_PLUGINS.includes(name) || /\bconfigPath\b/.test(text)),
  );
}
