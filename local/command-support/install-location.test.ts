import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { expect, it } from "vitest";
import { createTempDir } from "../testing/temp-dir.ts";
import { cacheDir, makeDataDir, npxText } from "./install-location.ts";

it("hides a new data folder from git, but not a folder that contains the user's files", () => {
  const parent = createTempDir();
  const data = join(parent, "data");
  makeDataDir(data);
  makeDataDir(data);
  expect(readFileSync(join(data, ".gitignore"), "utf8")).toBe("*\n");
  writeFileSync(join(parent, "index.ts"), "");
  makeDataDir(parent);
  expect(readdirSync(parent).sort()).toEqual(["data", "index.ts"]);
});

it("hides a stack's keys from git even if standalone Redis used the folder first", () => {
  const parent = createTempDir();
  const data = join(parent, ".edge-kv-patterns");
  makeDataDir(join(data, "redis-http"));
  makeDataDir(data);
  expect(readFileSync(join(data, ".gitignore"), "utf8")).toBe("*\n");
});

it("suggests the tarball instead of the package name when npx ran outside a project", () => {
  const parent = createTempDir();
  const cache = join(parent, "_npx", "1f");
  mkdirSync(cache, { recursive: true });
  const path = ["/bin", join(cache, "node_modules", ".bin")].join(delimiter);
  expect(npxText(path)).toBe("npx edge-kv-patterns");
  const dependencies = { "edge-kv-patterns": "file:../../kv.tgz" };
  writeFileSync(join(cache, "package.json"), JSON.stringify({ dependencies }));
  expect(npxText(path)).toBe(`npx file:${join(parent, "kv.tgz")}`);
});

it.for([
  [{ EDGE_KV_PATTERNS_CACHE: "/chosen", XDG_CACHE_HOME: "/xdg" }, "linux", /^\/chosen$/],
  [{ XDG_CACHE_HOME: "/xdg" }, "darwin", /^\/xdg\/edge-kv-patterns$/],
  [{ XDG_CACHE_HOME: "relative" }, "linux", /\/\.cache\/edge-kv-patterns$/],
  [{}, "darwin", /\/Library\/Caches\/edge-kv-patterns$/],
] as const)("finds the cache folder with %j on %s", ([environment, platform, folder]) => {
  expect(cacheDir(environment, platform)).toMatch(folder);
});
