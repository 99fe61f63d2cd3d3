/**
 * @module
 * Starts a local stack for the duration of a run, on free ports and with its own data folder.
 */
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { commandText, DATA_DIR } from "../../../local/command-support/install-location.ts";
import { throwIfStopped } from "../../../local/command-support/stop-signals.ts";
import { readStack, type StackFile } from "../../../local/stack/stack-file.ts";
import {
  lockDataFolder,
  lockFolder,
} from "../../../local/stack/supervisor/processes/folder-lock.ts";
import { reserveStackPorts } from "../../../local/stack/supervisor/reserved-ports.ts";
import { StackStartError, spawnStack } from "../../../local/stack/supervisor/spawned-stack.ts";
import { extraWorkers, type StartWorker } from "./extra-workers.ts";

/**
 * The data folder of the lab's stack. It is a subfolder of the default one, so that a run never changes the data of the
 * user's own stack.
 */
const LAB_DIR = join(DATA_DIR, "lab");

/** The subfolders that hold stored data. The other subfolders hold build output and secrets. */
const DATA_SUBFOLDERS = ["redis", "postgres", "worker"];

const STOP_TIMEOUT_MS = 10_000;

export interface OwnStack {
  stack(): StackFile;
  stop(): Promise<void>;
}

export interface OwnStackOptions {
  readonly dataDir?: string;
  /** Deletes the data of earlier runs first. */
  readonly isEmptied?: boolean;
  /** Extra arguments for `npm start`. */
  readonly more?: readonly string[];
}

/** Starts the stack. Aborting during startup stops it and throws `RunStoppedError`. */
export async function startOwnStack(
  log: (line: string) => void,
  signal: AbortSignal,
  { dataDir = LAB_DIR, isEmptied = false, more = [] }: OwnStackOptions = {},
): Promise<OwnStack & AsyncDisposable & { readonly startWorker: StartWorker }> {
  throwIfStopped(signal);
  const runningStack = readStack(dataDir);
  if (runningStack !== null) {
    throw new StackStartError(
      `Another run is using the stack at ${runningStack.url}. Wait until it ends. If that run was killed, stop its stack: kill -INT ${runningStack.pid}`,
    );
  }
  if (isEmptied) await deleteData(dataDir);
  const ports = await reserveStackPorts().catch(({ message }: Error) => {
    throw new StackStartError(
      `${message} Stop programs that listen there, or start a stack yourself with ${commandText("start")} and pass its folder with --data.`,
    );
  });
  const spawned = spawnStack({ bases: ports.bases, dataDir, more });
  spawned.process.once("exit", ports.release);
  const initialStack = await spawned.ready(signal);
  log(`The local stack is ready at ${initialStack.url}.`);
  return {
    stack: () => readStack(dataDir) ?? initialStack,
    startWorker: extraWorkers(dataDir, ports.bases),
    stop: spawned.stop,
    [Symbol.asyncDispose]: spawned.stop,
  };
}

/**
 * Waits for the stack of a killed run to stop, which it does automatically within seconds. If it keeps running,
 * `startOwnStack` reports it.
 */
export async function waitForOwnStackToStop(): Promise<void> {
  const lock = await lockFolder(LAB_DIR, STOP_TIMEOUT_MS).catch(() => null);
  await lock?.release();
}

/**
 * Deletes the stored data, unless another stack is starting in this folder. In that case, starting our own stack
 * reports that the folder is in use.
 */
async function deleteData(dataDir: string): Promise<void> {
  if (!existsSync(dataDir)) return;
  const lock = await lockDataFolder(dataDir, "").catch(() => null);
  if (lock === null) return;
  for (const store of DATA_SUBFOLDERS)
    rmSync(join(dataDir, store), { recursive: true, force: true });
  await lock.release();
}
