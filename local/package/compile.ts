/** @module Compiles the programs of the package's commands: each module that they import becomes one JavaScript file. */
import { build } from "tsdown";
import { ROOT } from "../command/origin.ts";

/** The oldest Node that runs the command itself. */
const TARGET = "node20";
/** The function of the first that names sources runs in a checkout only. `init` names those of the user. */
const NAMES_SOURCES = /^local\/(?:console\/console-files\.js|package\/init\/)/;

/**
 * Returns the names of the npm packages that the programs import. Throws if a module names a TypeScript file, because the
 * package has none.
 */
export async function compile(
  entry: readonly string[],
  outDir: string,
): Promise<readonly string[]> {
  const packages = new Set<string>();
  await build({
    config: false,
    cwd: ROOT,
    root: ROOT,
    outDir,
    entry: [...entry],
    platform: "node",
    target: TARGET,
    fixedExtension: false,
    unbundle: true,
    dts: false,
    deps: { neverBundle: [/^[^./]/] },
    outputOptions: { comments: false },
    checks: { pluginTimings: false },
    report: false,
    logLevel: "warn",
    plugins: [
      {
        name: "look-at-modules",
        renderChunk(code, { fileName, imports, dynamicImports }) {
          for (const path of [...imports, ...dynamicImports]) packages.add(packageOf(path));
          const [named] = /"[\w./-]*\.ts"/.exec(code) ?? [];
          if (named !== undefined && !NAMES_SOURCES.test(fileName)) {
            throw new Error(`${fileName} names ${named}. Use programPath of origin.ts.`);
          }
        },
      },
    ],
  });
  return [...packages];
}

/** `@scope/name` of `@scope/name/file`. */
function packageOf(specifier: string): string {
  return specifier.split("/", specifier.startsWith("@") ? 2 : 1).join("/");
}
