import { spawn } from "node:child_process";
import { once } from "node:events";
import { describe, it, onTestFinished } from "vitest";
import { identify, signal } from "./process-identity.ts";

const MODULE = new URL("./exit-with-parent.ts", import.meta.url).href;
const WATCH = `
  const { onLauncherExit } = await import(${JSON.stringify(MODULE)});
  onLauncherExit(() => process.exit());
  setInterval(() => {}, 1e9);
  console.log(process.pid);`;

/**
 * Starts a script as npm does: a process, then a shell, then the script. Resolves with the pids of the first and the
 * last.
 */
async function launched(env: NodeJS.ProcessEnv): Promise<{ npm: number; script: number }> {
  const npm = spawn(
    process.execPath,
    [
      "-e",
      `require("child_process").spawn("sh",["-c",'"$0" --input-type=module -e "$WATCH"; true',process.execPath],{stdio:"inherit"});`,
    ],
    { env: { ...process.env, ...env, WATCH }, stdio: ["ignore", "pipe", "inherit"] },
  );
  const script = Number(await new Promise<Buffer>((resolve) => npm.stdout?.once("data", resolve)));
  onTestFinished(() => {
    for (const pid of [npm.pid ?? 0, script])
      if (identify(pid) !== null) process.kill(pid, "SIGKILL");
  });
  return { npm: npm.pid ?? 0, script };
}

/** Starts a process that prints "saved" on a stop signal, pauses it, and prints the pid of its child. */
const PARENT = `
  const { exitWithThisProcess } = await import(${JSON.stringify(MODULE)});
  const { spawn } = await import("node:child_process");
  const script = 'trap "echo saved >&2; exit" INT; sleep 60 & echo $!; wait';
  const child = spawn("sh", ["-c", script], { detached: true, stdio: ["ignore", "pipe", "inherit"] });
  exitWithThisProcess(child);
  child.stdout.once("data", (pid) => {
    child.kill("SIGSTOP");
    process.stdout.write(pid);
  });`;

describe("a process whose parent is killed with its whole group", () => {
  it("gets to save its data, even if it was paused, and leaves no child", async ({ expect }) => {
    const parent = spawn(process.execPath, ["--input-type=module", "-e", PARENT], {
      detached: true,
    });
    const grandchild = Number((await once(parent.stdout, "data"))[0]);
    const output = once(parent.stderr, "data");
    signal(-Number(parent.pid), "SIGKILL");
    expect(String((await output)[0])).toBe("saved\n");
    await expect.poll(() => identify(grandchild), { timeout: 10_000 }).toBeNull();
  });
});

describe("a script that npm started", () => {
  it("notices that npm was killed", { tags: "linux" }, async ({ expect }) => {
    const { npm, script } = await launched({ npm_lifecycle_event: "start" });
    expect(identify(script)).not.toBeNull();
    process.kill(npm, "SIGKILL");
    await expect.poll(() => identify(script)).toBeNull();
  });
});
