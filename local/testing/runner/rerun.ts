/** @module Runs each failed file once more, alone, because a busy machine can stall a store for longer than a test waits. */
import { type FileResult, failedTests, type RunResult } from "./test-count.ts";

/** If more files fail, something is broken. */
const FILES_MAX = 5;

interface RerunOptions {
  readonly runAlone: (path: string) => Promise<RunResult>;
  readonly log: (line: string) => void;
}

/** Returns the run with each rerun file's second result in place of its first. */
export async function rerunFailedFiles(
  first: RunResult,
  { runAlone, log }: RerunOptions,
): Promise<RunResult> {
  let run = first;
  const flakyTests: string[] = [];
  for (const file of failedFiles(first)) {
    const reason = reasonNotToRerun(run);
    if (reason !== null) {
      log(`No rerun, because ${reason}.`);
      break;
    }
    log(`Rerunning ${file.path} alone.`);
    const rerun = await runAlone(file.path);
    const second = rerun.files.find(({ path }) => path === file.path);
    const result = second !== undefined && ranFailedTestsOf(file, second) ? second : file;
    run = { ...rerun, files: run.files.map((other) => (other === file ? result : other)) };
    for (const [index, { name, state }] of file.tests.entries()) {
      if (state === "failed" && result.tests[index]?.state === "passed") flakyTests.push(name);
    }
  }
  for (const name of flakyTests) log(`Passed only the second time: ${name}`);
  return run;
}

/** Removes `--shard` and its value from Vitest's arguments, because it rejects more shards than files. */
export function withoutShard(args: readonly string[]): readonly string[] {
  return args.filter((arg, at) => !/^--shard(?:=|$)/.test(arg) && args[at - 1] !== "--shard");
}

function failedFiles({ files }: RunResult): readonly FileResult[] {
  return files.filter((file) => failedTests(file).length > 0);
}

function reasonNotToRerun(run: RunResult): string | null {
  if (run.wasInterrupted) return "the run was interrupted";
  if (run.hasError || run.files.some(({ hasError }) => hasError))
    return "there was an error outside any test";
  if (failedFiles(run).length > FILES_MAX) return `more than ${FILES_MAX} files failed`;
  const race = run.files.flatMap(failedTests).find(({ isRace }) => isRace);
  return race ? `this test races callers or checks a history: ${race.name}` : null;
}

/** A failure stands if the rerun skipped its test. Tests are matched by position, because names need not be unique. */
function ranFailedTestsOf(first: FileResult, second: FileResult): boolean {
  return first.tests.every(({ state }, index) => {
    const secondState = second.tests[index]?.state;
    return state !== "failed" || secondState === "passed" || secondState === "failed";
  });
}
