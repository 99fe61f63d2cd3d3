/** @module Wrangler serves and uploads every file in the assets' directory, including those whose names start with a dot. */
import { existsSync, readFileSync } from "node:fs";
import { join, relative, resolve, sep } from "node:path";
import type { ConfigIssue } from "./config-checks.ts";
import { asText } from "./config-file.ts";
import { type Project, setting } from "./project.ts";

/** @param secretPaths files and folders that hold secrets */
export function checkPublicAssets(
  project: Project,
  secretPaths: readonly string[],
): ConfigIssue | null {
  const directory = asText(setting(project, "assets", "directory"));
  if (directory === undefined) return null;
  const root = resolve(project.dir, directory);
  const ignoreFile = join(root, ".assetsignore");
  const rules = (existsSync(ignoreFile) ? readFileSync(ignoreFile, "utf8") : "")
    .split("\n")
    .map((line) => line.trim().replace(/^(?:\*\*)?\/|\/\*{0,2}$/g, ""))
    .map((rule) => new RegExp(`^${rule.split(/\*+/).map(RegExp.escape).join(".*")}$`));
  const served = secretPaths
    .map((path) => relative(root, resolve(project.dir, path)).split(sep))
    .filter((parts) => parts[0] !== "..")
    .filter((parts) => ![parts.join("/"), ...parts].some((one) => rules.some((r) => r.test(one))))
    .map((parts) => parts.join("/"));
  if (served.length === 0) return null;
  return {
    isError: true,
    problem: `assets.directory includes ${served.join(", ")}, so anyone could download the secrets there.`,
    fix: [`Add these lines to ${relative(".", ignoreFile)}:`, ...served].join("\n"),
  };
}
