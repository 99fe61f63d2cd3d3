/** @module The folder of `[assets]`, which a running `wrangler dev` shares with every other Wrangler command. */
import * as fs from "node:fs";
import { identify, readIfRunning } from "../../stack/supervisor/processes/process-identity.ts";

const serverFile = (dir: string) => `${dir}-server.json`;

/** Records the `wrangler dev` that serves the folder. */
export function recordServer(dir: string, pid: number): void {
  if (!isServed(dir)) fs.writeFileSync(serverFile(dir), JSON.stringify(identify(pid)));
}

export function isServed(dir: string): boolean {
  return readIfRunning(serverFile(dir)) !== null;
}
