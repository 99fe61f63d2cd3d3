/**
 * @module
 * Finds or installs redis-server 7.0 or newer, the one program that `npm install` does not provide. Valkey works too.
 */

import { spawn } from "node:child_process";
import { basename, dirname } from "node:path";
import { cacheDir } from "../../command-support/install-location.ts";
import { isWindows, windowsAdvice } from "../../command-support/native-windows.ts";
import { findProgram, findPrograms, programVersion } from "./programs.ts";
import {
  canUnpackRedis,
  isSuitableRedis,
  REDIS_MAJOR_MIN,
  unpackedRedisDir,
  unpackRedis,
} from "./unpack-redis.ts";

// Determines how this system's package manager installs redis-server, and whether that is possible without sudo.

export interface Installation {
  /** The command line, as a user would type it. */
  readonly text: string;
  /** The same commands as programs and arguments. Empty if the user has to run them manually. */
  readonly commands: readonly (readonly [string, ...string[]])[];
}

interface PackageManager {
  readonly program: string;
  readonly commands: readonly (readonly [string, ...string[]])[];
  /** The account under which the commands may run automatically: `root` only, or only a regular `user`. */
  readonly runs: "root" | "user" | "by hand";
}

const PACKAGE_MANAGERS: readonly PackageManager[] = [
  {
    program: "apt-get",
    commands: [
      ["apt-get", "update"],
      ["apt-get", "install", "-y", "--reinstall", "--no-install-recommends", "redis-server"],
    ],
    runs: "root",
  },
  { program: "brew", commands: [["brew", "install", "redis"]], runs: "user" },
  { program: "dnf", commands: [["dnf", "install", "-y", "redis"]], runs: "by hand" },
  { program: "apk", commands: [["apk", "add", "redis"]], runs: "by hand" },
  { program: "pacman", commands: [["pacman", "-S", "--noconfirm", "redis"]], runs: "by hand" },
];

/** Returns `null` if this system has none of the package managers above. */
function redisInstallation(isRoot: boolean): Installation | null {
  const manager = PACKAGE_MANAGERS.find(({ program }) => findProgram(program) !== null);
  if (manager === undefined) return null;
  const needsSudo = manager.runs !== "user" && !isRoot;
  const text = manager.commands
    .map((command) => `${needsSudo ? "sudo " : ""}${command.join(" ")}`)
    .join(" && ");
  const mayRun = manager.runs === "root" ? isRoot : manager.runs === "user" && !isRoot;
  return { text, commands: mayRun ? manager.commands : [] };
}

/** Runs the install commands and shows their output. Returns whether all of them succeeded. */
async function install({ commands }: Installation): Promise<boolean> {
  for (const [program, ...args] of commands) {
    const isDone = await new Promise<boolean>((resolve) => {
      const child = spawn(program, args, {
        // Send the installer's progress to stderr, so that it does not mix with this command's stdout.
        stdio: ["ignore", process.stderr, process.stderr],
        env: { ...process.env, DEBIAN_FRONTEND: "noninteractive" },
      });
      child.once("error", () => resolve(false));
      child.once("exit", (code) => resolve(code === 0));
    });
    if (!isDone) return false;
  }
  return commands.length > 0;
}

export type RedisState =
  | { readonly kind: "fine"; readonly detail: string }
  /** `fix` says how to install it. */
  | { readonly kind: "missing"; readonly detail: string; readonly fix: string };

const MANUAL_INSTALL_HINT =
  "install Redis 7.0 or newer: https://redis.io/docs/latest/operate/oss_and_stack/install/";
const WITHOUT_ROOT_HINT =
  "Or, without root, install Miniforge (https://conda-forge.org/download/) and run:\nconda install -c conda-forge redis-server";

/** Saves a version check for each of a stack's servers. */
let serverPath: string | undefined;

/** Finds the first suitable server: a redis-server on PATH, a valkey-server on PATH, or the copy in the cache. */
export function redisState(): RedisState {
  const paths = [
    ...findPrograms("redis-server"),
    ...findPrograms("valkey-server"),
    ...findPrograms("redis-server", [unpackedRedisDir()]),
  ];
  let problem: string | undefined;
  for (const path of paths) {
    const version = programVersion(path, ["--version"]);
    if (isSuitableRedis(version)) {
      serverPath = path;
      return { kind: "fine", detail: `${version?.text}, ${path}` };
    }
    problem ??=
      version === null
        ? `${path} does not run`
        : `${path} is version ${version.text}, but ${REDIS_MAJOR_MIN}.0 or newer is needed`;
  }
  return { kind: "missing", detail: problem ?? "redis-server is not installed", fix: redisFix() };
}

function redisFix(): string {
  if (isWindows()) return windowsAdvice("The local stack");
  if (shouldUnpack())
    return `run a command that needs Redis, which downloads it into ${cacheDir()}`;
  return `${systemInstallation()?.text ?? MANUAL_INSTALL_HINT}\n${WITHOUT_ROOT_HINT}`;
}

/** The program to run for a Redis server. If there is no suitable one, returns the usual name. */
export function redisProgram(): string {
  if (serverPath === undefined) redisState();
  return serverPath ?? "redis-server";
}

/** The command-line client that came with the server: its name if it is on PATH, and otherwise its path. */
export function redisCliProgram(): string {
  const name = basename(redisProgram()).replace("-server", "-cli");
  if (findProgram(name) !== null) return name;
  return findPrograms(name, [dirname(redisProgram())])[0] ?? name;
}

/**
 * Installs redis-server if it is missing and that is possible without sudo. Otherwise prints how to install it. Returns
 * whether a server is available afterwards.
 */
export async function ensureRedisServer(
  log: (line: string) => void,
  stop: AbortSignal = new AbortController().signal,
): Promise<boolean> {
  if (isWindows()) return fail(windowsAdvice());
  const before = redisState();
  if (before.kind === "fine") return true;
  const installation = systemInstallation();
  let needsUnpacking = shouldUnpack();
  if (installation !== null && installation.commands.length > 0 && !needsUnpacking) {
    log(`redis-server is not installed. Installing it: ${installation.text}`);
    if (!(await install(installation))) {
      log("redis-server could not be installed; see the output above.");
      // Another apt may hold the locks, as it does for minutes on a machine that has just started.
      needsUnpacking = canUnpackRedis();
    }
  }
  if (needsUnpacking) {
    log(
      `${before.detail}. Downloading your distribution's Redis into ${cacheDir()} (first use only).`,
    );
    try {
      await unpackRedis(stop);
    } catch (error) {
      if (stop.aborted) return false;
      const reason = error instanceof Error ? error.message : String(error);
      return fail(`${reason}\nAlternatively, ${MANUAL_INSTALL_HINT}\n${WITHOUT_ROOT_HINT}`);
    }
  }
  const after = redisState();
  if (after.kind === "missing")
    return fail(`${after.detail}. To fix it:\n${after.fix.replace(/^/gm, "  ")}`);
  log(`redis-server is installed: ${after.detail}`);
  return true;
}

const shouldUnpack = () => !isRoot() && canUnpackRedis();

/** The user's own redis-server is never replaced, even if it is too old. */
const systemInstallation = () =>
  findProgram("redis-server") === null ? redisInstallation(isRoot()) : null;

function fail(message: string): false {
  process.stderr.write(`${message}\n`);
  return false;
}

function isRoot(): boolean {
  return process.getuid?.() === 0;
}
