import { it } from "vitest";
import { appSummary } from "./app-summary.ts";

it.for([
  [["site/state"], "data and site/state"],
  [["site/state", "jobs/state"], "data, site/state and jobs/state"],
] as const)("prints the folders %j beside the databases", ([objectsDirs, text], { expect }) => {
  const summary = appSummary({
    objectsDirs,
    dataDir: "data",
    origin: "http://localhost:8800",
    worker: null,
    app: { url: "http://localhost:8800/_kv", key: "key" },
    consoleLink: "http://127.0.0.1:8801",
    mountProblem: null,
    variables: {},
    variablesPath: ".dev.vars",
  });
  expect(/^ {2}Data +(.*)/m.exec(summary)?.[1]).toBe(text);
});
