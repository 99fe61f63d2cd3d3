/** @module Reports an unusable output path in a sentence, and before the work whose result would be lost. */
import { accessSync, constants, lstatSync, mkdtempSync, rmdirSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { UsageError } from "./command-error.ts";

const IS_A_FILE = "it is a file, or inside one";
const REASONS: Readonly<Record<string, string>> = {
  EACCES: "permission is denied",
  EEXIST: IS_A_FILE,
  ENOENT: "a folder is missing",
  ENOSPC: "the disk is full",
  ENOTDIR: IS_A_FILE,
  EROFS: "the file system is read-only",
};

const unusable = (option: string, path: string, reason: string) =>
  new UsageError(`Cannot write to ${path}: ${reason}. Choose another path with ${option}.`);

/** Runs `write`, and turns an error of the file system into a `UsageError` that names the option. */
export function writeTo(option: string, path: string, write: () => void): void {
  try {
    write();
  } catch (error) {
    if (!(error instanceof Error && "syscall" in error && "code" in error)) throw error;
    throw unusable(option, path, REASONS[String(error.code)] ?? error.message);
  }
}

/** Throws unless the folder can be written to or created. Leaves nothing behind. */
export function requireOutputFolder(option: string, path: string): void {
  writeTo(option, path, () => {
    let existing = resolve(path);
    while (!lstatSync(existing, { throwIfNoEntry: false })) existing = dirname(existing);
    tryWritingIn(existing);
  });
}

/** Throws unless the file can be overwritten, or created in an existing folder. Leaves nothing behind. */
export function requireOutputFile(option: string, path: string): void {
  writeTo(option, path, () => {
    const stats = statSync(path, { throwIfNoEntry: false });
    if (stats?.isDirectory()) throw unusable(option, path, "it is a folder");
    if (stats === undefined) tryWritingIn(dirname(path));
    else accessSync(path, constants.W_OK);
  });
}

function tryWritingIn(folder: string): void {
  rmdirSync(mkdtempSync(join(folder, ".write-check-")));
}
