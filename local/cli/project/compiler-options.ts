/** @module Reads the TypeScript options that apply to a project's Worker. */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { parse } from "jsonc-parser";
import type { ConfigIssue } from "./config-checks.ts";
import { valueAt } from "./config-file.ts";
import { packageDir } from "./locate.ts";
import type { Project } from "./project.ts";

/** Vite's templates have one file for the Worker, and one for the browser. */
const TSCONFIGS = ["tsconfig.worker.json", "tsconfig.json"];

interface CompilerOption {
  readonly value: unknown;
  /** The file that sets it. */
  readonly path: string;
}

/** Follows `extends`, also into the packages that are installed in `folder`. Returns null if no file sets the option. */
export function findCompilerOption(folder: string, name: string): CompilerOption | null {
  const paths = new Set(TSCONFIGS.map((file) => join(folder, file)));
  for (const path of paths) {
    if (!existsSync(path)) continue;
    const config: unknown = parse(readFileSync(path, "utf8"));
    const value = valueAt(config, "compilerOptions", name);
    if (value !== undefined) return { value, path };
    // A later base overrides an earlier one.
    for (const base of [valueAt(config, "extends") ?? []].flat().map(String).toReversed()) {
      const stem = resolve(
        base.startsWith(".") ? dirname(path) : join(folder, "node_modules"),
        base,
      );
      paths.add(stem.replace(/(?<!\.json)$/, ".json")).add(join(stem, "tsconfig.json"));
    }
  }
  return null;
}

/** A project that turns the option off by name has made its choice. */
export function checkOptionalTypes({ dir }: Project): ConfigIssue | null {
  const option = "exactOptionalPropertyTypes";
  const [path] = [dir, packageDir(dir)]
    .flatMap((folder) => TSCONFIGS.map((file) => join(folder, file)))
    .filter((one) => existsSync(one));
  if (path === undefined || findCompilerOption(dirname(path), option) !== null) return null;
  return {
    isError: false,
    problem: `Without ${option}, an option such as idempotencyKey compiles with a value that may be undefined, and throws when it is.`,
    fix: `add "${option}": true to compilerOptions in ${relative(".", path)}`,
  };
}
