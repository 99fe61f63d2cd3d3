/**
 * @module
 * Finds k6 on the PATH or in `TOOLS_DIR`, or builds it there from its Go module (k6 is not an npm package). If neither
 * works, the error contains the install command for the platform.
 */
import { execFile, spawn } from "node:child_process";
import { mkdirSync } from "node:fs";
import { join, relative } from "node:path";
import { promisify } from "node:util";
import { CommandError } from "../../command-support/command-error.ts";
import { TOOLS_DIR } from "../../command-support/install-location.ts";
import { RunStoppedError, throwIfStopped } from "../../command-support/stop-signals.ts";
import { findProgram, isAtLeast, programVersion } from "../../stack/dependencies/programs.ts";

const run = promisify(execFile);

const K6_MODULE = "go.k6.io/k6@v1.8.1";
const SUPPORTED_MAJORS: readonly number[] = [1, 2];
/** The oldest supported k6. From 1.3 on, the summary is disabled the same way as in 2.x. */
const [MAJOR_MIN, MINOR_MIN] = [1, 3];
const GO_MINIMUM: readonly [major: number, minor: number] = [1, 25];
const PROGRESS_INTERVAL_MS = 10_000;

export interface K6 {
  readonly path: string;
  readonly version: string;
}

/** Thrown when k6 is not installed and cannot be built here. The message explains how to install it. */
class K6MissingError extends CommandError {
  override readonly name = "K6MissingError";
}

/** Finds k6, or builds it once, which takes about two minutes. Aborting `signal` cancels the build. */
export async function findOrBuildK6(log: (line: string) => void, signal: AbortSignal): Promise<K6> {
  const found = await findK6();
  if (found !== null) return found;
  const blocker = findBuildBlocker();
  if (blocker !== null) throw new K6MissingError(blocker);
  await build(log, signal);
  const built = await findK6();
  if (built !== null) return built;
  throw new K6MissingError(installAdvice("k6 was built from source but does not run"));
}

export async function findK6(): Promise<K6 | null> {
  const name = process.platform === "win32" ? "k6.exe" : "k6";
  for (const path of [findProgram(name) ?? name, join(TOOLS_DIR, name)]) {
    const version = await readK6Version(path);
    if (version !== null) return { path, version };
  }
  return null;
}

/** Returns null if k6 can be built here. Otherwise returns the reason, with installation instructions. */
export function findBuildBlocker(): string | null {
  const go = programVersion("go", ["version"]);
  if (go === null) return installAdvice("Go is not installed");
  if (isAtLeast(go, ...GO_MINIMUM)) return null;
  return installAdvice(`Go ${go.text} is older than ${GO_MINIMUM.join(".")}`);
}

/** Returns the version of a supported k6, else `null`. */
async function readK6Version(path: string): Promise<string | null> {
  try {
    const { stdout } = await run(path, ["version"], { timeout: 20_000 });
    return parseK6Version(stdout);
  } catch {
    return null;
  }
}

/** `k6 v1.8.1 (go1.26.8, linux/amd64)` -> `1.8.1`; `null` for versions that are not supported. */
export function parseK6Version(text: string): string | null {
  const [, version, major, minor] = /\bk6(?:\.exe)? v((\d+)\.(\d+)\.\d+\S*)/.exec(text) ?? [];
  const isRecent = Number(major) !== MAJOR_MIN || Number(minor) >= MINOR_MIN;
  return version !== undefined && SUPPORTED_MAJORS.includes(Number(major)) && isRecent
    ? version
    : null;
}

async function build(log: (line: string) => void, signal: AbortSignal): Promise<void> {
  throwIfStopped(signal);
  log(
    `k6 is not installed. Building ${K6_MODULE} in ${relative(".", TOOLS_DIR)}; this takes about two minutes the first time.`,
  );
  mkdirSync(TOOLS_DIR, { recursive: true });
  const startMs = Date.now();
  const progress = setInterval(() => {
    log(`  still building k6, ${Math.round((Date.now() - startMs) / 1_000)} s`);
  }, PROGRESS_INTERVAL_MS);
  try {
    await new Promise<void>((resolve, reject) => {
      const child = spawn("go", ["install", K6_MODULE], {
        env: { ...process.env, GOBIN: TOOLS_DIR, GOFLAGS: "" },
        stdio: ["ignore", "ignore", "inherit"],
        signal,
      });
      child.on("error", (error) => reject(signal.aborted ? new RunStoppedError() : error));
      child.on("exit", (code) => {
        if (code === 0) resolve();
        else reject(new K6MissingError(installAdvice(`"go install ${K6_MODULE}" failed`)));
      });
    });
  } finally {
    clearInterval(progress);
  }
  log(`k6 is built (${Math.round((Date.now() - startMs) / 1_000)} s)`);
}

export function installAdvice(reason: string, platform: string = process.platform): string {
  const command =
    {
      darwin: "brew install k6",
      win32: "winget install k6 --source winget",
    }[platform] ??
    "see https://grafana.com/docs/k6/latest/set-up/install-k6/ (Debian and Fedora packages), or install Go 1.25 and run this again";
  return `k6 1.3 or later is not installed, and cannot be built here: ${reason}.\nInstall k6: ${command}`;
}
