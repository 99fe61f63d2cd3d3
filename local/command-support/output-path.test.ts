import { spawnSync } from "node:child_process";
import { readdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "vitest";
import { createTempDir } from "../testing/temp-dir.ts";
import { ROOT } from "./install-location.ts";
import { requireOutputFile, requireOutputFolder } from "./output-path.ts";

function folderWithFile() {
  const folder = createTempDir();
  const file = join(folder, "report.html");
  writeFileSync(file, "");
  return { folder, file };
}

describe("an output path", () => {
  it("may be new, and is not created by the check", ({ expect }) => {
    const { folder, file } = folderWithFile();
    for (const path of [folder, join(folder, "a/b")]) requireOutputFolder("--out", path);
    for (const path of [file, join(folder, "new.json")]) requireOutputFile("--json", path);
    expect(readdirSync(folder)).toEqual(["report.html"]);
  });

  it("is rejected with the reason", ({ expect }) => {
    const { folder, file } = folderWithFile();
    symlinkSync(join(folder, "gone"), join(folder, "link"));
    expect(() => requireOutputFolder("--out", join(file, "a"))).toThrow("a file, or inside one");
    expect(() => requireOutputFolder("--out", join(folder, "link"))).toThrow("a folder is missing");
    expect(() => requireOutputFile("--json", folder)).toThrow("it is a folder");
    expect(() => requireOutputFile("--json", join(folder, "a/b"))).toThrow("a folder is missing");
  });

  it.for([
    ["loadtest/lab.ts", "--generator", "built-in", "--quick", "--out"],
    ["loadtest/report.ts", "loadtest/results/example/run.json.gz", "--out"],
    ["loadtest/torture.ts", "--pattern", "coordinator-ring", "--data", "no-stack", "--json"],
    ["local/cli/start.ts", "--data"],
  ])("ends %s with one sentence, before it does anything", (args, { expect }) => {
    const path = join(folderWithFile().file, "inside");
    const options = { cwd: ROOT, encoding: "utf8", timeout: 60_000 } as const;
    const { status, stdout, stderr } = spawnSync(process.execPath, [...args, path], options);
    expect({ hasFailed: Number(status) > 0, stdout, stderr }).toEqual({
      hasFailed: true,
      stdout: "",
      stderr: `Cannot write to ${path}: it is a file, or inside one. Choose another path with ${args.at(-1)}.\n`,
    });
  });
});
