/**
 * @module
 * Finds or installs redis-server 7.0 or newer, the one program that `npm install` does not provide.
 */
import { install, redisInstallation } from "./package-manager.ts";
import { findProgram, isAtLeast, programVersion } from "./programs.ts";

export type RedisState =
  | { readonly kind: "fine"; readonly detail: string }
  /** `fix` is the command that installs it. */
  | { readonly kind: "missing"; readonly detail: string; readonly fix: string };

const MAJOR_MIN = 7;
const DOWNLOADS =
  "install Redis 7.0 or newer: https://redis.io/docs/latest/operate/oss_and_stack/install/";

export async function redisState(): Promise<RedisState> {
  const fix = redisInstallation(isRoot())?.text ?? DOWNLOADS;
  const path = findProgram("redis-server");
  if (path === null) return { kind: "missing", detail: "redis-server is not installed", fix };
  const version = await programVersion(path, ["--version"]);
  if (version === null) return { kind: "missing", detail: `${path} does not run`, fix };
  if (isAtLeast(version, MAJOR_MIN, 0)) return { kind: "fine", detail: `${version.text}, ${path}` };
  return {
    kind: "missing",
    detail: `${path} is version ${version.text}, but ${MAJOR_MIN}.0 or newer is needed`,
    fix: DOWNLOADS,
  };
}

/**
 * Installs redis-server if it is missing and the package manager works without sudo. Otherwise prints the install
 * command. Returns whether redis-server is available afterwards.
 */
export async function ensureRedisServer(say: (line: string) => void): Promise<boolean> {
  const state = await redisState();
  if (state.kind === "fine") return true;
  const installation = findProgram("redis-server") === null ? redisInstallation(isRoot()) : null;
  if (installation !== null && installation.commands.length > 0) {
    say(`redis-server is not installed. Installing it: ${installation.text}`);
    const isInstalled = await install(installation);
    const after = await redisState();
    if (isInstalled && after.kind === "fine") {
      say(`redis-server is installed: ${after.detail}`);
      return true;
    }
    say("redis-server could not be installed; see the output above.");
  }
  process.stderr.write(`${state.detail}. To fix it:\n  ${state.fix}\n`);
  return false;
}

function isRoot(): boolean {
  return process.getuid?.() === 0;
}
