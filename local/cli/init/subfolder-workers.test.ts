import { spawnSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { it } from "vitest";
import { type Files, projectFolder } from "../project/test/project-folder.ts";
import { adviseOnSubfolders } from "./subfolder-workers.ts";

const DEV = "wrangler dev -c api/wrangler.toml";

const project = (script: string, files: Files = {}) =>
  projectFolder({
    "package.json": JSON.stringify({ scripts: { api: script } }),
    "api/wrangler.toml": 'main = "index.js"\ncompatibility_date = "2026-10-23"',
    "api/index.js": "export default { fetch: () => new Response() };",
    ...files,
  });

it.for<[string, Files?]>([
  ["wrangler deploy --config=./api/wrangler.toml"],
  ["wrangler dev --cwd api"],
  ["cd api && wrangler dev"],
  [`concurrently "vite" "${DEV}"`],
  ["npm --prefix api run dev", { "api/package.json": '{"scripts":{"dev":"wrangler dev"}}' }],
])("names the Worker of %s", ([script, files], { expect }) => {
  expect(adviseOnSubfolders(project(script, files).dir, ["--apply"])).toMatch(
    /api\/wrangler\.toml.*\n.* init \.\/api --apply\n/,
  );
});

it.for<[string, Files?]>([
  ["vite"],
  [DEV, { "wrangler.toml": "" }],
  [`${DEV} & wrangler dev -c own.toml`, { "own.toml": "" }],
  ["wrangler dev -c gone/wrangler.toml"],
  ["wrangler deploy -c dist/wrangler.toml", { "dist/wrangler.toml": "" }],
])("does not stop for %s with %j", ([script, files], { expect }) => {
  expect(adviseOnSubfolders(project(script, files).dir, [])).toBeNull();
});

it("suggests no folder in which init would miss the configuration too", ({ expect }) => {
  const { dir } = project("wrangler dev -c config/api.toml", { "config/api.toml": "" });
  expect(adviseOnSubfolders(dir, [])).toMatch(/config\/api\.toml.*Set it up by hand/);
});

it.for(["./api", "."])(
  "writes nothing and exits with 3, until it gets %s",
  (folder, { expect }) => {
    const { dir, read } = project(DEV);
    const init = (...args: string[]) =>
      spawnSync(process.execPath, [join(import.meta.dirname, "main.ts"), "--apply", ...args], {
        cwd: dir,
      }).status;
    expect(init()).toBe(3);
    expect(readdirSync(dir, { recursive: true })).toHaveLength(4);
    expect(init(folder)).toBe(0);
    expect(read(folder === "." ? "wrangler.jsonc" : "api/wrangler.toml")).toContain("LockServer");
  },
);
