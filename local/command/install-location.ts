/**
 * @module
 * Where this code runs from: a checkout, or the installed npm package, which holds it as JavaScript. The commands are the
 * same in both; their names and the default folder for data are not.
 */
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { basename, delimiter, extname, join, resolve, sep } from "node:path";
import { sourceOf } from "../package/init/package-source.ts";
import { quoted } from "./suggest-command.ts";

export const CODE_EXTENSION = extname(import.meta.filename);
export const IS_PACKAGE = CODE_EXTENSION === ".js";

/** The folder that holds `local/`, `loadtest/` and `shared/`. */
export const ROOT = join(import.meta.dirname, "..", "..");

/** The name of the data folder in a user's project. */
export const OF_PACKAGE = ".edge-kv-patterns";

/** The data folder without `--data`. That of the package is in the folder where the user typed the command. */
export const DATA_DIR = IS_PACKAGE ? resolve(OF_PACKAGE) : join(ROOT, ".local");

/** Where the lab writes its results without `--out`. */
export const RESULTS_DIR = IS_PACKAGE
  ? join(DATA_DIR, "results")
  : join(ROOT, "loadtest", "results");

/** The installed dependencies. */
export const MODULES_DIR = join(ROOT, "node_modules");

/** For programs that a command has to build. In the package's cache, all versions of it share them. */
export const TOOLS_DIR = IS_PACKAGE ? join(ROOT, "..", "..", "bin") : join(DATA_DIR, "bin");

/** Modules that a command starts as a process. No import leads to them, so the build of the package takes them from here. */
export const PROGRAMS = [
  "local/start",
  "local/supervisor/redis-gateway",
  "local/supervisor/worker/worker-host",
  "local/supervisor/worker/worker-options",
  "local/neon-http/main",
  "local/neon-http/pglite/export",
  "loadtest/plan/read-meta",
] as const;

export type Program = (typeof PROGRAMS)[number];

export function programPath(program: Program): string {
  return join(ROOT, `${program}${CODE_EXTENSION}`);
}

/** The commands of the package, as a user of a checkout types them. */
const IN_CHECKOUT = {
  start: "npm start",
  // `npm run dev` runs the service itself.
  dev: "npx node local/dev/main.ts",
  local: "npm run local",
  redis: "npm run redis",
  postgres: "npm run postgres",
  exec: "npm run exec",
  lab: "npm run lab",
  report: "npx node loadtest/report.ts",
  torture: "npm run torture",
  doctor: "npm run doctor",
  costs: "npm run costs",
  deploy: "npm run deploy",
  console: "npx node local/console/main.ts",
  smoke: "npm run smoke",
  export: "npm run export",
  import: "npm run import",
  "make-secret": "npx node local/make-secret.ts",
} as const;

/** What the user types: `npm run lab`, or `npx edge-kv-patterns lab`. */
export function commandText(name: keyof typeof IN_CHECKOUT): string {
  return IS_PACKAGE ? `${npxText()} ${name}` : IN_CHECKOUT[name];
}

/**
 * How the user starts this package again. Who ran it from a tarball or from git must do so again: outside a project that
 * has it, npx would download whatever has its name.
 *
 * @param path `PATH`, where npx puts the folder into which it has installed the package
 */
export function npxText(path: string = process.env["PATH"] ?? ""): string {
  const folder = path.split(delimiter).find((one) => one.includes(`${sep}_npx${sep}`));
  const source = folder === undefined ? null : sourceOf(folder);
  if (source === null) return "npx edge-kv-patterns";
  return `npx ${quoted(source.kind === "path" ? `file:${source.path}` : source.address)}`;
}

/** Where the user finds a page of the project. */
export function pagePath(path: string): string {
  return IS_PACKAGE ? `node_modules/edge-kv-patterns/${path}` : path;
}

/**
 * Creates a folder for data if there is none. git ignores what is in it, because it holds secrets; but in a folder that has
 * files already, git may be meant to see them. Not in the package's own, where `redis` and `postgres` may have been first.
 */
export function makeDataDir(dataDir: string): void {
  mkdirSync(dataDir, { recursive: true, mode: 0o700 });
  const names = readdirSync(dataDir);
  const isOurs = names.length === 0 || basename(dataDir) === OF_PACKAGE;
  if (isOurs && !names.includes(".gitignore")) writeFileSync(join(dataDir, ".gitignore"), "*\n");
}
