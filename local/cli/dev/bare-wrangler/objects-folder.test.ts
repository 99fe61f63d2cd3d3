import { execSync } from "node:child_process";
import { existsSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { type Files, projectFolder } from "../../project/test/project-folder.ts";
import { hasDanglingLink, linkObjectsFolder } from "./objects-folder.ts";

const BARE = ".wrangler/state/v3/do/a/1.sqlite";
const LOCAL = ".local/dev/v3/do/a/1.sqlite";

it.for<Files>([
  { [BARE]: "data" },
  { [LOCAL]: "data" },
  { [BARE]: "data", ".local/dev/v3/cache/a/metadata.sqlite": "" },
  { [LOCAL]: "data", ".wrangler/state/v3/do/a/metadata.sqlite-wal": "" },
])("gives both folders the data of %j", (files) => {
  const { dir, read } = projectFolder(files);
  linkObjectsFolder(dir);
  expect(linkObjectsFolder(dir)).toBeNull();
  expect([BARE, LOCAL].map(read)).toEqual(["data", "data"]);
});

it.for([".local/dev", ".wrangler/state"])(
  "keeps two sets of data, and says how to choose that of %s",
  (folder) => {
    const { dir, read } = projectFolder({ [BARE]: ".wrangler/state", [LOCAL]: ".local/dev" });
    const advice = linkObjectsFolder(dir)?.match(`${folder}: (mv .*?\\.old)`)?.[1];
    expect([BARE, LOCAL].map(read)).toEqual([".wrangler/state", ".local/dev"]);
    execSync(advice ?? expect.unreachable(), { cwd: dir });
    linkObjectsFolder(dir);
    expect([BARE, LOCAL].map(read)).toEqual([folder, folder]);
  },
);

it("starts empty after .local is deleted", () => {
  const { dir } = projectFolder({ [BARE]: "data" });
  linkObjectsFolder(dir);
  rmSync(join(dir, ".local"), { recursive: true });
  expect(hasDanglingLink(dir)).toBe(true);
  linkObjectsFolder(dir);
  expect([hasDanglingLink(dir), existsSync(join(dir, BARE))]).toEqual([false, false]);
});

it("replaces the user's own link only if it leads to no data", () => {
  const { dir, read, write } = projectFolder({ ".wrangler/mine/v3/do/a/1.sqlite": "mine" });
  symlinkSync("mine", join(dir, ".wrangler/state"));
  expect(linkObjectsFolder(dir)).toContain("links to");
  expect(read(BARE)).toBe("mine");
  rmSync(join(dir, ".wrangler/mine"), { recursive: true });
  write(LOCAL, "data");
  expect(linkObjectsFolder(dir)).toContain("linked to mine");
  expect(read(BARE)).toBe("data");
});
