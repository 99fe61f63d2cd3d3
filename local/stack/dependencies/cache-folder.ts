/**
 * @module
 * Manages the cache folder, which holds the commands' dependencies outside of any project:
 *
 * | `<cache>/…` | Contents |
 * |---|---|
 * | `<part>/<hash>/` | one version of a part (`on-demand-dependencies.ts`) |
 * | `code/<hash>/` | the code of one build, with links to its parts |
 * | `<hash>/` | an installation that is not split into parts, 410 MB. It is never used, only deleted |
 * | `redis-server/` | the distribution's Redis, for a user without root (`unpack-redis.ts`) |
 * | `ca-certificates.pem` | Node's CA certificates, on a system without any (`ca-certificates.ts`) |
 * | `bin/` | binaries that a command has built (k6) |
 */
import { existsSync, readdirSync, renameSync, rmSync, statSync, utimesSync } from "node:fs";
import { homedir } from "node:os";
import { isAbsolute, join, resolve } from "node:path";

/**
 * The number of versions to keep. Two let a user switch between projects with different package versions without a
 * download.
 */
const VERSIONS_KEPT = 2;
/** Recently used versions are retained, because a running command may start a process from its version at any time. */
const RETENTION_MS = 7 * 24 * 3_600_000;
/** Version folders are named after a hash prefix. */
const VERSION_NAME = /^[0-9a-f]{16}$/;

export function cacheDir(
  environment: NodeJS.ProcessEnv = process.env,
  platform: NodeJS.Platform = process.platform,
): string {
  const { EDGE_KV_PATTERNS_CACHE: customDir, XDG_CACHE_HOME: xdg, LOCALAPPDATA } = environment;
  if (customDir) return resolve(customDir);
  // The XDG specification requires relative paths to be ignored.
  if (xdg && isAbsolute(xdg)) return join(xdg, "edge-kv-patterns");
  if (platform === "darwin") return join(homedir(), "Library", "Caches", "edge-kv-patterns");
  if (platform === "win32" && LOCALAPPDATA) return join(LOCALAPPDATA, "edge-kv-patterns");
  return join(homedir(), ".cache", "edge-kv-patterns");
}

/**
 * Records that a version was used, for `deleteOldVersions`. Never throws, because another user's cache may be
 * read-only.
 */
export function markUsed(version: string): void {
  const now = new Date();
  try {
    utimesSync(version, now, now);
  } catch {
    // At worst, the version is deleted sooner.
  }
}

/**
 * Deletes all versions in the folder except the most recently used ones and those used within the last week. Never
 * throws.
 */
export function deleteOldVersions(folder: string, keepCount: number = VERSIONS_KEPT): void {
  try {
    const versions = readdirSync(folder)
      .filter((name) => VERSION_NAME.test(name))
      .map((name) => join(folder, name))
      // The user may have chosen a folder with files of their own.
      .filter((path) => existsSync(join(path, "package.json")))
      .map((path) => ({ path, usedMs: statSync(path).mtimeMs }))
      .sort((a, b) => b.usedMs - a.usedMs);
    for (const { path, usedMs } of versions.slice(keepCount)) {
      if (Date.now() - usedMs < RETENTION_MS) continue;
      // Rename first, because a partly deleted version would look complete.
      renameSync(path, `${path}.old`);
      rmSync(`${path}.old`, { recursive: true, force: true });
    }
  } catch {
    // The cache belongs to another user, or another command is deleting the same versions.
  }
}
