/** @module Finds paths of the machine that packed the package. They are wrong for every user, and reveal a user name. */
import { readdirSync, readFileSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join, relative, sep } from "node:path";
import { ROOT } from "../../command-support/install-location.ts";

/** Returns "file: path" for each file of the package in `app` that names the checkout, the home or the temporary directory. */
export function machinePathsIn(app: string): string[] {
  const folder = join(app, "node_modules", "edge-kv-patterns");
  const inPages = anyOf([ROOT, homedir() + sep]);
  // Pages are copied as they are, and their shell examples write to /tmp.
  const elsewhere = anyOf([ROOT, homedir() + sep, tmpdir() + sep]);
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .flatMap((file) => {
      const anyPath = file.endsWith(".md") ? inPages : elsewhere;
      const [path] = anyPath.exec(readFileSync(file, "utf8")) ?? [];
      return path === undefined ? [] : [`${relative(folder, file)}: ${path}`];
    });
}

/** The lookbehind skips longer paths that only contain one, such as `.wrangler/tmp/`. */
function anyOf(paths: readonly string[]): RegExp {
  return new RegExp(`(?<![\\w-])(?:${paths.map(RegExp.escape).join("|")})[\\w./-]*`);
}
