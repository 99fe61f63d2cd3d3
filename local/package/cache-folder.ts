/**
 * @module
 * The folder outside of any project in which the package keeps what its commands need:
 *
 * | `<cache>/…` | |
 * |---|---|
 * | `<part>/<hash>/` | one version of a part (`on-demand-dependencies.ts`) |
 * | `code/<hash>/` | the code of one build, with links to its parts |
 * | `<hash>/` | everything of an earlier version of the package, 410 MB |
 * | `bin/` | programs that a command has built (k6) |
 */
import { existsSync, readdirSync, renameSync, rmSync, statSync, utimesSync } from "node:fs";
import { homedir } from "node:os";
import { isAbsolute, join, resolve } from "node:path";

/** Two projects with different versions of the package can take turns without a download. */
const VERSIONS_KEPT = 2;
/** A command that still runs may start a process from its version at any time. */
const IN_USE_MS = 7 * 24 * 3_600_000;
/** The name of everything that is a version: the beginning of a hash. */
const VERSION_NAME = /^[0-9a-f]{16}$/;

export function cacheDir(
  environment: NodeJS.ProcessEnv = process.env,
  platform: NodeJS.Platform = process.platform,
): string {
  const { EDGE_KV_PATTERNS_CACHE: chosen, XDG_CACHE_HOME: xdg, LOCALAPPDATA } = environment;
  if (chosen) return resolve(chosen);
  // The standard says that a relative path is to be ignored.
  if (xdg && isAbsolute(xdg)) return join(xdg, "edge-kv-patterns");
  if (platform === "darwin") return join(homedir(), "Library", "Caches", "edge-kv-patterns");
  if (platform === "win32" && LOCALAPPDATA) return join(LOCALAPPDATA, "edge-kv-patterns");
  return join(homedir(), ".cache", "edge-kv-patterns");
}

/** Remembers that a version is used, for `deleteOldVersions`. Another user's cache may be one that only they can change. */
export function markUsed(version: string): void {
  const now = new Date();
  try {
    utimesSync(version, now, now);
  } catch {
    // It is only deleted earlier.
  }
}

/** Keeps the versions in this folder that were used last, and all that were used within a week. Never throws. */
export function deleteOldVersions(folder: string, kept: number = VERSIONS_KEPT): void {
  try {
    const versions = readdirSync(folder)
      .filter((name) => VERSION_NAME.test(name))
      .map((name) => join(folder, name))
      // The user may have chosen a folder with files of their own.
      .filter((path) => existsSync(join(path, "package.json")))
      .map((path) => ({ path, usedMs: statSync(path).mtimeMs }))
      .sort((a, b) => b.usedMs - a.usedMs);
    for (const { path, usedMs } of versions.slice(kept)) {
      if (Date.now() - usedMs < IN_USE_MS) continue;
      // Half of a version would look like a whole one.
      renameSync(path, `${path}.old`);
      rmSync(`${path}.old`, { recursive: true, force: true });
    }
  } catch {
    // The cache is another user's, or another command is deleting the same ones.
  }
}
