/**
 * @module
 * Runs `npm start` for a test, with dedicated ports and data folder.
 */
import type { StackFile } from "../../stack/stack-file.ts";
import type { PortBases } from "../../stack/supervisor/ports.ts";
import { reserveStackPorts } from "../../stack/supervisor/reserved-ports.ts";
import {
  type SpawnedStack,
  type StartArguments,
  spawnStack,
} from "../../stack/supervisor/spawned-stack.ts";
import { prepareDataDir } from "./prepared-data.ts";

export interface StartedStack extends SpawnedStack {
  readonly stack: StackFile;
}

/**
 * Resolves once the stack serves requests, or rejects with its output. A new data folder is pre-populated to speed up
 * the start.
 */
export async function startStack(given: StartArguments): Promise<StartedStack> {
  await prepareDataDir(given.dataDir);
  const spawned = spawnStack(given);
  return { ...spawned, stack: await spawned.ready() };
}

/** Reserves ports until this process exits, so that no other test or test run can get them. */
export async function freeBases(): Promise<PortBases> {
  return (await reserveStackPorts()).bases;
}
