/** @module Runs the `dev` command in a test. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { expect, onTestFinished } from "vitest";
import { ROOT } from "../../command-support/install-location.ts";
import { QUIET_WRANGLER_ENV } from "../../command-support/shell-environment.ts";
import { commandLines, descendantPids } from "../../stack/supervisor/processes/process-identity.ts";
import { freeBases } from "../../testing/processes/started-stack.ts";

/** Runs `dev` until it is stopped, or the test ends. */
export async function runDev(cwd: string, moreArgs: readonly string[]) {
  const { port, redisPort } = await freeBases();
  const args = ["--port", `${port}`, "--redis-port", `${redisPort}`, ...moreArgs];
  const child = spawn(process.execPath, [join(ROOT, "local/cli/dev/main.ts"), ...args], {
    cwd,
    // Wrangler stores traces in the project by default.
    env: { ...process.env, ...QUIET_WRANGLER_ENV, X_LOCAL_OBSERVABILITY: "true" },
  });
  const ended = once(child, "close");
  const stop = (signal: NodeJS.Signals) => {
    child.kill(signal);
    return ended;
  };
  onTestFinished(async () => void (await stop("SIGINT")));
  let output = "";
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding("utf8").on("data", (chunk: string) => {
      output += chunk;
    });
  await expect
    .poll(() => child.exitCode !== null || /Ctrl-C|ERROR/.test(output), {
      timeout: 60_000,
      interval: 100,
    })
    .toBe(true);
  expect(output).toContain(`App        http://localhost:${port}\n`);
  const call = async (method: string, path: string, headers: Record<string, string> = {}) => {
    const Origin = `http://localhost:${port}`;
    const reply = await fetch(Origin + path, { method, headers: { ...headers, Origin } });
    return { status: reply.status, body: await reply.text() };
  };
  const dataDir = join(cwd, ".edge-kv-patterns");
  const processes = descendantPids(child.pid ?? 0);
  const running = (name: string) =>
    commandLines().filter(({ pid, line }) => processes.includes(pid) && line.includes(name));
  return { call, dataDir, redisPort, ended, running, stop, output: () => output };
}
