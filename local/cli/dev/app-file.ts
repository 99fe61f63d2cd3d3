/**
 * @module
 * `<data>/app.json` describes the app that `dev` is running, for the commands that operate on its data. The file has
 * mode 0600. It is valid from the moment the app's URL is known until `dev` stops, and afterwards only marks the folder
 * as belonging to an app.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { writeStateFile } from "../../command-support/state-file.ts";
import {
  identify,
  type ProcessIdentity,
  readIfRunning,
} from "../../stack/supervisor/processes/process-identity.ts";

export interface RunningApp {
  /** The URL of the app's tooling mount, or the expected URL if it has no mount. */
  readonly url: string;
  readonly key: string;
}

const appFilePath = (dataDir: string) => join(dataDir, "app.json");

/** Returns null if `dev` is not running on this folder, even if a killed process left the file behind. */
export function readApp(dataDir: string): RunningApp | null {
  const app = readIfRunning<RunningApp & ProcessIdentity>(appFilePath(dataDir));
  return app && { url: app.url, key: app.key };
}

/** Whether `dev` has ever run an app on this folder. */
export function hasApp(dataDir: string): boolean {
  return existsSync(appFilePath(dataDir));
}

export function writeApp(dataDir: string, app: RunningApp): void {
  writeStateFile(appFilePath(dataDir), { ...app, ...identify(process.pid) });
}

export function clearApp(dataDir: string): void {
  // The user may have deleted the folder to reset the data.
  if (existsSync(dataDir)) writeStateFile(appFilePath(dataDir), { pid: null });
}
