/**
 * @module
 * Reads a project's source files, so that the commands can detect what the app uses without building it.
 */
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { parseModule, rangeOf } from "./syntax.ts";

const SOURCE_FILE = /\.(?:[cm]?[jt]sx?|svelte|vue|astro)$/;
const NON_APP_FILE = /\.(?:d|test|spec)\.\w+$/;
/** Dependencies, build output and tests. */
const SKIPPED_FOLDERS = ["node_modules", "dist", "build", "out", "coverage", "test", "tests"];
const FILES_MAX = 20_000;
/** Larger files are assumed to be generated. */
const FILE_MAX_BYTES = 512 * 1024;

/** Only code with routes or with calls into this package is parsed, because a project may have thousands of files. */
const WORTH_PARSING = /edge-kv-patterns|\bhono\b|\.route\(/;

/**
 * Replaces comments with spaces, so that offsets stay the same. In code that is not parsed, trailing comments are left
 * alone, because they could be part of a string.
 */
export function withoutComments(code: string): string {
  const blank = (comment: string) => comment.replace(/[^\r\n]/g, " ");
  if (!WORTH_PARSING.test(code) || !parseModule(code).isParsed)
    return code.replace(/^[ \t]*(?:\/\/.*|\/\*[\s\S]*?\*\/)/gm, blank);
  return parseModule(code)
    .comments.map(rangeOf)
    .reduce(
      (text, { start, end }) =>
        text.slice(0, start) + blank(code.slice(start, end)) + text.slice(end),
      code,
    );
}

/** Lists the modules whose routes are unknown, because they do not parse. */
export function findUnparsed(files: readonly SourceFile[]): SourceFile[] {
  return files.filter(
    ({ path, text }) =>
      /[jt]sx?$/.test(path) && WORTH_PARSING.test(text) && !parseModule(text).isParsed,
  );
}

export interface SourceFile {
  readonly path: string;
  /** Without comments. */
  readonly text: string;
}

/** Reads each source file. Folders nearer to the top come first. */
export function readSourceFiles(projectDir: string): SourceFile[] {
  const sources: SourceFile[] = [];
  const folders = [projectDir];
  for (const folder of folders) {
    for (const entry of listEntries(folder)) {
      const { name } = entry;
      const path = join(folder, name);
      if (entry.isDirectory() && !isSkipped(name, folder === projectDir)) folders.push(path);
      const file = entry.isFile() ? readSourceFile(path) : null;
      if (file !== null) sources.push(file);
      if (sources.length === FILES_MAX) return sources;
    }
  }
  return sources;
}

/** Returns null if the path is not a source file of an app. */
export function readSourceFile(path: string): SourceFile | null {
  if (!SOURCE_FILE.test(path) || NON_APP_FILE.test(path) || !existsSync(path)) return null;
  const stats = statSync(path);
  if (!stats.isFile() || stats.size > FILE_MAX_BYTES) return null;
  return { path, text: withoutComments(readFileSync(path, "utf8")) };
}

/**
 * Below the top level, a folder named `build` or `test` may be a route. `.server` holds server code in React Router.
 */
function isSkipped(name: string, isTopLevel: boolean): boolean {
  if (name.startsWith(".")) return name !== ".server";
  return isTopLevel ? SKIPPED_FOLDERS.includes(name) : name === "node_modules";
}

/** Lists a folder. An unreadable folder, such as a container's volume, is treated as empty. */
function listEntries(folder: string) {
  try {
    return readdirSync(folder, { withFileTypes: true });
  } catch {
    return [];
  }
}
