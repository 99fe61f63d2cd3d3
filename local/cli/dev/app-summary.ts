/** @module The details that `dev` prints once the app responds. */
import { relative } from "node:path";
import type { RunningApp } from "./app-file.ts";
import type { Variables } from "./app-variables.ts";
import type { SideWorker } from "./objects/side-worker.ts";

interface Summary {
  readonly objectsDirs: readonly string[];
  readonly origin: string;
  readonly worker: SideWorker | null;
  readonly app: RunningApp;
  readonly consoleLink: string;
  /** Why the console cannot reach the app's data, or null. */
  readonly mountProblem: string | null;
  /** The variables that `dev` added to `variablesPath`. */
  readonly variables: Variables;
  readonly variablesPath: string;
  readonly dataDir: string;
}

export function appSummary(summary: Summary): string {
  const { origin, worker, app, consoleLink, mountProblem, variables, dataDir } = summary;
  const { UPSTASH_REDIS_REST_URL: redis, DATABASE_URL: postgres, INSTANCE: instance } = variables;
  const file = relative(".", summary.variablesPath);
  const folders = [dataDir, ...summary.objectsDirs].map((dir) => relative(".", dir) || ".");
  const rows: readonly (readonly [name: string, value: string | undefined])[] = [
    ["App", origin],
    ["Worker", worker ? `${worker.origin}  (your entry, without the framework)` : undefined],
    ["Console", consoleLink + (mountProblem === null ? "" : "  (no data yet: see below)")],
    ["API", mountProblem === null ? `${app.url}  (key: ${app.key})` : undefined],
    ["Redis", redis && redis + ("REDIS_NODES" in variables ? "  (with nodes and shards)" : "")],
    ["Postgres", postgres],
    [
      "Instance",
      instance &&
        `${instance}, which has this project's earlier data. To use another, set INSTANCE in ${file}`,
    ],
    ["Variables", `added to ${file} until you stop`],
    ["Data", `${folders.slice(0, -1).join(", ")} and ${folders.at(-1)}`],
    ["Stop", "Ctrl-C"],
  ];
  const lines = rows.flatMap(([name, value]) =>
    value === undefined ? [] : `  ${name.padEnd(11)}${value}`,
  );
  const problem =
    mountProblem === null
      ? ""
      : `\nYour app is running. Only the console, export and import need one more step to reach its data: ${mountProblem}\n`;
  const hint = worker
    ? "\nThe dev server may warn that it has no Durable Object classes. The library uses the Worker's.\n"
    : "";
  return `\n${lines.join("\n")}\n${hint}${problem}`;
}
