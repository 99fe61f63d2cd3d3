/** @module Reads a project's source files, so that the commands can tell what the app uses without building it. */
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";

const SOURCE = /\.(?:[cm]?[jt]sx?|svelte|vue|astro)$/;
const NOT_APP = /\.(?:d|test|spec)\.\w+$/;
/** Dependencies, build output and tests. */
const SKIPPED_FOLDERS = ["node_modules", "dist", "build", "out", "coverage", "test", "tests"];
const FILES_MAX = 20_000;
/** A larger file is generated. */
const FILE_MAX_BYTES = 512 * 1024;

/** Blanks the comments that start a line, so that positions stay the same. One that follows code could be part of a string. */
export function withoutComments(code: string): string {
  return code.replace(/^[ \t]*(?:\/\/.*|\/\*[\s\S]*?\*\/)/gm, (comment) =>
    comment.replace(/[^\r\n]/g, " "),
  );
}

/**
 * The text of each file, without comment lines. Folders nearer to the top come first.
 *
 * @param skippedDir a folder to leave out
 */
export function readSources(projectDir: string, skippedDir?: string): string[] {
  const sources: string[] = [];
  const folders = [projectDir];
  for (const folder of folders) {
    for (const entry of entriesOf(folder)) {
      const { name } = entry;
      const path = join(folder, name);
      if (path === skippedDir) continue;
      if (entry.isDirectory() && !isSkipped(name, folder === projectDir)) folders.push(path);
      if (!entry.isFile() || !SOURCE.test(name) || NOT_APP.test(name)) continue;
      if (statSync(path).size > FILE_MAX_BYTES) continue;
      sources.push(withoutComments(readFileSync(path, "utf8")));
      if (sources.length === FILES_MAX) return sources;
    }
  }
  return sources;
}

/** Further down, `build` or `test` may be a route. `.server` holds server code in React Router. */
function isSkipped(name: string, isTopLevel: boolean): boolean {
  if (name.startsWith(".")) return name !== ".server";
  return isTopLevel ? SKIPPED_FOLDERS.includes(name) : name === "node_modules";
}

/** A folder that cannot be read, such as a container's volume, has no sources. */
function entriesOf(folder: string) {
  try {
    return readdirSync(folder, { withFileTypes: true });
  } catch {
    return [];
  }
}
