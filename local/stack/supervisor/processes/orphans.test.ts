import { spawn } from "node:child_process";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { describe, it, onTestFinished } from "vitest";
import { createTempDir } from "../../../testing/temp-dir.ts";
import { clusterName, stopLeftovers, writeRecord } from "./orphans.ts";
import { childPids, identify, isRunning } from "./process-identity.ts";

/** A process that runs until it is killed. `script` can make it ignore signals. */
async function running(script = "", { argv0 = "node", title = "" } = {}): Promise<number> {
  const child = spawn(
    process.execPath,
    ["-e", `${script};setInterval(()=>{},1e9);console.log(1)`, title],
    { argv0, detached: true },
  );
  onTestFinished(() => void child.kill("SIGKILL"));
  await new Promise((resolve) => child.stdout.once("data", resolve));
  return child.pid ?? 0;
}

describe("a process's identity", () => {
  it("is the same while it runs, and null afterwards", async ({ expect }) => {
    const pid = await running();
    const identity = identify(pid);
    expect(identify(pid)).toEqual(identity);
    expect(childPids(process.pid)).toContain(pid);
    process.kill(pid, "SIGKILL");
    await expect.poll(() => identify(pid)).toBeNull();
  });

  it("is null for a process that has exited but whose parent has not noticed", async ({
    expect,
  }) => {
    const parent = spawn("sh", ["-c", "sleep 60 & echo $!; wait"]);
    onTestFinished(() => void parent.kill("SIGKILL"));
    const pid = Number(await new Promise<Buffer>((resolve) => parent.stdout.once("data", resolve)));
    parent.kill("SIGSTOP"); // A paused parent cannot reap its children.
    process.kill(pid, "SIGKILL");
    await expect.poll(() => identify(pid)).toBeNull();
    // Elsewhere, pgrep may leave out zombies.
    if (process.platform === "linux") expect(childPids(parent.pid ?? 0)).toContain(pid);
  });

  // Elsewhere, start times are whole seconds.
  it("differs from that of any other process", { tags: "linux" }, async ({ expect }) => {
    const pid = await running();
    const identity = identify(process.pid);
    expect(isRunning({ pid, startedAt: identity?.startedAt ?? "" })).toBe(false);
  });
});

const recorded = (pids: Readonly<Record<string, number>>) =>
  Object.entries(pids).map(([id, pid]) => ({ id, pid, startedAt: identify(pid)?.startedAt ?? "" }));

describe("stopLeftovers", () => {
  it("stops recorded processes, including one that ignores the signal and one that is paused", async ({
    expect,
  }) => {
    const dir = createTempDir();
    const polite = await running();
    const deaf = await running('process.on("SIGINT",()=>{})');
    const paused = await running();
    process.kill(paused, "SIGSTOP");
    writeRecord(dir, recorded({ polite, deaf, paused }));
    expect(await stopLeftovers(dir)).toEqual(["polite", "deaf", "paused"]);
    expect([polite, deaf, paused].map(identify)).toEqual([null, null, null]);
    expect(readdirSync(dir)).toEqual([]);
  });

  it("does not stop another process that has reused a recorded pid", async ({ expect }) => {
    const dir = createTempDir();
    const pid = await running();
    writeRecord(dir, [{ id: "main", pid, startedAt: "earlier" }]);
    expect(await stopLeftovers(dir)).toEqual([]);
    expect(identify(pid)).not.toBeNull();
  });

  it("stops a Postgres with the folder's title, even from a path with spaces, and no other process", async ({
    expect,
  }) => {
    const dir = createTempDir();
    const argv0 = "/home/ada/My Projects/native/bin/postgres";
    const asked = `process.on("SIGINT",()=>fs.writeFileSync(${JSON.stringify(join(dir, "asked"))},""))`;
    const slowToExit = "globalThis.memory=Buffer.alloc(5e8,1)";
    const pids = await Promise.all([
      running(`${asked};${slowToExit}`, { argv0, title: clusterName(dir) }),
      running("", { argv0, title: clusterName(createTempDir()) }),
      running("", { argv0: "grep", title: clusterName(dir) }),
    ]);
    await stopLeftovers(dir);
    expect(pids.map((pid) => identify(pid) !== null)).toEqual([false, true, true]);
    // It may be a part of Postgres, to which SIGINT means something else.
    expect(readdirSync(dir)).toEqual([]);
  });

  it("has nothing to do where nothing was recorded", async ({ expect }) => {
    expect(await stopLeftovers(createTempDir())).toEqual([]);
  });
});
