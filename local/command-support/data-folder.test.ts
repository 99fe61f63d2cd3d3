import { execFileSync } from "node:child_process";
import { renameSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { createTempDir } from "../testing/temp-dir.ts";
import { createDataFolder } from "./data-folder.ts";

it("keeps a folder private and out of Git, also after it is renamed", { tags: ["git"] }, () => {
  const project = createTempDir();
  const git = (...args: string[]) => execFileSync("git", args, { cwd: project, encoding: "utf8" });
  git("init", "--quiet");
  const folder = join(project, "backups", "monday.partial");
  createDataFolder(folder);
  writeFileSync(join(folder, "orders.jsonl"), "{}\n");
  writeFileSync(join(project, "backups", "notes.txt"), "");
  expect(statSync(folder).mode & 0o777).toBe(0o700);
  renameSync(folder, join(project, "backups", "monday"));
  expect(git("ls-files", "--others", "--exclude-standard")).toBe("backups/notes.txt\n");
});
