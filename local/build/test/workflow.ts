/** @module Runs the `run` steps of the workflow in `examples/`, in a project that has the package. */
import { execFile } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import type { ExpectStatic } from "vitest";
import { ROOT } from "../../command-support/install-location.ts";
import { cacheDir } from "../../stack/dependencies/cache-folder.ts";
import { identify } from "../../stack/supervisor/processes/process-identity.ts";

const run = promisify(execFile);

/** The project's `npm test`. It prints its findings and the processes of its stack. */
const TEST = `const { URL, KEY, CONTROL, PATH, NODE_COMPILE_CACHE } = process.env;
const { status } = await fetch(URL + "/health/ready");
const listed = await fetch(CONTROL + "/processes", { headers: { Authorization: "Bearer " + KEY } });
const pids = (await listed.json()).processes.flatMap(({ pid, workerPid }) => [pid, workerPid]);
console.log(JSON.stringify({ status, pids, env: { PATH, NODE_COMPILE_CACHE } }));
`;

interface Told {
  readonly status: number;
  readonly pids: readonly number[];
  readonly env: object;
}

/** No stack may be running in `app`. */
export async function expectWorkflowPasses(
  expect: ExpectStatic,
  app: string,
  environment: NodeJS.ProcessEnv & { readonly EDGE_KV_PATTERNS_CACHE: string },
): Promise<void> {
  const workflow = readFileSync(join(ROOT, "examples", "github-actions.yml"), "utf8");
  expect(workflow).toContain(`path: ${cacheDir({}, "linux").replace(homedir(), "~")}\n`);
  const manifest = JSON.parse(readFileSync(join(app, "package.json"), "utf8")) as object;
  const scripts = { test: "node test.mjs" };
  writeFileSync(join(app, "package.json"), JSON.stringify({ ...manifest, scripts }));
  writeFileSync(join(app, "test.mjs"), TEST);
  const env = {
    ...environment,
    npm_config_audit: "false",
    npm_config_loglevel: "silent",
  };
  let stdout = "";
  for (const [, step = ""] of workflow.matchAll(/^ +- run: (.+)$/gm))
    ({ stdout } = await run("bash", ["-e", "-c", step], { cwd: app, env }));

  const told = JSON.parse(stdout) as Told;
  expect(told.status).toBe(200);
  expect(JSON.stringify(told.env)).not.toContain(environment.EDGE_KV_PATTERNS_CACHE);
  expect(told.pids.length).toBeGreaterThan(0);
  expect(told.pids.filter((pid) => identify(pid) !== null)).toEqual([]);
}
