import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { makeDataDir, npxText } from "./install-location.ts";

it("hides a new data folder from git, but no folder that has files of the user", () => {
  const parent = mkdtempSync(join(tmpdir(), "origin-"));
  onTestFinished(() => rmSync(parent, { recursive: true, force: true }));
  const data = join(parent, "data");
  makeDataDir(data);
  makeDataDir(data);
  expect(readFileSync(join(data, ".gitignore"), "utf8")).toBe("*\n");
  writeFileSync(join(parent, "index.ts"), "");
  makeDataDir(parent);
  expect(readdirSync(parent).sort()).toEqual(["data", "index.ts"]);
});

it("hides the keys of a stack from git when Redis alone has run there before", () => {
  const parent = mkdtempSync(join(tmpdir(), "origin-"));
  onTestFinished(() => rmSync(parent, { recursive: true, force: true }));
  const data = join(parent, ".edge-kv-patterns");
  makeDataDir(join(data, "redis-http"));
  makeDataDir(data);
  expect(readFileSync(join(data, ".gitignore"), "utf8")).toBe("*\n");
});

it("names the tarball, and not the package, to somebody who ran npx outside a project", () => {
  const parent = mkdtempSync(join(tmpdir(), "origin-"));
  onTestFinished(() => rmSync(parent, { recursive: true, force: true }));
  const cache = join(parent, "_npx", "1f");
  mkdirSync(cache, { recursive: true });
  const path = ["/bin", join(cache, "node_modules", ".bin")].join(delimiter);
  expect(npxText(path)).toBe("npx edge-kv-patterns");
  const dependencies = { "edge-kv-patterns": "file:../../kv.tgz" };
  writeFileSync(join(cache, "package.json"), JSON.stringify({ dependencies }));
  expect(npxText(path)).toBe(`npx file:${join(parent, "kv.tgz")}`);
});
