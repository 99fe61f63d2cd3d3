/** Runs `npm test` on small projects whose tests fail on purpose. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, inject, it, onTestFinished } from "vitest";
import { ROOT } from "../../command-support/install-location.ts";
import { createTempDir } from "../temp-dir.ts";

/** Each file counts its runs in a file beside it. */
const HEAD = `import { appendFileSync, readFileSync } from "node:fs";
import { afterAll, expect, it } from "vitest";
appendFileSync(import.meta.filename + ".runs", "x");
const isFirst = readFileSync(import.meta.filename + ".runs", "utf8") === "x";
const failOnce = () => expect(isFirst, "the store stalled").toBe(false);
`;
const PASSES = `it("passes", () => {});\n`;
const FAILS_ONCE = `it("fails once", failOnce);\n`;

function start(
  files: readonly string[],
  { options = [] as string[], passedOn = [] as string[], config = {} } = {},
) {
  const dir = createTempDir();
  symlinkSync(join(ROOT, "node_modules"), join(dir, "node_modules"));
  const test = { tags: [{ name: "race" }], cache: false, maxWorkers: 1, isolate: false, ...config };
  writeFileSync(join(dir, "vitest.config.mjs"), `export default ${JSON.stringify({ test })};`);
  const pathOf = (index: number) => join(dir, `sample-${index}.test.ts`);
  for (const [index, code] of files.entries()) writeFileSync(pathOf(index), HEAD + code);
  const args = [
    join(ROOT, "local/testing/test.ts"),
    "--all",
    ...options,
    "--",
    "--root",
    dir,
    ...passedOn,
  ];
  const child = spawn(process.execPath, args, { env: { ...process.env, NO_COLOR: "1" } });
  onTestFinished(() => void child.kill());
  const printed = { stdout: "", stderr: "" };
  for (const name of ["stdout", "stderr"] as const) {
    child[name].on("data", (chunk) => {
      printed[name] += chunk;
    });
  }
  const runs = () =>
    files
      .map((_, index) => `${pathOf(index)}.runs`)
      .map((path) => (existsSync(path) ? readFileSync(path).length : 0));
  const ended = once(child, "close").then(([code]) => {
    const lastLine = printed.stdout.trimEnd().split("\n").at(-1);
    return { ...printed, code, lastLine, runs: runs() };
  });
  return { child, runs, ended };
}

const run = (...args: Parameters<typeof start>) => start(...args).ended;

describe("npm test", () => {
  it("names a test that fails once, prints that failure, and counts it once", async ({
    expect,
  }) => {
    const passingRace = `it("sells once", () => Promise.all([]));\n`;
    const result = await run([passingRace + FAILS_ONCE, PASSES]);
    expect(result).toMatchObject({ code: 0, lastLine: "3 passed, 0 failed", runs: [2, 1] });
    expect(result.stderr).toMatch(/AssertionError: the store stalled.*sample-0\.test\.ts:5/s);
    expect(result.stdout.match(/Passed only.*/g)).toEqual([
      "Passed only the second time: sample-0.test.ts > fails once",
    ]);
  });

  it("reruns a file of a shard", async ({ expect }) => {
    const result = await run([FAILS_ONCE, FAILS_ONCE], { passedOn: ["--shard", "2/2"] });
    expect([result.lastLine, result.runs.sort()]).toEqual(["1 passed, 0 failed", [0, 2]]);
  });

  it("reruns five files, and fails if one test always fails", async ({ expect }) => {
    const result = await run([`it("fails", () => expect.fail());`, ...Array(4).fill(FAILS_ONCE)]);
    expect(result).toMatchObject({
      code: 1,
      lastLine: "4 passed, 1 failed",
      runs: Array(5).fill(2),
    });
    expect(result.stdout.match(/Passed only.*/g)).toHaveLength(4);
  });

  it.for([
    ["skips the test", `${PASSES}it.runIf(isFirst)("fails once", failOnce);`],
    ["fails another test", `${FAILS_ONCE}it("fails later", () => expect(isFirst).toBe(true));`],
    [
      "has an unhandled rejection",
      `it("leaks", () => { failOnce(); Promise.reject(new Error()); });`,
    ],
  ] as const)("fails if the rerun %s", async ([, code], { expect }) => {
    expect(await run([code])).toMatchObject({ code: 1, lastLine: "1 passed, 1 failed", runs: [2] });
  });

  it("gives a property test the same inputs in its rerun", async ({ expect }) => {
    const config = {
      setupFiles: [join(ROOT, "local/testing/runner/property-seed.ts")],
      provide: { propertySeed: inject("propertySeed") },
    };
    const code = `import * as fc from "fast-check";
      it("draws", async () => expect.fail("drew " + await fc.sample(fc.nat(), 5)));`;
    const draws = (await run([code], { config })).stderr.match(/drew [\d,]+/g);
    expect(draws).toEqual([draws?.[0], draws?.[0]]);
  });
});

describe("npm test reruns nothing", () => {
  it.for([
    ["six files fail", Array(5).fill(FAILS_ONCE), "more than 5 files"],
    ["a tagged test fails", [`it("sells once", { tags: "race" }, failOnce);`], "races callers"],
    [
      "a test of several callers fails",
      [`it("sells", () => Promise.all([failOnce()]));`],
      "races callers",
    ],
    ["a checker fails", [`it("has a valid history", failOnce);`], "checks a history"],
    [
      "a rejection is unhandled",
      [`it("leaks", () => void Promise.reject(new Error()));`],
      "outside any test",
    ],
    ["a file does not load", [`failOnce();${PASSES}`], "outside any test"],
    ["a hook fails", [`afterAll(() => failOnce());${PASSES}`], "outside any test"],
  ] as const)("if %s", async ([, others, reason], { expect }) => {
    const files = [FAILS_ONCE, ...others];
    const result = await run(files);
    expect(result).toMatchObject({ code: 1, runs: files.map(() => 1) });
    expect(result.stdout).toMatch(new RegExp(`No rerun, because .*${reason}`));
  });

  it("if the global teardown fails", async ({ expect }) => {
    const setup = join(createTempDir(), "setup.mjs");
    writeFileSync(setup, "export const teardown = () => { process.exitCode = 1; };");
    const result = await run([FAILS_ONCE], { config: { globalSetup: [setup] } });
    expect(result).toMatchObject({ code: 1, runs: [1] });
  });

  it("with --strict", async ({ expect }) => {
    const result = await run([FAILS_ONCE], { options: ["--strict"] });
    expect(result).toMatchObject({ code: 1, lastLine: "0 passed, 1 failed", runs: [1] });
  });

  it("if Vitest ends the run early", async ({ expect }) => {
    const result = await run([FAILS_ONCE + PASSES], { config: { bail: 1 } });
    expect(result).toMatchObject({ code: 1, runs: [1] });
    expect(result.stdout).toContain("No rerun, because the run was interrupted.");
  });

  it.for(["SIGINT", "SIGTERM"] as const)("after %s", async (signal, { expect }) => {
    // Vitest runs the larger file first.
    const files = [
      FAILS_ONCE + PASSES.repeat(5),
      `it("hangs", () => new Promise(() => {}), 60_000);`,
    ];
    const { child, runs, ended } = start(files);
    await expect.poll(runs).toEqual([1, 1]);
    child.kill(signal);
    expect(await ended).toMatchObject({ code: 1, runs: [1, 1] });
  });
});
