/**
 * @module
 * `npm run check`: every check that a change must pass.
 */
import { join } from "node:path";
import { readCommandLine } from "../command-support/command-line.ts";
import { runSteps, type Step } from "./runner/run-steps.ts";

const ROOT = join(import.meta.dirname, "../..");
const BIN = join(ROOT, "node_modules", ".bin");

/** attw and publint both pack the package. This keeps them from building it again. */
const AS_BUILT = { npm_config_ignore_scripts: "true" };

const PARTS: readonly Step[] = [
  { name: "format and lint", command: [join(BIN, "biome"), "check", "."] },
  { name: "format of Lua", command: ["npm", "run", "--silent", "format:lua", "--", "--check"] },
  { name: "types", command: [join(BIN, "tsc"), "-b"] },
  { name: "binding types", command: ["npm", "run", "--silent", "types", "--", "--check"] },
  { name: "unused code", command: [join(BIN, "knip")] },
  { name: "API reference", command: ["npm", "run", "--silent", "docs:api", "--", "--check"] },
  { name: "package", command: ["npm", "run", "--silent", "build"] },
  {
    name: "package types",
    command: [
      join(BIN, "attw"),
      "--pack",
      ".",
      "--profile",
      "esm-only",
      "--format",
      "table-flipped",
    ],
    env: AS_BUILT,
  },
  { name: "package manifest", command: [join(BIN, "publint"), "--strict"], env: AS_BUILT },
];
const TESTS: Step = {
  name: "tests",
  command: [process.execPath, join(ROOT, "local/testing/test.ts"), "--all"],
};

const { options } = readCommandLine({
  usage: "npm run check",
  summary: "Checks format, lint, types and unused code, then runs the tests.",
  options: { "no-tests": { kind: "flag", help: "do not run the tests" } },
});

process.exitCode = await runSteps(options["no-tests"] ? PARTS : [...PARTS, TESTS]);
