/** @module Runs the `run` steps of the workflow in `examples/`, in a project that has the package. */
import { execFile } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import type { ExpectStatic } from "vitest";
import { ROOT } from "../../command-support/install-location.ts";
import { identify } from "../../stack/supervisor/processes/process-identity.ts";

const run = promisify(execFile);

/** The project's `npm test`. It prints its findings and the processes of its stack. */
const TEST = `const { URL, KEY, CONTROL, DATABASE_URL } = process.env;
const { status } = await fetch(URL + "/health/ready");
const listed = await fetch(CONTROL + "/processes", { headers: { Authorization: "Bearer " + KEY } });
const pids = (await listed.json()).processes.flatMap(({ pid, workerPid }) => [pid, workerPid]);
console.log(JSON.stringify({ status, pids, databaseUrl: DATABASE_URL }));
`;

/** A value in the user's shell, which the tests must not get even from a stack without Postgres. */
const PRODUCTION_URL = "postgres://production.invalid/shop";

interface Told {
  readonly status: number;
  readonly pids: readonly number[];
  readonly databaseUrl: string;
}

/** No stack may be running in `app`. */
export async function expectWorkflowPasses(
  expect: ExpectStatic,
  app: string,
  environment: NodeJS.ProcessEnv,
): Promise<void> {
  const workflow = readFileSync(join(ROOT, "examples", "github-actions.yml"), "utf8");
  const manifest = JSON.parse(readFileSync(join(app, "package.json"), "utf8")) as object;
  const scripts = { test: "node test.mjs" };
  writeFileSync(join(app, "package.json"), JSON.stringify({ ...manifest, scripts }));
  writeFileSync(join(app, "test.mjs"), TEST);
  const env = {
    ...environment,
    DATABASE_URL: PRODUCTION_URL,
    npm_config_audit: "false",
    npm_config_loglevel: "silent",
  };
  let stdout = "";
  for (const [, step = ""] of workflow.matchAll(/^ +- run: (.+)$/gm))
    ({ stdout } = await run("bash", ["-e", "-c", step], { cwd: app, env }));

  const told = JSON.parse(stdout) as Told;
  expect(told.status).toBe(200);
  expect(told.databaseUrl).not.toBe(PRODUCTION_URL);
  expect(told.pids.length).toBeGreaterThan(0);
  expect(told.pids.filter((pid) => identify(pid) !== null)).toEqual([]);
}
