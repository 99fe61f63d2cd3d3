/** @module Calls the user's Wrangler. */
import { spawn } from "node:child_process";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join, resolve } from "node:path";
import { IS_PACKAGE } from "../../command-support/install-location.ts";
import { isWindows, windowsAdvice } from "../../command-support/native-windows.ts";
import { STOP_SIGNALS } from "../../command-support/stop-signals.ts";

/**
 * A Worker that has never been deployed has no secrets.
 *
 * @param options select the Worker, such as `--env staging`
 */
export async function listSecrets(
  root: string,
  options: readonly string[],
): Promise<{ readonly names: readonly string[] } | { readonly diagnostics: string }> {
  const args = ["secret", "list", "--format", "json", ...options];
  const { code, stdout, stderr } = await runWrangler(root, args, "captured");
  const diagnostics = `${stdout}${stderr}`.trim();
  if (code !== 0)
    return /Worker ".*" .*not found/.test(diagnostics) ? { names: [] } : { diagnostics };
  try {
    const secrets = JSON.parse(stdout) as readonly { readonly name: string }[];
    return { names: secrets.map(({ name }) => name) };
  } catch {
    return { diagnostics };
  }
}

/** Parses text with Wrangler's own `.dev.vars` reader, so that the two cannot disagree. */
export async function parseDevVars(text: string): Promise<Readonly<Record<string, string>>> {
  const { unstable_getVarsForDev } = await import("wrangler");
  using folder = mkdtempDisposableSync(join(tmpdir(), "deploy-"));
  writeFileSync(join(folder.path, ".dev.vars"), text, { mode: 0o600 });
  const isSilent = true;
  const configPath = join(folder.path, "wrangler.toml");
  const vars = unstable_getVarsForDev(configPath, undefined, {}, undefined, isSilent);
  return Object.fromEntries(Object.entries(vars).map(([name, { value }]) => [name, String(value)]));
}

interface WranglerResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export function runWrangler(
  root: string,
  args: readonly string[],
  output: "captured" | "shown",
): Promise<WranglerResult> {
  // Drop CLOUDFLARE_ENV, so that only `--env` selects the environment.
  const { PATH = "", CLOUDFLARE_ENV: _, ...environment } = process.env;
  const child = spawn("wrangler", args, {
    cwd: root,
    stdio: output === "shown" ? "inherit" : ["inherit", "pipe", "pipe"],
    env: {
      ...environment,
      PATH: [PATH, join(IS_PACKAGE ? resolve() : root, "node_modules", ".bin")].join(delimiter),
      WRANGLER_SEND_METRICS: "false",
      WRANGLER_HIDE_BANNER: "true",
    },
  });
  // Forward the signal and wait for wrangler to exit, because this process still has files to remove.
  const stop = () => void child.kill("SIGTERM");
  for (const name of STOP_SIGNALS) process.on(name, stop);
  let stdout = "";
  let stderr = "";
  child.stdout?.on("data", (chunk: Buffer) => {
    stdout += chunk.toString();
  });
  child.stderr?.on("data", (chunk: Buffer) => {
    stderr += chunk.toString();
  });
  const ended = new Promise<WranglerResult>((resolve) => {
    child.once("error", (error) => {
      if (isWindows()) process.stderr.write(`${windowsAdvice()}\n`);
      resolve({ code: 1, stdout, stderr: error.message });
    });
    child.once("close", (code) => resolve({ code: code ?? 1, stdout, stderr }));
  });
  return ended.finally(() => {
    for (const name of STOP_SIGNALS) process.off(name, stop);
  });
}
