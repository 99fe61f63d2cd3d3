/** @module Makes Git ignore a project's local files, and warns if it also ignores files that `init` has written. */
import { spawnSync } from "node:child_process";
import { posix } from "node:path";
import { shellQuote } from "../../command-support/suggest-command.ts";
import { formatSection, type Plan, type WrittenPaths } from "./plan.ts";

const SECRETS_FILE = ".dev.vars";

/** Appends the entries that are not ignored yet. All of them are folders, except the secrets file. */
export function planGitignore(plan: Plan, entries: readonly string[]): void {
  plan.create(".gitignore", "");
  const text = plan.read(".gitignore") ?? "";
  const rules = text.split("\n").map((line) => line.trimEnd());
  const isIgnored = (entry: string) => {
    // A parent's rule is not enough, because the project may leave that repository.
    if (!text.includes(entry)) return false;
    const path = entry === SECRETS_FILE ? entry : posix.join(".", entry, "/");
    const spellings = [entry, path, `${entry}*`].flatMap((one) => [one, `/${one}`, `**/${one}`]);
    const last = rules.findLast((rule) => spellings.includes(rule.replace(/^!/, "")));
    return askGit(plan.folder, path) ?? last?.startsWith("!") === false;
  };
  const lines = entries.filter((entry) => !isIgnored(entry)).map((entry) => `${entry}\n`);
  if (lines.length > 0) plan.edit(".gitignore", text.replace(/[^\n]$/, "$&\n") + lines.join(""));
}

/** Whether Git ignores a path without the user's global rules. Undefined without Git, or outside a repository. */
function askGit(folder: string, path: string): boolean | undefined {
  const args = ["-c", "core.excludesFile=", "check-ignore", "--quiet", "--no-index", path];
  const { status } = spawnSync("git", args, { cwd: folder });
  return status === 0 || status === 1 ? status === 0 : undefined;
}

/**
 * Returns the paragraphs that warn about files and edits that other checkouts would lack. There are none without Git,
 * or outside a repository. Only new files are safe to commit: users may ignore their own because they hold secrets.
 */
export function adviseOnIgnoredFiles(folder: string, { created, edited }: WrittenPaths): string[] {
  const advise = (paths: readonly string[], heading: string) => {
    const { status, stdout } = spawnSync("git", ["check-ignore", "--stdin", "-z"], {
      cwd: folder,
      input: paths.join("\0"),
      encoding: "utf8",
    });
    if (status !== 0) return [];
    return [formatSection(heading, stdout.split("\0").filter(Boolean).map(shellQuote))];
  };
  return [
    ...advise(
      created,
      `Git ignores these new files in ${folder}, so other checkouts would lack them. Add them with git add --force, or narrow the rule so that it no longer matches them:`,
    ),
    ...advise(
      edited,
      `Git ignores these changed files in ${folder}. They may hold secrets, so do not commit them. If other checkouts create them from a template, repeat the changes there:`,
    ),
  ];
}
