/** @module The user's own Worker project as Wrangler sees it. Every command reads the project through this module. */
import { existsSync, readFileSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { warnOnce } from "../../../shared/kernel/warnings.ts";
import { getDependency, type Manifest, readManifest } from "../../command-support/manifest.ts";
import { searchCfConfig } from "./cf-config.ts";
import { asList, asText, isTable, parseConfig, type TextFile, valueAt } from "./config-file.ts";
import { CF_CONFIG, findConfig, packageDir } from "./locate.ts";
import { readSharedModules } from "./shared-modules.ts";
import { readSourceFiles, type SourceFile } from "./sources.ts";

export interface Project {
  /** The folder of the configuration. Wrangler reads `.dev.vars` and stores its state there. */
  readonly dir: string;
  /** The configuration file, or null if the project has none in a supported format. */
  readonly file: TextFile | null;
  /** The whole configuration, in Wrangler's format. */
  readonly config: unknown;
  /** The selected environment, which the configuration need not declare. */
  readonly environment: string | undefined;
  readonly manifest: Manifest | null;
}

export const ASTRO_ADAPTER = "@astrojs/cloudflare";

/** The settings that a named environment does not inherit from the top level. */
const NOT_INHERITED = ["secrets_store_secrets", "vars", "secrets", "durable_objects"];

/**
 * Finds the project in the current folder or a parent folder.
 *
 * @throws the same errors as `readProject`
 */
export function findProject(environment = process.env["CLOUDFLARE_ENV"]): Project | null {
  const path = findConfig();
  return path === null ? null : readProject(deployedConfig(path), environment || undefined);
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

/** Returns the `cloudflare.config.ts` in the project's folder, unless there is none or the framework ignores it. */
export function findCfConfig(project: Project): string | null {
  const path = join(project.dir, CF_CONFIG);
  return existsSync(path) && !isConfigIgnored({ ...project, file: { path, text: "" } })
    ? path
    : null;
}

/** `cf migrate` does not change the scripts, so they may be out of date. */
export const SKIPPED_CF_CONFIG: string = `${CF_CONFIG} was skipped, because your deploy script does not use cf. If you deploy with cf, set that script to cf deploy, and run this again.`;

/** The commands that show which tool a project uses, with the stronger evidence first. */
const TOOL_COMMANDS = ["deploy|upload|(?:workers )?versions", "dev|build"].map(
  (commands) =>
    new RegExp(
      String.raw`(?<![\w-])(cf|wrangler|opennextjs-cloudflare)(?:@\S+)? (?:-\S+ (?:[^\s;&|-]\S* )??)*(?:${commands})\b`,
    ),
);

/**
 * Returns the `cloudflare.config.ts` beside a Wrangler file if `cf` deploys the project, or else `path`. `cf migrate`
 * leaves Wrangler's file behind, and `cf` ignores it.
 */
export function deployedConfig(path: string): string {
  const project = unconfiguredProject(dirname(path));
  const cfPath = findCfConfig(project);
  if (cfPath === null) return path;
  const commands = scriptCommands(project.manifest?.scripts ?? {}).join("\n");
  const tool = TOOL_COMMANDS.map((command) => command.exec(commands)?.[1]).find(Boolean);
  const isCf = tool ? tool === "cf" : getDependency(project.manifest, "cf") !== undefined;
  return isCf ? cfPath : path;
}

/** Lists the scripts' commands, except dry runs. Those of `deploy`, and of the scripts that it runs, come first. */
function scriptCommands(scripts: Readonly<Record<string, unknown>>): string[] {
  const textOf = (name: string) => asText(scripts[name]) ?? "";
  const names = new Set(["deploy"]);
  for (const name of names) {
    const words = textOf(name).split(/[\s;&|]+/);
    for (const [at, word] of words.entries()) {
      if (["run", "pnpm", "yarn"].includes(words[at - 1] ?? "")) names.add(word);
    }
  }
  return [...new Set([...names, ...Object.keys(scripts)])]
    .flatMap((name) => textOf(name).split(/[;&|]/))
    .filter((command) => !command.includes("--dry-run"));
}

/** @throws Error with a message for the user, if the configuration or `package.json` is malformed */
export function readProject(configPath: string, environment?: string): Project {
  const path = resolve(configPath);
  const file = { path, text: readFileSync(path, "utf8") };
  const project = { ...unconfiguredProject(dirname(path)), file, environment };
  if (isConfigIgnored(project)) return project;
  return { ...project, config: usesCf(project) ? searchCfConfig(file.text) : parseConfig(file) };
}

export function unconfiguredProject(dir: string): Project {
  const manifest = readManifest(packageDir(dir));
  return { dir, file: null, config: {}, environment: undefined, manifest };
}

export function usesCf({ file }: Project): boolean {
  return file !== null && basename(file.path) === CF_CONFIG;
}

export const IGNORED_CONFIG_ADVICE = `Astro's adapter ignores ${CF_CONFIG}. Create a wrangler.jsonc with your Worker's name, compatibility_date and other settings, then run init --apply.`;

/** `astro add cloudflare` writes a `cloudflare.config.ts`, which versions of the adapter up to 14 do not read. */
export function isConfigIgnored(project: Project): boolean {
  if (!usesCf(project) || !getDependency(project.manifest, ASTRO_ADAPTER)) return false;
  return (astroAdapterMajor(project.dir) ?? 0) <= 14;
}

/** Where the dev server stores the data of Durable Objects and bindings. */
export function stateFolder(project: Project): string {
  return usesCf(project) && !isConfigIgnored(project) ? ".cloudflare/state" : ".wrangler/state";
}

export function astroAdapterMajor(dir: string): number | undefined {
  const version =
    installedVersion(dir, ASTRO_ADAPTER) ??
    getDependency(readManifest(packageDir(dir)), ASTRO_ADAPTER);
  return Number(/^[\^~]?(\d+)/.exec(version ?? "")?.[1]) || undefined;
}

export function environmentNames({ config }: Project): string[] {
  const environments = valueAt(config, "env");
  return isTable(environments) ? Object.keys(environments) : [];
}

/** The keys that lead to a top-level setting, such as `vars`, in the selected environment. */
export function settingPath(project: Project, name: string): string[] {
  const { config, environment } = project;
  if (environment === undefined || !environmentNames(project).includes(environment)) return [name];
  const environmentPath = ["env", environment, name];
  return NOT_INHERITED.includes(name) || valueAt(config, ...environmentPath) !== undefined
    ? environmentPath
    : [name];
}

/** The value that applies in the selected environment. */
export function setting(project: Project, name: string, ...keys: readonly string[]): unknown {
  return valueAt(project.config, ...settingPath(project, name), ...keys);
}

/** Returns the value of one of the `vars`. As in the library, a blank value counts as unset. */
export function variable(project: Project, name: string): string | undefined {
  const value = setting(project, "vars", name);
  return value === undefined || typeof value === "string" ? asText(value) : JSON.stringify(value);
}

/** The folder of the project's own code. The configuration may be in a separate folder next to the code. */
export function sourceDir(project: Project): string {
  const isConfigInSubfolder = asText(setting(project, "main"))?.startsWith("../");
  return isConfigInSubfolder ? packageDir(project.dir) : project.dir;
}

/** Reads the project's source files, and the code that it imports from other folders. */
export function projectFiles(project: Project): SourceFile[] {
  const main = asText(setting(project, "main")) ?? "";
  const dir = sourceDir(project);
  const files = readSourceFiles(dir);
  return [...files, ...readSharedModules(files, { dir, entry: resolve(project.dir, main) })];
}

export function projectSources(project: Project): string[] {
  return projectFiles(project).map(({ text }) => text);
}

/** The names under which Cloudflare knows the project's Workers, in all environments. */
export function workerNames(project: Project): string[] {
  const name = asText(valueAt(project.config, "name"));
  const environmentWorkers = environmentNames(project).map(
    (one) => asText(valueAt(project.config, "env", one, "name")) ?? (name && `${name}-${one}`),
  );
  return [name, ...environmentWorkers].filter((one) => one !== undefined);
}

/**
 * Returns the storage type that `exports` or `migrations` declares for a Durable Object class, or undefined if the
 * class is not declared.
 */
export function getStorageType(
  project: Project,
  className: string,
): "sqlite" | "other" | undefined {
  const exported = setting(project, "exports", className);
  if (exported !== undefined) return valueAt(exported, "storage") === "sqlite" ? "sqlite" : "other";
  return getMigratedStorageType(project, className);
}

/** Like `getStorageType`, but ignores `exports`, as an old Wrangler does. */
export function getMigratedStorageType(
  project: Project,
  className: string,
): "sqlite" | "other" | undefined {
  let storage: "sqlite" | "other" | undefined;
  for (const migration of asList(setting(project, "migrations"))) {
    const listsClass = (key: string) =>
      asList(valueAt(migration, key)).some((one) => (valueAt(one, "to") ?? one) === className);
    if (listsClass("deleted_classes")) storage = undefined;
    if (listsClass("new_classes")) storage = "other";
    if (["new_sqlite_classes", "renamed_classes", "transferred_classes"].some(listsClass))
      storage = "sqlite";
  }
  return storage;
}

/** Converts a class name to its binding name, such as `LockServer` to `LOCK_SERVER`. */
export function bindingName(className: string): string {
  return className.replace(/(?<=.)(?=[A-Z])/g, "_").toUpperCase();
}

/**
 * Returns the binding through which the library reaches this class. It may point to a renamed class or to another
 * Worker.
 */
export function findBinding(project: Project, className: string): unknown {
  return asList(setting(project, "durable_objects", "bindings")).find(
    (binding) => valueAt(binding, "name") === bindingName(className),
  );
}

/** Returns false if the class's binding points to a renamed class or to another Worker. */
export function isOwnClass(project: Project, className: string): boolean {
  const binding = findBinding(project, className);
  if (binding === undefined) return true;
  return valueAt(binding, "class_name") === className && !valueAt(binding, "script_name");
}

/** Whether the class's binding points to another Worker. A Worker may also name itself in `script_name`. */
export function isBoundElsewhere(project: Project, className: string): boolean {
  const owner = asText(valueAt(findBinding(project, className), "script_name"));
  return owner !== undefined && owner !== setting(project, "name");
}

export function hasObject(project: Project, className: string): boolean {
  return (getStorageType(project, className) ?? findBinding(project, className)) !== undefined;
}

/**
 * Whether the project's version of a package is older than `version`. Uses the installed version, or else the version
 * pinned in `package.json`. Returns false if there is neither, because a new installation is assumed to be up to date.
 */
export function hasVersionBefore(
  { dir, manifest }: Project,
  name: "wrangler" | "hono",
  version: string,
): boolean {
  const pinned = /^[\d~].*|^\^3\..*/.exec(getDependency(manifest, name) ?? "")?.[0];
  // `~4.13.0` and `4.13.x` install the newest patch release.
  const newest = pinned?.replace(/^~(\d+\.\d+).*|^(\d+\.\d+)(?:\.x)?$/, "$1$2.x");
  const found = installedVersion(dir, name) ?? newest?.replace(/^\^|(?<=^\d+)\.x$/g, "");
  return found?.includes(".") === true && found.localeCompare(version, "en", { numeric: true }) < 0;
}

/** False under `cf`, which brings its own runtime and reads its own configuration. */
export function hasWranglerBefore(project: Project, version: string): boolean {
  return !usesCf(project) && hasVersionBefore(project, "wrangler", version);
}

export function installedVersion(from: string, name: string): string | undefined {
  const folder = join(from, "node_modules", name);
  if (existsSync(folder)) return readManifest(folder)?.version;
  return dirname(from) === from ? undefined : installedVersion(dirname(from), name);
}
