/**
 * @module
 * Reads a project's `package.json`.
 */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { parseJson } from "../../shared/kernel/json/parse-json.ts";

export interface Manifest {
  readonly version?: string;
  readonly packageManager?: string;
  readonly workspaces?: unknown;
  readonly scripts?: Readonly<Record<string, string>>;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly devDependencies?: Readonly<Record<string, string>>;
  readonly peerDependencies?: Readonly<Record<string, string>>;
}

/** @throws Error with a message for the user, if the file exists but is not JSON */
export function readManifest(folder: string): Manifest | null {
  const path = join(folder, "package.json");
  if (!existsSync(path)) return null;
  const parsed = parseJson(readFileSync(path, "utf8"));
  if (parsed.kind === "json") return { ...(parsed.value as Manifest) };
  throw new Error(`${path} ${parsed.fault}. Fix the file, then try again.`);
}

export function getDependency(manifest: Manifest | null, name: string): string | undefined {
  return manifest?.dependencies?.[name] ?? manifest?.devDependencies?.[name];
}

/** The version of a package that is installed in this folder or a parent folder. */
export function installedVersion(from: string, name: string): string | undefined {
  return installedManifest(from, name)?.version;
}

export function installedManifest(from: string, name: string): Manifest | null {
  const folder = join(from, "node_modules", name);
  if (existsSync(folder)) return readManifest(folder);
  return dirname(from) === from ? null : installedManifest(dirname(from), name);
}
