/** @module Finds the code through which a Worker uses this package without importing it: other packages of its workspace. */
import { existsSync, realpathSync } from "node:fs";
import { dirname, join, sep } from "node:path";
import { type Project, projectSources } from "../project/project.ts";
import { readSourceFiles } from "../project/sources.ts";

export const PACKAGE = "edge-kv-patterns";
const PACKAGES_MAX = 100;
const IMPORTED_PACKAGE = /(?<=\b(?:from|import|require)[ (]{0,2}["'])(?:@[\w.-]+\/)?\w[\w.-]*/g;

/** Returns the sources of the workspace packages that use this package, among those that the Worker imports at any depth. */
export function workspaceSources(project: Project): string[] {
  const packages = new Map([[project.dir, projectSources(project)]]);
  for (const [from, sources] of packages) {
    for (const name of new Set(sources.flatMap((text) => text.match(IMPORTED_PACKAGE) ?? []))) {
      const dir = name === PACKAGE ? null : linkedPackage(from, name);
      if (dir === null || packages.has(dir) || packages.size > PACKAGES_MAX) continue;
      packages.set(
        dir,
        readSourceFiles(dir).map(({ text }) => text),
      );
    }
  }
  return [...packages.values()].slice(1).filter(mentionsPackage).flat();
}

export function mentionsPackage(sources: readonly string[]): boolean {
  return sources.some((text) => text.includes(PACKAGE));
}

/** Package managers install a workspace package as a link that leads out of `node_modules`. */
function linkedPackage(from: string, name: string): string | null {
  const path = join(from, "node_modules", name);
  if (!existsSync(path)) return dirname(from) === from ? null : linkedPackage(dirname(from), name);
  const dir = realpathSync(path);
  return dir.split(sep).includes("node_modules") ? null : dir;
}
