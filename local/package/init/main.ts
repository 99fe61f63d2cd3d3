/**
 * @module
 * The `init` command. It runs on the user's Node, version 20 or later, and installs nothing.
 */
import { resolve } from "node:path";
import type { PatternId } from "../../../shared/patterns.ts";
import { nearest, readCommandLine } from "../../command/command-line.ts";
import { IS_PACKAGE, ROOT } from "../../command/install-location.ts";
import { REQUESTS } from "./project-files.ts";
import { writeProject } from "./write-project.ts";

const EXIT = { failed: 1, usage: 2, byHand: 3 } as const;
const IDS = Object.keys(REQUESTS);

const { options, operands } = readCommandLine({
  // Omit npx, which outside a project with the package would download this name from a registry.
  usage: "edge-kv-patterns init",
  summary:
    "Scaffolds a small Worker with a rate limiter, a lock and the tooling mount, or adds them to an existing one. It needs no account and no secrets.",
  operands: { name: "folder", help: "the project folder (default: the current one)" },
  options: {
    with: {
      kind: "text",
      value: "PATTERNS",
      isList: true,
      help: "more patterns, each with a route: --with line-streams,leaderboard",
      problem: (value) => value.split(",").map(wrongPattern).find(Boolean) ?? null,
    },
    apply: {
      kind: "flag",
      help: "also edit existing files: the configuration, package.json and the Worker's entry",
    },
  },
  more: `Patterns:
${IDS.map((id) => `  ${id}`).join("\n")}

Without --apply, existing files stay untouched and the changes are only printed. With it, comments and formatting are kept,
and whatever cannot be edited safely is printed. Run the command again to add a pattern.
Exit code: 0 done, ${EXIT.failed} failed, ${EXIT.usage} invalid arguments, ${EXIT.byHand} changes are left to make.`,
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
    const { output, isComplete } = writeProject({
      folder,
      patterns: (options.with?.split(",") ?? []) as PatternId[],
      appliesEdits: options.apply,
      packageDir: IS_PACKAGE ? resolve(ROOT, "..", "..") : ROOT,
      nodeVersion: process.versions.node,
    });
    process.stdout.write(output);
    if (!isComplete)
      fail(
        `\nThe Worker is not complete yet: make the changes above first${options.apply ? "" : ", or run this again with --apply"}.`,
        EXIT.byHand,
      );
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
