/**
 * @module
 * A real redis-server for tests: its own port, its own folder, nothing on disk afterwards.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { CLOUD_MACHINE } from "../command/shell-environment.ts";
import { exitWithThisProcess } from "../supervisor/processes/exit-with-parent.ts";
import { reservePort } from "../supervisor/reserved-ports.ts";

export interface RedisServer {
  readonly port: number;
  readonly pid: number;
  /** Ends it as a crash would (SIGKILL), and waits for that; its folder stays. */
  kill(): Promise<void>;
  /** Ends it and removes its folder. May be called twice, and after `kill`. */
  stop(): Promise<void>;
}

export interface RedisServerOptions {
  /** Default: one that no other test gets. Give the port of one that was killed to start it again. */
  readonly port?: number;
  /** More lines of configuration, as on its command line: `["--requirepass", "x"]`. */
  readonly args?: readonly string[];
}

/** Returns once it answers. Rejects when redis-server is not installed or does not come up. */
export async function startRedisServer(options: RedisServerOptions = {}): Promise<RedisServer> {
  const { port = await reservePort(), args = [] } = options;
  const dir = await mkdtemp(join(tmpdir(), "redis-server-"));
  const quiet = ["--save", "", "--appendonly", "no", "--dir", dir, "--bind", "127.0.0.1"];
  const child = spawn("redis-server", ["--port", String(port), ...quiet, ...args], {
    stdio: ["ignore", "pipe", "inherit"],
    env: { ...process.env, ...CLOUD_MACHINE },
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

/** By its own word: what answers on its port may be another server. */
function untilReady(child: ChildProcess): Promise<void> {
  return new Promise((resolve, reject) => {
    let log = "";
    child.stdout?.on("data", (chunk: Buffer) => {
      log = `${log.slice(-2_000)}${chunk.toString()}`;
      if (log.includes("Ready to accept connections")) resolve();
    });
    child.once("error", () => {
      reject(new Error("redis-server is not installed: apt-get install redis-server"));
    });
    child.once("close", () => reject(new Error(`redis-server ended: ${log.trim()}`)));
  });
}
