/**
 * @module
 * Installs parts with npm and the package's lock files, into a cache that all projects share.
 *
 * 1. A folder is complete once it contains the file `installed`. An interrupted installation starts over.
 * 2. Two commands never install into the same folder concurrently: the second one waits.
 * 3. Install scripts never run.
 */
import { spawn } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { isWindows } from "../../command-support/native-windows.ts";
import { progressLine } from "../../command-support/progress-line.ts";
import { exitWithThisProcess } from "../supervisor/processes/exit-with-parent.ts";
import { type FolderLock, tryLockFolder } from "../supervisor/processes/folder-lock.ts";
import { cacheDir, deleteOldVersions, markUsed } from "./cache-folder.ts";
import { nodePackage, PARTS, type PartName, readBuild } from "./on-demand-dependencies.ts";

const LOCK_POLL_MS = 200;
const PROGRESS_INTERVAL_MS = process.stderr.isTTY ? 1_000 : 10_000;
const STDERR_MAX_CHARS = 4_000;
const NETWORK_ERROR =
  /\b(ENOTFOUND|EAI_AGAIN|ECONNREFUSED|ECONNRESET|ETIMEDOUT|ENETUNREACH|ENOTCACHED)\b/;
/** Options for every npm run. The last ones override settings that the project's `.npmrc` may have. */
const NPM_OPTIONS = [
  "--no-audit",
  "--no-fund",
  "--loglevel=error",
  "--ignore-scripts",
  "--include=optional",
  "--no-engine-strict",
  "--package-lock",
  "--no-global",
  "--install-strategy=hoisted",
  // A cached list of versions may be older than the version that this release pins.
  "--no-prefer-offline",
  "--prefer-online",
];

/**
 * Installs the parts that are missing.
 *
 * @param root the folder of the commands' code
 * @throws Error with a user-facing message
 */
export async function installParts(
  root: string,
  names: readonly PartName[],
  stop: AbortSignal,
): Promise<void> {
  const getFolder = (name: PartName) => partFolder(root, name);
  const missing = names.filter((name) => !isInstalled(getFolder(name)));
  for (const name of names) {
    markUsed(getFolder(name));
    deleteOldVersions(dirname(getFolder(name)));
  }
  if (missing.length === 0) return;
  const listed = missing.map((name) => `${PARTS[name].title} (${PARTS[name].sizeMb} MB)`);
  log(
    `Installing into ${cacheDir()} (first use only): ${new Intl.ListFormat("en-GB").format(listed)}.`,
  );
  if (missing.includes("miniflare"))
    log(
      "Miniflare is not needed if the project has the latest wrangler, nor is Node if it has Node 26.",
    );
  const startedAtMs = performance.now();
  const seconds = () => Math.round((performance.now() - startedAtMs) / 1000);
  const progress = progressLine("installing");
  const timer = setInterval(() => progress.show(`${seconds()} s`), PROGRESS_INTERVAL_MS);
  const results = await Promise.allSettled(missing.map((name) => install(root, name, stop)));
  clearInterval(timer);
  progress.end();
  if (stop.aborted) throw new Error("Stopped. The next start installs the rest.");
  for (const result of results) if (result.status === "rejected") throw result.reason;
  log(`Installed in ${seconds()} s.`);
}

export function partFolder(root: string, name: PartName): string {
  return join(cacheDir(), name, readBuild(root).parts[name]);
}

/** Returns the path of the Node binary in the `node` part. */
export function installedNode(root: string): string {
  return join(partFolder(root, "node"), "node_modules", nodePackage(), "bin", "node");
}

async function install(root: string, name: PartName, stop: AbortSignal): Promise<void> {
  const folder = partFolder(root, name);
  const lock = await lockCacheFolder(folder, stop);
  try {
    if (isInstalled(folder)) return;
    if (name === "node") await installNode(folder, readBuild(root).tested.node, stop);
    else {
      for (const file of ["package.json", "package-lock.json"])
        writeFileSync(join(folder, file), readFileSync(join(root, "parts", name, file)));
      await runNpm(["ci"], folder, stop);
    }
    writeFileSync(join(folder, "installed"), "");
  } finally {
    await lock.release();
  }
}

