/**
 * @module
 * Runs a Worker bundle in its own process, without a stack. Used by the benchmarks, and by tests that need more than
 * one Worker.
 */
import { programPath } from "../../../command-support/install-location.ts";
import { QUIET_WRANGLER_ENV } from "../../../command-support/shell-environment.ts";
import { childPids, signal } from "../processes/process-identity.ts";
import { RunningProcess } from "../processes/running-process.ts";
import { reservePort } from "../reserved-ports.ts";
import type { WorkerHostConfig } from "./worker-host.ts";

const STOP_GRACE_MS = 1500;

export interface HostedWorker {
  readonly url: string;
  /** The initial pid of workerd. If workerd dies, its host restarts it under a new pid. */
  readonly workerPid: number;
  /** Kills the current workerd process with SIGKILL. */
  kill(): void;
  stop(): Promise<void>;
}

interface HostOptions {
  readonly port?: number;
  readonly logFile?: string;
  /** Variables to add to this process's environment. */
  readonly env?: Readonly<Record<string, string>>;
}

/** Starts the Worker on `port`, or on a free port. Throws with the Worker's error if it fails to start. */
export async function hostWorker(
  config: Omit<WorkerHostConfig, "port">,
  { port: requestedPort, env, ...log }: HostOptions = {},
): Promise<HostedWorker & AsyncDisposable> {
  const port = requestedPort ?? (await reservePort());
  const WORKER_HOST = JSON.stringify({ ...config, port } satisfies WorkerHostConfig);
  const host = new RunningProcess({
    command: process.execPath,
    args: [programPath("local/stack/supervisor/worker/worker-host")],
    env: { ...process.env, ...QUIET_WRANGLER_ENV, ...env, WORKER_HOST },
    isQuiet: true,
    ...log,
  });
  await host.ready.catch(({ message }: Error) => {
    throw new Error(`The Worker did not start: ${message}`);
  });
  const stop = () => host.stop(STOP_GRACE_MS);
  return {
    url: `http://127.0.0.1:${port}`,
    workerPid: childPids(host.pid)[0] ?? host.pid,
    kill: () => {
      for (const pid of childPids(host.pid)) signal(pid, "SIGKILL");
    },
    stop,
    [Symbol.asyncDispose]: stop,
  };
}
