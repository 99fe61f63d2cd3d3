import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { it, onTestFinished, vi } from "vitest";
import { createTempDir } from "../temp-dir.ts";
import { repositoryPaths } from "./repository-files.ts";

it("lists a source archive without what was installed, built or measured in it", ({ expect }) => {
  const own = [".github/SECURITY.md", "README.md", "loadtest/results/example/a.md", "shared/a.ts"];
  const generated = [
    ".local/types/a.ts",
    "dist/a.js",
    "examples/shop/node_modules/a/a.ts",
    "loadtest/results/latest/a.md",
    "node_modules/a/a.ts",
  ];
  const root = createTempDir();
  for (const path of [...own, ...generated]) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), "");
  }
  expect(repositoryPaths(root)).toEqual(own);
});

it.for([
  ["is not installed", ""],
  ["cannot read it", process.env["PATH"]],
])("lists a clone if Git %s", ([, path], { expect }) => {
  const root = createTempDir();
  mkdirSync(join(root, ".git"));
  writeFileSync(join(root, "README.md"), "");
  vi.stubEnv("PATH", path);
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(repositoryPaths(root)).toEqual(["README.md"]);
});
