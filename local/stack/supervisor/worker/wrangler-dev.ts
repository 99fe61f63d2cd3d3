/**
 * @module
 * Runs `wrangler dev` on a stack's stores, either as the stack's Worker or next to a stack that is already running.
 */
import { spawn } from "node:child_process";
import { mkdirSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import {
  CLOUD_LOCALE_ENV,
  QUIET_WRANGLER_ENV,
} from "../../../command-support/shell-environment.ts";
import { onStopSignal } from "../../../command-support/stop-signals.ts";
import { certificateEnv } from "../../dependencies/ca-certificates.ts";
import { FAULTS_VARIABLE } from "../console-files.ts";
import { exitWithThisProcess } from "../processes/exit-with-parent.ts";
import type { ProcessPlan } from "../processes/managed-process.ts";
import { addDevVars } from "./dev-vars.ts";
import {
  controlUrl,
  devVarsFile,
  LOOPBACK,
  type StackConfig,
  workerBindings,
} from "./worker-bindings.ts";

const PROBE_INTERVAL_MS = 100;

export interface WranglerDev {
  readonly root: string;
  /** The stack's data folder, whose `dev.vars` holds the bindings. */
  readonly dataDir: string;
  readonly port: number;
  /** The fault endpoint of the stack, for the console. */
  readonly faultsUrl: string;
  readonly passedOn: readonly string[];
}

/** Returns a plan that runs `wrangler dev` as the stack's Worker. */
export function wranglerDevPlan(
  dev: Omit<WranglerDev, "faultsUrl"> & { readonly stackConfig: StackConfig },
): ProcessPlan {
  return {
    id: "worker",
    kind: "worker",
    launch: () => {
      addDevVars(devVarsFile(dev.dataDir), workerBindings(dev.stackConfig, "dev"));
      const [command, ...args] = commandLine(dev);
      return {
        command,
        args,
        cwd: dev.root,
        env: {
          ...process.env,
          ...certificateEnv(),
          ...QUIET_WRANGLER_ENV,
          [FAULTS_VARIABLE]: controlUrl(dev.stackConfig.bases),
        },
        untilReady: (exitSignal) => waitForPort(dev.port, exitSignal),
      };
    },
  };
}

/** Runs `wrangler dev` in the foreground, next to a running stack. Resolves with its exit code. */
export async function runWranglerDev(dev: WranglerDev): Promise<number> {
  const [command, ...args] = commandLine(dev);
  const child = spawn(command, args, {
    cwd: dev.root,
    stdio: "inherit",
    env: {
      ...process.env,
      ...certificateEnv(),
      ...CLOUD_LOCALE_ENV,
      ...QUIET_WRANGLER_ENV,
      [FAULTS_VARIABLE]: dev.faultsUrl,
    },
  });
  exitWithThisProcess(child);
  // Ctrl-C reaches wrangler directly, but a signal sent only to this process must be forwarded.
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
    devVarsFile(dataDir),
    "--show-interactive-dev-session=false",
    ...passedOn,
  ];
}

async function waitForPort(port: number, exitSignal: AbortSignal): Promise<void> {
  while (!exitSignal.aborted && !(await isListening(port))) await sleep(PROBE_INTERVAL_MS);
}

function isListening(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, LOOPBACK);
    socket.once("connect", () => {
      socket.destroy();
      resolve(true);
    });
    socket.once("error", () => resolve(false));
  });
}
