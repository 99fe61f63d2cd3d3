import { execFileSync } from "node:child_process";
import { describe, it } from "vitest";
import { projectFolder } from "../project/test/project-folder.ts";
import { planGitignore } from "./ignored-files.ts";
import { Plan } from "./plan.ts";

const ENTRIES = [".wrangler", ".dev.vars"];

/** Returns the lines that get appended to a `.gitignore` with these rules. */
function appended(rules: string, gitCommands: readonly string[] = []) {
  const { dir } = projectFolder({
    ".gitignore": `${rules}\n`,
    ".dev.vars": "",
    global: ".dev.vars",
  });
  for (const command of gitCommands) execFileSync("git", command.split(" "), { cwd: dir });
  const plan = new Plan(dir);
  planGitignore(plan, ENTRIES);
  return plan.read(".gitignore")?.slice(rules.length).match(/\S+/g) ?? [];
}

const CASES: [string, string[]][] = [
  [".wrangler/\r\n/.dev.vars\r", []],
  ["**/.wrangler\n.dev.vars*\n!.dev.vars.example", []],
  [".wrangler/tmp\n.dev.vars.*", ENTRIES],
  ["# .wrangler\n.dev.vars # secrets", ENTRIES],
  ["api/.wrangler\n.dev.vars/", ENTRIES],
  [".wrangler\n.dev.vars\n!.dev.vars", [".dev.vars"]],
];

it.for(CASES)("outside a repository, %j gets %j", ([rules, expected], { expect }) => {
  expect(appended(rules)).toEqual(expected);
});

describe("in a repository", { tags: ["git"] }, () => {
  it.for<[string, string[]]>([
    ...CASES,
    [".wrangler\n.dev.vars\n!.dev.*", [".dev.vars"]],
    [".wrangler\n*.dev.vars", []],
  ])("%j gets %j", ([rules, expected], { expect }) => {
    expect(appended(rules, ["init -q"])).toEqual(expected);
  });

  it("does not rely on the user's global rules", ({ expect }) => {
    const commands = ["init -q", "config core.excludesFile global"];
    expect(appended(".wrangler\n.dev.vars.*", commands)).toEqual([".dev.vars"]);
  });

  it("does not repeat a rule for a file that is tracked", ({ expect }) => {
    expect(appended(".wrangler\n.dev.vars", ["init -q", "add --force .dev.vars"])).toEqual([]);
  });
});
