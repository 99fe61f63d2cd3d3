/** @module Runs `wrangler dev` over the stores of a stack: as its Worker, or beside a stack that already runs. */
import { spawn } from "node:child_process";
import { mkdirSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { CLOUD_MACHINE, QUIET_WRANGLER } from "../../command/shell-environment.ts";
import { onStopSignal } from "../../command/stop-signals.ts";
import { FAULTS_VARIABLE } from "../../console/console-files.ts";
import { exitWithThisProcess } from "../processes/exit-with-parent.ts";
import type { ProcessPlan } from "../processes/managed-process.ts";
import { addDevVars } from "./dev-vars.ts";
import {
  controlUrl,
  devVarsOf,
  LOOPBACK,
  type Surroundings,
  workerBindings,
} from "./worker-bindings.ts";

const PROBE_EVERY_MS = 100;

export interface WranglerDev {
  readonly root: string;
  /** Its `dev.vars` hold the bindings. */
  readonly dataDir: string;
  readonly port: number;
  /** The fault endpoint of the stack, for the console. */
  readonly faultsUrl: string;
  readonly passedOn: readonly string[];
}

/** As the Worker of a stack. */
export function wranglerDevPlan(
  dev: Omit<WranglerDev, "faultsUrl"> & { readonly around: Surroundings },
): ProcessPlan {
  return {
    id: "worker",
    kind: "worker",
    launch: () => {
      addDevVars(devVarsOf(dev.dataDir), workerBindings(dev.around, "dev"));
      const [command, ...args] = commandLine(dev);
      return {
        command,
        args,
        cwd: dev.root,
        env: { ...process.env, ...QUIET_WRANGLER, [FAULTS_VARIABLE]: controlUrl(dev.around.bases) },
        untilReady: (gone) => untilListens(dev.port, gone),
      };
    },
  };
}

/** Beside a running stack, in the foreground. Resolves with the exit code. */
export async function runWranglerDev(dev: WranglerDev): Promise<number> {
  const [command, ...args] = commandLine(dev);
  const child = spawn(command, args, {
    cwd: dev.root,
    stdio: "inherit",
    env: {
      ...process.env,
      ...CLOUD_MACHINE,
      ...QUIET_WRANGLER,
      [FAULTS_VARIABLE]: dev.faultsUrl,
    },
  });
  exitWithThisProcess(child);
  // Ctrl-C reaches wrangler by itself; a signal to this process alone must be passed on.
  onStopSignal(() => child.kill("SIGTERM"));
  return new Promise<number>((resolve) => {
    child.once("error", () => resolve(1));
    child.once("exit", (exitCode) => resolve(exitCode ?? 0));
  });
}

function commandLine({
  root,
  dataDir,
  port,
  passedOn,
}: Omit<WranglerDev, "faultsUrl">): [string, ...string[]] {
  const persistDir = join(dataDir, "dev");
  mkdirSync(persistDir, { recursive: true });
  return [
    process.execPath,
    join(root, "node_modules", "wrangler", "bin", "wrangler.js"),
    "dev",
    "--ip",
    LOOPBACK,
    "--port",
    String(port),
    "--inspector-port",
    "0",
    "--persist-to",
    persistDir,
    "--env-file",
    devVarsOf(dataDir),
    "--show-interactive-dev-session=false",
    ...passedOn,
  ];
}

async function untilListens(port: number, gone: AbortSignal): Promise<void> {
  while (!gone.aborted && !(await listens(port))) await sleep(PROBE_EVERY_MS);
}

function listens(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, LOOPBACK);
    socket.once("connect", () => {
      socket.destroy();
      resolve(true);
    });
    socket.once("error", () => resolve(false));
  });
}