async function installNode(folder: string, version: string, stop: AbortSignal): Promise<void> {
  rmSync(join(folder, "node_modules"), { recursive: true, force: true });
  writeFileSync(join(folder, "package.json"), "{}");
  await runNpm(["install", `${nodePackage()}@${version}`], folder, stop);
  // The headers are needed only to compile add-ons.
  rmSync(join(folder, "node_modules", nodePackage(), "include"), { recursive: true, force: true });
}

function makeFolder(folder: string): void {
  try {
    mkdirSync(folder, { recursive: true });
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw new Error(
      `${folder} cannot be created (${code}). Choose another folder with EDGE_KV_PATTERNS_CACHE.`,
      { cause: error },
    );
  }
}

const isInstalled = (folder: string) => existsSync(join(folder, "installed"));

/** Prints to stderr, so that the command's own output is unaffected. */
function log(line: string): void {
  process.stderr.write(`${line}\n`);
}

/** Creates a folder in the cache, and waits until no other command is installing into it. */
export async function lockCacheFolder(folder: string, signal: AbortSignal): Promise<FolderLock> {
  makeFolder(folder);
  for (let hasNotified = false; ; hasNotified = true) {
    const lock = await tryLockFolder(folder);
    if (lock !== null) return lock;
    if (!hasNotified) log(`Another command is installing into ${folder}. Waiting for it …`);
    await sleep(LOCK_POLL_MS, undefined, { signal });
  }
}

/** npm gets the project's registry and token through a link to its `.npmrc`, so that the cache never holds a copy. */
async function runNpm(args: readonly string[], folder: string, stop: AbortSignal): Promise<void> {
  stop.throwIfAborted();
  const [link, npmrc] = [join(folder, ".npmrc"), projectNpmrc(process.cwd())];
  rmSync(link, { force: true });
  if (npmrc !== null) symlinkSync(npmrc, link);
  const child = spawn("npm", [...args, ...NPM_OPTIONS], {
    cwd: folder,
    stdio: ["ignore", "ignore", "pipe"],
  });
  let stderr = "";
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    stderr = (stderr + text).slice(-STDERR_MAX_CHARS);
  });
  exitWithThisProcess(child);
  stop.addEventListener("abort", () => child.kill("SIGTERM"));
  const code = await new Promise<number | string>((resolve) => {
    child.once("error", ({ message }) => resolve(message));
    child.once("close", (exitCode) => resolve(exitCode ?? 1));
  });
  rmSync(link, { force: true });
  if (code !== 0) throw new Error(failureText(code, stderr.trim()));
}

/** Finds the nearest `.npmrc` next to a package.json. In a monorepo, that is usually at the root. */
function projectNpmrc(folder: string): string | null {
  const npmrc = join(folder, ".npmrc");
  if (existsSync(npmrc) && existsSync(join(folder, "package.json"))) return npmrc;
  return dirname(folder) === folder ? null : projectNpmrc(dirname(folder));
}

function failureText(code: number | string, stderr: string): string {
  // npm is usually a batch file there, which only a shell can run.
  if (typeof code === "string" && isWindows()) return "The dependencies could not be installed.";
  if (typeof code === "string")
    return `The first start needs npm, which failed to run (${code}). Install npm, or add it to the PATH.`;
  const settings =
    "npm reads the registry and token from .npmrc in the project or your home folder, not from Yarn's or Bun's configuration.";
  if (NETWORK_ERROR.test(stderr))
    return `The npm registry cannot be reached. Only the first start needs the network. ${settings} npm reported:\n${stderr}`;
  if (/\bE40[13]\b/.test(stderr))
    return `The npm registry denied access. ${settings} npm reported:\n${stderr}`;
  return `npm could not install the command's dependencies. Fix the cause below, then run the command again.\n${stderr}`;
}
