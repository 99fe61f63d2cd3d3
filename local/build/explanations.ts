/**
 * @module
 * Reads the comments from which the manual's tables of errors and alerts are generated. Their links start at the
 * repository's root.
 */
import { globSync, readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { ROOT } from "../command-support/install-location.ts";

/** Returns the text of the files that may explain errors and alerts. */
export function readSources(): string[] {
  const paths = globSync("{functions,shared}/**/*.ts", { cwd: ROOT, exclude: ["**/*.test.ts"] });
  return paths.map((path) => readFileSync(join(ROOT, path), "utf8"));
}

/** Finds each `// @TAG name: text`, whose further lines are indented. */
export function findExplanations(
  tag: "error" | "alert",
  sources: readonly string[],
): { name: string; text: string }[] {
  const comment = new RegExp(`// @${tag} ([^:]+): (.+(?:\\n *// {3}.+)*)`, "g");
  return [...sources.join("\n").matchAll(comment)].map(([, name = "", text = ""]) => ({
    name,
    text: text
      .replace(/\n *\/\/ +/g, " ")
      .replace(/(?<=\]\()[^)]+/g, (path) => posix.relative("docs", path)),
  }));
}
