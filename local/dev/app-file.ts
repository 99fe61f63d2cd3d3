/**
 * @module
 * `<data>/app.json`: the app that `dev` is running, for the commands that work on its data. It exists, with mode 0600, from the
 * moment the app's URL is known until `dev` stops.
 */
import { readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  identify,
  isRunning,
  type ProcessIdentity,
} from "../supervisor/processes/process-identity.ts";

export interface RunningApp {
  /** The URL of its tooling mount, or of the place where the mount would be. */
  readonly url: string;
  readonly key: string;
}

const pathIn = (dataDir: string) => join(dataDir, "app.json");

/** Null if `dev` is not running on this folder, even if a killed one has left the file behind. */
export function readApp(dataDir: string): RunningApp | null {
  try {
    const app = JSON.parse(readFileSync(pathIn(dataDir), "utf8")) as RunningApp & ProcessIdentity;
    return isRunning(app) ? { url: app.url, key: app.key } : null;
  } catch {
    return null;
  }
}

export function writeApp(dataDir: string, app: RunningApp): void {
  const draft = `${pathIn(dataDir)}.${process.pid}`;
  const content = JSON.stringify({ ...app, ...identify(process.pid) }, null, 2);
  writeFileSync(draft, `${content}\n`, { mode: 0o600 });
  renameSync(draft, pathIn(dataDir));
}

export function removeApp(dataDir: string): void {
  rmSync(pathIn(dataDir), { force: true });
}
