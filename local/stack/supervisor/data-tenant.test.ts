import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "vitest";
import { createTempDir } from "../../testing/temp-dir.ts";
import { resolveTenant } from "./data-folder.ts";

function folderWith(...names: readonly string[]): string {
  const dir = createTempDir();
  for (const name of names) mkdirSync(join(dir, name));
  return dir;
}

describe("the tenant of a data folder", () => {
  it("is the same as a deployment's, and does not change once there is data", ({ expect }) => {
    const dir = folderWith("bundle");
    expect(resolveTenant(dir)).toBe("main");
    mkdirSync(join(dir, "redis"));
    expect(resolveTenant(dir)).toBe("main");
  });

  it("is the legacy tenant as long as data from an earlier version exists", ({ expect }) => {
    const dir = folderWith("redis", "postgres", "worker");
    writeFileSync(join(dir, "secrets.json"), "{}");
    expect([resolveTenant(dir), resolveTenant(dir)]).toEqual(["local", "local"]);
    for (const name of ["redis", "postgres", "worker"])
      rmSync(join(dir, name), { recursive: true });
    expect(resolveTenant(dir)).toBe("main");
  });
});
