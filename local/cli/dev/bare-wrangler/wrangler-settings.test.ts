import { basename } from "node:path";
import { expect, it } from "vitest";
import { readInvocation } from "../../project/invocation.ts";
import { type Files, projectFolder } from "../../project/test/project-folder.ts";
import { isBareDev, isDryRun } from "./wrangler-process.ts";
import { devVarsPath, ownDatabaseSettings, wranglerUrl } from "./wrangler-settings.ts";

function invoke(options: string, files: Files = {}) {
  const { dir } = projectFolder({ "wrangler.toml": "[dev]\nport = 9100", ...files });
  return readInvocation(`wrangler dev ${options}`.split(" "), { cwd: dir, env: {} });
}

it.for([
  ["-e qa dev --remote=false", true],
  ["dev --remote", false],
  ["dev -r --port 1", false],
  ["dev --env-file=a", false],
  ["deploy", false],
] as const)("wrangler %s needs local databases: %s", ([args, expected]) => {
  expect(isBareDev(args.split(" "))).toBe(expected);
});

it.for([
  ["", "http://localhost:9100"],
  ["--port 9000 --ip 0.0.0.0", "http://127.0.0.1:9000"],
  ["--ip ::1 --local-protocol=https", "https://[::1]:9100"],
  ["--port 0", null],
] as const)("predicts the URL of wrangler dev %s", async ([options, url]) => {
  expect(await wranglerUrl(invoke(options))).toBe(url);
});

it("follows the environment's file and --var, and ignores blank values", () => {
  const files = { ".dev.vars": "DATABASE_URL=mine", ".dev.vars.qa": "DATABASE_URL=" };
  expect(ownDatabaseSettings(invoke("", files))).toEqual(["DATABASE_URL"]);
  const qa = invoke("-e qa --var REDIS_NODES:[]", files);
  expect(ownDatabaseSettings(qa)).toEqual(["REDIS_NODES"]);
  expect(basename(devVarsPath(qa))).toBe(".dev.vars.qa");
});

it.for([
  ["deploy --dry-run --minify", true],
  ["versions upload --dry-run=true", true],
  ["deploy", false],
  ["deploy --dry-run=false", false],
  ["deploy --dry-run false", false],
  ["deploy --dry-run --no-dry-run", false],
] as const)("knows whether %s is a dry run", ([line, expected]) => {
  expect(isDryRun(line.split(" "))).toBe(expected);
});
