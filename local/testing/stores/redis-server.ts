/**
 * @module
 * Starts a real redis-server for tests, with its own port and a temporary folder.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { CLOUD_LOCALE_ENV } from "../../command-support/shell-environment.ts";
import { redisProgram } from "../../stack/dependencies/redis-server.ts";
import { exitWithThisProcess } from "../../stack/supervisor/processes/exit-with-parent.ts";
import { reservePort } from "../../stack/supervisor/reserved-ports.ts";

export interface RedisServer {
  readonly port: number;
  readonly pid: number;
  /** Kills the server with SIGKILL to simulate a crash, and waits for it to exit. Its folder is not removed. */
  kill(): Promise<void>;
  /** Stops the server and removes its folder. Safe to call twice, or after `kill`. */
  stop(): Promise<void>;
}

export interface RedisServerOptions {
  /** Defaults to a port that is reserved for this test. Pass the port of a killed server to restart it. */
  readonly port?: number;
  /** Additional command-line arguments, such as `["--requirepass", "x"]`. */
  readonly args?: readonly string[];
}

/** Resolves once the server accepts connections. Rejects if redis-server is not installed or fails to start. */
export async function startRedisServer(options: RedisServerOptions = {}): Promise<RedisServer> {
  const { port = await reservePort(), args = [] } = options;
  const dir = await mkdtemp(join(tmpdir(), "redis-server-"));
  const quiet = ["--save", "", "--appendonly", "no", "--dir", dir, "--bind", "127.0.0.1"];
  const child = spawn(redisProgram(), ["--port", String(port), ...quiet, ...args], {
    stdio: ["ignore", "pipe", "inherit"],
    env: { ...process.env, ...CLOUD_LOCALE_ENV },
  });
  exitWithThisProcess(child);
  const end = async (signal: NodeJS.Signals) => {
    if (child.exitCode !== null || child.signalCode !== null) return;
    const exit = once(child, "exit");
    child.kill(signal);
    await exit;
  };
  const stop = async () => {
    await end("SIGKILL");
    await rm(dir, { recursive: true, force: true });
  };
  try {
    await untilReady(child);
  } catch (error) {
    if (child.pid !== undefined) await end("SIGKILL");
    await rm(dir, { recursive: true, force: true });
    throw error;
  }
  return { port, pid: child.pid ?? 0, kill: () => end("SIGKILL"), stop };
}

/** Waits for the server's ready message. Probing the port could reach a different server. */
function untilReady(child: ChildProcess): Promise<void> {
  return new Promise((resolve, reject) => {
    let log = "";
    child.stdout?.on("data", (chunk: Buffer) => {
      log = `${log.slice(-2_000)}${chunk.toString()}`;
      if (log.includes("Ready to accept connections")) resolve();
    });
    child.once("error", () => {
      reject(
        new Error("redis-server is not installed. Run npm test, which installs it or says how."),
      );
    });
    child.once("close", () => reject(new Error(`redis-server ended: ${log.trim()}`)));
  });
}
