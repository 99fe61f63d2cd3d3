import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { describe, it } from "vitest";
import { identify } from "../../stack/supervisor/processes/process-identity.ts";
import { createTempDir } from "../../testing/temp-dir.ts";
import { runCommand } from "./run-command.ts";

const WITHIN = { timeout: 20_000, interval: 20 };

/** The command gets a private folder in `$DIR`. */
function run(program: string, ...args: readonly string[]) {
  const DIR = createTempDir();
  const stop = new AbortController();
  const printed: string[] = [];
  const env = { ...process.env, DIR };
  const log = (line: string) => void printed.push(line);
  const read = (file: string) =>
    existsSync(join(DIR, file)) ? readFileSync(join(DIR, file), "utf8") : "";
  return {
    code: runCommand({ program, args, env, stopped: stop.signal, log }),
    stop,
    output: printed,
    read,
  };
}

describe("the command of exec", () => {
  it.for([
    ["exit 0", 0],
    ["exit 7", 7],
    ["kill -KILL $$", 137],
  ] as const)("%s exits with %i", async ([script, code], { expect }) => {
    expect(await run("sh", "-c", script).code).toBe(code);
  });

  it("exits with a shell's code when it cannot be run", async ({ expect }) => {
    const missing = run("no-such-program");
    expect(await missing.code).toBe(127);
    expect(missing.output).toEqual(["no-such-program: command not found"]);
    expect(await run(import.meta.filename).code).toBe(126);
  });

  // Root can search every folder, so only other users get EACCES for the missing program.
  it("is not found although PATH has a folder that cannot be searched", async ({ expect }) => {
    const folder = createTempDir();
    mkdirSync(join(folder, "private"), { mode: 0o600 });
    writeFileSync(join(folder, "not-executable"), "");
    const env = { PATH: [join(folder, "private"), folder].join(delimiter) };
    const command = { args: [], env, stopped: new AbortController().signal, log: () => {} };
    expect(await runCommand({ ...command, program: "no-such-program" })).toBe(127);
    expect(await runCommand({ ...command, program: "not-executable" })).toBe(126);
  });

  it.for([
    ["in the background", ""],
    ["with an empty environment", "env -i"],
    ...(process.platform === "linux" ? [["in a session of its own", "setsid"]] : []),
  ])("leaves no child %s", async ([, prefix], { expect }) => {
    const { code, read } = run(
      "sh",
      "-c",
      `${prefix} sh -c 'echo $$ > "$0"; exec sleep 60' "$DIR/pid" &
      until [ -s "$DIR/pid" ]; do sleep 0.02; done`,
    );
    expect(await code).toBe(0);
    await expect.poll(() => identify(Number(read("pid"))), WITHIN).toBe(null);
  });

  it("forwards a signal, and waits for a child that cleans up after its parent has exited", async ({
    expect,
  }) => {
    const { code, stop, read } = run(
      "sh",
      "-c",
      `sh -c 'trap "while kill -0 $PPID; do sleep 0.02; done; sleep 0.1; echo done > $DIR/log; exit" HUP
        echo ready > $DIR/log; while sleep 0.02; do :; done' 2> /dev/null; exit 0`,
    );
    await expect.poll(() => read("log"), WITHIN).toBe("ready\n");
    stop.abort("SIGHUP");
    expect(await code).toBe(129);
    expect(read("log")).toBe("done\n");
  });

  it("signals a child that the first signal did not reach", { tags: "linux" }, async ({
    expect,
  }) => {
    const { code, stop, read } = run(
      "sh",
      "-c",
      `setsid sh -c 'trap "echo asked > $DIR/log; exit" TERM
        echo ready > $DIR/log; while sleep 0.02; do :; done' 2> /dev/null & wait`,
    );
    await expect.poll(() => read("log"), WITHIN).toBe("ready\n");
    stop.abort("SIGHUP");
    await code;
    expect(read("log")).toBe("asked\n");
  });

  it("is killed if it ignores the signal", { timeout: 30_000 }, async ({ expect }) => {
    const { code, stop, read } = run("sh", "-c", 'trap "" INT; echo > "$DIR/log"; exec sleep 60');
    await expect.poll(() => read("log"), WITHIN).toBe("\n");
    stop.abort("SIGINT");
    expect(await code).toBe(137);
  });
});
