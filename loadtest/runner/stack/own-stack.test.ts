import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it, onTestFinished } from "vitest";
import { RunStoppedError } from "../../../local/command-support/stop-signals.ts";
import { readStack } from "../../../local/stack/stack-file.ts";
import { prepareDataDir } from "../../../local/testing/processes/prepared-data.ts";
import { startOwnStack } from "./own-stack.ts";

function dataDir(): string {
  const folder = mkdtempSync(join(tmpdir(), "kv-own-stack-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

describe("the lab's own stack", () => {
  it("stops if the run is stopped during startup", async ({ expect }) => {
    const folder = dataDir();
    await prepareDataDir(folder);
    const stop = new AbortController();
    const starting = startOwnStack(() => {}, stop.signal, { dataDir: folder });
    const hasSpawned = () => existsSync(join(folder, "processes.json"));
    await expect.poll(hasSpawned, { timeout: 30_000, interval: 5 }).toBe(true);
    stop.abort();
    await expect(starting).rejects.toThrow(RunStoppedError);
    expect([readStack(folder), hasSpawned()]).toEqual([null, false]);
    await expect(startOwnStack(() => {}, stop.signal, { dataDir: folder })).rejects.toThrow(
      RunStoppedError,
    );
  });

  it("stops if the lab is killed", async ({ expect }) => {
    const folder = dataDir();
    await prepareDataDir(folder);
    const module = JSON.stringify(new URL("./own-stack.ts", import.meta.url).href);
    const lab = spawn(
      process.execPath,
      [
        "--input-type=module",
        "-e",
        `const { startOwnStack } = await import(${module});
        const own = await startOwnStack(() => {}, new AbortController().signal, { dataDir: ${JSON.stringify(folder)}, more: ["--single-database"] });
        console.log(own.stack().pid);`,
      ],
      {
        stdio: ["ignore", "pipe", "inherit"],
        // Start it as a shell would. Under npm, the stack would stop by itself anyway.
        env: { ...process.env, npm_lifecycle_event: undefined },
      },
    );
    onTestFinished(() => void lab.kill("SIGKILL"));
    const [pid] = await Promise.race([once(lab.stdout, "data"), once(lab, "exit")]);
    onTestFinished(async () => {
      const left = readStack(folder);
      if (left !== null) process.kill(left.pid, "SIGINT");
      await expect.poll(() => readStack(folder), { timeout: 20_000 }).toBeNull();
    });
    expect(readStack(folder)?.pid).toBe(Number(pid));
    lab.kill("SIGKILL");
    await expect.poll(() => readStack(folder), { timeout: 20_000, interval: 200 }).toBeNull();
  });
});
