import { once } from "node:events";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from "node:fs";
import { delimiter, join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { describe, it, onTestFinished } from "vitest";
import { prepareDataDir } from "../../testing/processes/prepared-data.ts";
import { freeBases } from "../../testing/processes/started-stack.ts";
import { createTempDir } from "../../testing/temp-dir.ts";
import { redisProgram } from "../dependencies/redis-server.ts";
import { identify } from "./processes/process-identity.ts";
import { spawnStack } from "./spawned-stack.ts";
import { serveStack } from "./stack.ts";

const STOPPED_WITHIN_MS = 5000;

/**
 * Creates a PATH folder with a redis-server whose replicas can never connect, because they lack the primary's password.
 */
function redisServerWithoutLinks(dir: string): string {
  const real = redisProgram();
  const programs = join(dir, "programs");
  const script = `#!/bin/sh\ncase $1 in *.conf) sed -i.bak /^masterauth/d "$1";; esac\nexec "${real}" "$@"\n`;
  mkdirSync(programs);
  writeFileSync(join(programs, "redis-server"), script);
  chmodSync(join(programs, "redis-server"), 0o755);
  return programs;
}

/** Whether the Worker is up, and reports a replica that is not following its primary. */
async function reportsReplica(port: number): Promise<boolean> {
  return fetch(`http://127.0.0.1:${port}/health/ready`).then(
    async (response) => response.status === 503 && /\breplica\b/i.test(await response.text()),
    () => false,
  );
}

describe("a stack that was stopped before it had started", () => {
  it("does not start, and releases its data folder", async ({ expect }) => {
    const dataDir = createTempDir();
    const serving = serveStack({
      root: dataDir,
      dataDir,
      bases: await freeBases(),
      isSingleDatabase: true,
      worker: () => Promise.reject(new Error("there is no Worker")),
      stopped: AbortSignal.abort(),
      log: () => undefined,
      onReady: () => undefined,
    });
    await expect(serving).rejects.toThrow("stopped while starting");
    expect(readdirSync(dataDir)).toEqual([]);
  });
});

describe("Ctrl-C while the stack starts", () => {
  it("stops it even in the last phase, while a replica is not following its primary", async ({
    expect,
  }) => {
    const dir = createTempDir();
    const dataDir = join(dir, "data");
    await prepareDataDir(dataDir);
    const { PATH = "" } = process.env;
    const env = { PATH: [redisServerWithoutLinks(dir), PATH].join(delimiter) };
    const bases = await freeBases();
    const { process: stack, output } = spawnStack({ bases, dataDir, env });
    onTestFinished(() => void stack.kill("SIGKILL"));
    while (!(await reportsReplica(bases.port))) {
      if (stack.exitCode !== null) throw new Error(output());
      await setTimeout(100);
    }
    const recorded = readFileSync(join(dataDir, "processes.json"), "utf8");
    const pids = (JSON.parse(recorded) as { pid: number }[]).map(({ pid }) => pid);
    expect(existsSync(join(dataDir, "stack.json"))).toBe(false);

    stack.kill("SIGINT");
    const [code] = await once(stack, "exit", { signal: AbortSignal.timeout(STOPPED_WITHIN_MS) });

    expect(code).toBe(1);
    expect(output()).toContain("stopped while starting");
    expect(pids.length).toBeGreaterThan(15);
    expect(pids.filter((pid) => identify(pid) !== null)).toEqual([]);
    for (const name of ["stack.json", "processes.json", "lock.json", "dev.vars"]) {
      expect(existsSync(join(dataDir, name))).toBe(false);
    }
  });
});
