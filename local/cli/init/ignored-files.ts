/** @module Warns about files that `init` has written and Git would not commit, because other checkouts would lack them. */
import { spawnSync } from "node:child_process";
import { shellQuote } from "../../command-support/suggest-command.ts";
import { formatSection } from "./plan.ts";

/**
 * Returns the paragraphs to print. There are none without Git, or outside a repository.
 *
 * @param paths relative to `folder`
 */
export function adviseOnIgnoredFiles(folder: string, paths: readonly string[]): string[] {
  const { status, stdout } = spawnSync("git", ["check-ignore", "--stdin", "-z"], {
    cwd: folder,
    input: paths.join("\0"),
    encoding: "utf8",
  });
  if (status !== 0) return [];
  const heading = `Git ignores these files in ${folder}, so other checkouts would lack them. Narrow the rule that ignores them, or add them with git add --force:`;
  return [formatSection(heading, stdout.split("\0").filter(Boolean).map(shellQuote))];
}
