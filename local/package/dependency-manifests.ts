/**
 * @module
 * Writes a manifest and a lock file for each part that the package's commands install. The versions and hashes come
 * from this project.
 */
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { ROOT } from "../command/install-location.ts";
import { type Build, PARTS } from "./on-demand-dependencies.ts";

const { dependencies, devDependencies } = JSON.parse(
  readFileSync(join(ROOT, "package.json"), "utf8"),
);
const VERSIONS: Readonly<Record<string, string>> = { ...dependencies, ...devDependencies };

export async function writeParts(folder: string): Promise<Pick<Build, "parts" | "tested">> {
  const tested = { node: devDependencies.node, miniflare: devDependencies.miniflare };
  const hashes = Object.entries(PARTS).map(async ([name, { packages }]) => {
    const text = name === "node" ? tested.node : await writePart(join(folder, name), packages);
    return [name, createHash("sha256").update(text).digest("hex").slice(0, 16)];
  });
  return { parts: Object.fromEntries(await Promise.all(hashes)), tested };
}

/** Returns the contents of the lock file. */
async function writePart(folder: string, packages: readonly string[]): Promise<string> {
  const manifest = {
    name: "edge-kv-patterns-part",
    version: "1.0.0",
    private: true,
    dependencies: Object.fromEntries(packages.map((name) => [name, VERSIONS[name]])),
  };
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, "package.json"), `${JSON.stringify(manifest, null, 2)}\n`);
  const lockFile = join(folder, "package-lock.json");
  // npm prunes a copy of the project's lock file to the needed packages, without network access.
  cpSync(join(ROOT, "package-lock.json"), lockFile);
  const args = ["install", "--package-lock-only", "--ignore-scripts", "--offline", "--no-audit"];
  await promisify(execFile)("npm", [...args, "--omit-lockfile-registry-resolved"], { cwd: folder });
  return readFileSync(lockFile, "utf8");
}
