import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../command-support/install-location.ts";

export interface EntryPoint {
  /** What users import, such as `edge-kv-patterns/leaderboard`. */
  readonly specifier: string;
  /** The path in the package, such as `./dist/functions/leaderboard/index.js`. */
  readonly file: string;
  /** The path in the checkout, such as `functions/leaderboard/index.ts`. */
  readonly source: string;
}

/** The modules that package.json exports. */
export function entryPoints(): EntryPoint[] {
  const { name, exports } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));
  return Object.entries<{ readonly default?: string; readonly browser?: string }>(exports).flatMap(
    ([path, entry]) =>
      [entry.default ?? [], entry.browser ?? []].flat().map((file) => ({
        specifier: path.replace(".", name),
        file,
        source: file.replace("./dist/", "").replace(/\.js$/, ".ts"),
      })),
  );
}
