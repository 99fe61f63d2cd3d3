/**
 * @module
 * Reads a project's `package.json`. This module has no third-party imports.
 */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";

export interface Manifest {
  readonly version?: string;
  readonly packageManager?: string;
  readonly workspaces?: unknown;
  readonly scripts?: Readonly<Record<string, string>>;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly devDependencies?: Readonly<Record<string, string>>;
}

/** @throws Error with a message for the user, if the file exists but is not JSON */
export function readManifest(folder: string): Manifest | null {
  const path = join(folder, "package.json");
  if (!existsSync(path)) return null;
  try {
    return { ...JSON.parse(readFileSync(path, "utf8").trimStart()) };
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new Error(`${path} is not valid JSON. Fix the file, then try again: ${reason}`);
  }
}

export function getDependency(manifest: Manifest | null, name: string): string | undefined {
  return manifest?.dependencies?.[name] ?? manifest?.devDependencies?.[name];
}

/** The version of a package that is installed in this folder or a parent folder. */
export function installedVersion(from: string, name: string): string | undefined {
  const folder = join(from, "node_modules", name);
  if (existsSync(folder)) return readManifest(folder)?.version;
  return dirname(from) === from ? undefined : installedVersion(dirname(from), name);
}
