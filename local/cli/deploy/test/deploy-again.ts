/**
 * @module
 * A test program that runs `deploy.ts` on request, each time with different arguments and environment. It loads
 * wrangler only once, since that takes most of a run's time.
 */
import { setTimeout as sleep } from "node:timers/promises";

/** A request from the parent, which waits for the result before sending the next. */
export interface DeployRun {
  readonly argv: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** URL of a module that replaces `fetch`. */
  readonly replaced: string;
}

export interface DeployOutput {
  readonly code: number;
  readonly output: string;
}

let runs = 0;
let output = "";
for (const stream of [process.stdout, process.stderr]) {
  stream.write = (text: string | Uint8Array) => {
    output += typeof text === "string" ? text : Buffer.from(text).toString();
    return true;
  };
}

process.on("message", async ({ argv, env, replaced }: DeployRun) => {
  runs += 1;
  output = "";
  process.exitCode = 0;
  process.argv = [process.execPath, "main.ts", ...argv];
  for (const name of Object.keys(process.env)) delete process.env[name];
  Object.assign(process.env, env);
  await import(replaced);
  // A new query string makes Node evaluate the module again.
  await import(`../main.ts?run=${runs}`);
  // Wait a tick for any output that is still pending.
  await sleep(0);
  process.send?.({ code: Number(process.exitCode), output } satisfies DeployOutput);
});
