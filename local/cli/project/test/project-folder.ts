/** @module A temporary folder with a user's files, for one test. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { createTempDir } from "../../../testing/temp-dir.ts";

export type Files = Readonly<Record<string, string>>;

export function projectFolder(files: Files) {
  const dir = createTempDir();
  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(dir, path)), { recursive: true });
    writeFileSync(join(dir, path), text);
  };
  for (const [path, text] of Object.entries(files)) write(path, text);
  return { dir, write, read: (path: string) => readFileSync(join(dir, path), "utf8") };
}
