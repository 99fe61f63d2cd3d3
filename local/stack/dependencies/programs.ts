/** @module Finds programs on PATH and reads their versions. */
import { spawnSync } from "node:child_process";
import { accessSync, constants } from "node:fs";
import { delimiter, join, resolve } from "node:path";

const TIMEOUT_MS = 10_000;

/** The full path of a program on PATH, or `null`. */
export function findProgram(name: string): string | null {
  return findPrograms(name)[0] ?? null;
}

/** Every program with this name in these folders, which default to those on PATH. */
export function findPrograms(
  name: string,
  dirs: readonly string[] = (process.env["PATH"] ?? "").split(delimiter),
): string[] {
  return dirs.flatMap((dir) => {
    try {
      accessSync(join(dir, name), constants.X_OK);
      return resolve(dir, name);
    } catch {
      return [];
    }
  });
}

/** Returns the first `major.minor[.patch]` that the program prints, or `null` if the program fails to run. */
export function programVersion(program: string, args: readonly string[]): Version | null {
  const { status, stdout, stderr } = spawnSync(program, args, { timeout: TIMEOUT_MS });
  return status === 0 ? parseVersion(`${stdout}${stderr}`) : null;
}

export interface Version {
  readonly text: string;
  readonly major: number;
  readonly minor: number;
}

export function parseVersion(text: string): Version | null {
  const match = /(\d+)\.(\d+)(?:\.\d+)*/.exec(text);
  if (match === null) return null;
  return { text: match[0], major: Number(match[1]), minor: Number(match[2]) };
}

export function isAtLeast(version: Version, major: number, minor: number): boolean {
  return version.major > major || (version.major === major && version.minor >= minor);
}
