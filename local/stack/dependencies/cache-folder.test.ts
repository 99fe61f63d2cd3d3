import { mkdirSync, readdirSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "vitest";
import { createTempDir } from "../../testing/temp-dir.ts";
import { cacheDir, deleteOldVersions, markUsed } from "./cache-folder.ts";

describe("the cache folder", () => {
  it.for([
    [{ EDGE_KV_PATTERNS_CACHE: "/chosen", XDG_CACHE_HOME: "/xdg" }, "linux", "/chosen"],
    [{ XDG_CACHE_HOME: "/xdg" }, "darwin", "/xdg/edge-kv-patterns"],
    [{ XDG_CACHE_HOME: "relative" }, "linux", /\/\.cache\/edge-kv-patterns$/],
    [{}, "darwin", /\/Library\/Caches\/edge-kv-patterns$/],
  ] as const)("with %j on %s is %s", ([environment, platform, folder], { expect }) => {
    const found = cacheDir(environment, platform);
    if (typeof folder === "string") expect(found).toBe(folder);
    else expect(found).toMatch(folder);
  });

  it("may be read-only", ({ expect }) => {
    expect(() => markUsed(join(tmpdir(), crypto.randomUUID()))).not.toThrow();
    expect(() => deleteOldVersions(join(tmpdir(), crypto.randomUUID()))).not.toThrow();
  });

  it("retains the two most recently used versions, and all other files", ({ expect }) => {
    const folder = createTempDir();
    const versions = ["a", "b", "c"].map((letter) => letter.repeat(16));
    for (const [index, name] of ["bin", ...versions].entries()) {
      mkdirSync(join(folder, name));
      writeFileSync(join(folder, name, "package.json"), "");
      utimesSync(join(folder, name), index, index);
    }
    markUsed(join(folder, "a".repeat(16)));
    deleteOldVersions(folder);
    expect(readdirSync(folder).sort()).toEqual(["a".repeat(16), "bin", "c".repeat(16)]);
    // A version that a command may still be running from is retained, and so is a user's folder.
    mkdirSync(join(folder, "d".repeat(16)));
    utimesSync(join(folder, "d".repeat(16)), 0, 0);
    deleteOldVersions(folder, 0);
    expect(readdirSync(folder).sort()).toEqual(["a".repeat(16), "bin", "d".repeat(16)]);
  });
});
