/** @module Lists the repository's own files, in a clone or in a source archive. Paths are relative to its root. */
import { spawnSync } from "node:child_process";
import { existsSync, globSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../command-support/install-location.ts";

const GIT_ARGS = ["ls-files", "-z", "--cached", "--others", "--exclude-standard"];

/** `**` skips hidden folders, and with them the data of stacks and the caches of tools. */
const IN_ARCHIVE = ["**/*", "**/.npmrc", "{.ci,.github}/**"];
const GENERATED = ["**/node_modules", "**/dist"];
const isLocalRun = (path: string) => /^loadtest\/results\/(?!example\/)/.test(path);

export function repositoryPaths(root: string = ROOT): string[] {
  const git = existsSync(join(root, ".git"))
    ? spawnSync("git", GIT_ARGS, { cwd: root, encoding: "utf8" })
    : null;
  // Git may be missing, or reject a clone that belongs to another user, as in a container.
  const paths =
    git?.status === 0
      ? git.stdout.split("\0")
      : globSync(IN_ARCHIVE, { cwd: root, exclude: GENERATED }).filter((path) => !isLocalRun(path));
  // Git also lists a deleted file, until its deletion is staged.
  const isFile = (path: string) => statSync(join(root, path), { throwIfNoEntry: false })?.isFile();
  return paths.filter(isFile).sort();
}

export const readRepositoryFile = (path: string): string => readFileSync(join(ROOT, path), "utf8");
