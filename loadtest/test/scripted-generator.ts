/** @module A generator that sends nothing and takes no time, for tests of the sessions and of what is computed from them. */
import { parseOutput, type RequestRecord } from "../protocol/k6-output.ts";
import { firstIndexes, type Schedule, type Task } from "../protocol/tasks.ts";
import type { Generator, Script } from "../runner/generators/generator.ts";
import type { Target } from "../runner/target.ts";

export const UNUSED_TARGET: Target = {
  ...{ kind: "local", name: "local stack", url: "", key: "" },
  ...{ stack: () => null, restartWorker: async () => {}, close: async () => {} },
};

export interface Behavior {
  /** The time between two responses. */
  readonly gapMs?: number;
  /** What happens to every tenth request. */
  readonly failure?: Pick<RequestRecord, "status" | "error">;
}

export function scriptedGenerator(
  behave: (load: Schedule, script: Script) => Behavior,
  findViolations: (task: Extract<Task, { kind: "verify" }>) => string[] = () => [],
): Generator {
  const run = async (task: Task, script: Script) => ({
    ...parseOutput(""),
    records: task.kind === "load" ? respond(task.load, behave(task.load, script)) : [],
    findings:
      task.kind === "verify"
        ? [{ name: "data", checked: 1, violations: findViolations(task) }]
        : [],
  });
  return {
    name: "built-in",
    versions: {},
    close() {},
    open: (script) => ({ run: (task) => run(task, script), close() {} }),
  };
}

function respond(
  { first, requests, withinMs }: Schedule,
  { gapMs = 2, failure }: Behavior,
): RequestRecord[] {
  const startMs = Date.now();
  return firstIndexes(Math.min(requests, withinMs / gapMs)).map((at) => ({
    ...{ index: first + at, startMs: startMs + at * gapMs, elapsedMs: gapMs },
    ...{ durationUs: gapMs * 1_000, operation: 0, status: 200, error: null },
    ...{ trips: 1, storeRequests: 1, objectTrips: 0, history: [] },
    ...(at % 10 === 0 && failure),
  }));
}
