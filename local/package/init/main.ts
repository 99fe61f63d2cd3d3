/** @module The command `init`. It runs on the user's Node, from 20 on, and needs no dependency. */
import { resolve } from "node:path";
import { nearest, readCommandLine } from "../../command/command-line.ts";
import { IS_PACKAGE, ROOT } from "../../command/install-location.ts";
import { type PatternId, TEMPLATES } from "./project-files.ts";
import { writeProject } from "./write-project.ts";

const EXIT = { failed: 1, usage: 2, byHand: 3 } as const;
const IDS = Object.keys(TEMPLATES);

const { options, operands } = readCommandLine({
  // Without npx: outside a project that has the package, npx would ask a registry for this name.
  usage: "edge-kv-patterns init",
  summary:
    "Scaffolds a small Worker with a rate limiter, a lock, the tooling mount and a test. It needs no account and no secrets.",
  operands: { name: "folder", help: "the project folder (default: the current one)" },
  options: {
    with: {
      kind: "text",
      value: "PATTERNS",
      isList: true,
      help: "more patterns, each with a route: --with line-streams,leaderboard",
      problem: (value) => value.split(",").map(wrongPattern).find(Boolean) ?? null,
    },
  },
  more: `Patterns:
${IDS.map((id) => `  ${id}`).join("\n")}

Existing files are never changed: the command prints the lines to add instead. Run it again to add a pattern.
Exit code: 0 done, ${EXIT.failed} failed, ${EXIT.usage} invalid arguments, ${EXIT.byHand} lines must be added by hand.`,
});

const [folder = ".", second] = operands;
const stray = operands.find((operand) => options.with !== null && IDS.includes(operand));
if (stray !== undefined) {
  const advice = `Write --with ${options.with},${stray} for the pattern, or ./${stray} for a folder.`;
  fail(`"${stray}" could be a pattern or a folder. ${advice}`, EXIT.usage);
} else if (second !== undefined)
  fail(`Unexpected argument "${second}". Pass only one folder.`, EXIT.usage);
else {
  try {
    const { said, isComplete } = writeProject({
      folder,
      patterns: (options.with?.split(",") ?? []) as PatternId[],
      packageDir: IS_PACKAGE ? resolve(ROOT, "..", "..") : ROOT,
      nodeVersion: process.versions.node,
    });
    process.stdout.write(said);
    if (!isComplete)
      fail("\nThe Worker is not complete yet: make the changes above by hand first.", EXIT.byHand);
  } catch (error) {
    fail(error instanceof Error ? error.message : String(error), EXIT.failed);
  }
}

function wrongPattern(name: string): string | null {
  if (IDS.includes(name)) return null;
  const near = IDS.find((id) => name !== "" && id.includes(name)) ?? nearest(name, IDS);
  return `has no pattern "${name}". ${near === null ? `Choose from: ${IDS.join(", ")}.` : `Did you mean ${near}?`}`;
}

function fail(message: string, code: number): void {
  process.stderr.write(`${message}\n`);
  process.exitCode = code;
}
