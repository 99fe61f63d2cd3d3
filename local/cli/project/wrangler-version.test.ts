import { mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { it } from "vitest";
import { unconfiguredProject } from "./project.ts";
import { type Files, projectFolder } from "./test/project-folder.ts";
import { checkWrangler } from "./wrangler-version.ts";

const installed = (version: string, within = "") => ({
  [`${within}node_modules/wrangler/package.json`]: JSON.stringify({ version }),
});
const check = (files: Files) => checkWrangler(unconfiguredProject(projectFolder(files).dir));

it.for([
  ["4.170.9", true],
  ["4.99.0", true],
  ["4.171.0", false],
  ["5.0.0", false],
] as const)("rejects an installed Wrangler %s: %s", ([version, isOld], { expect }) => {
  expect(check(installed(version))).toEqual(
    isOld
      ? {
          isError: true,
          problem: `edge-kv-patterns needs Wrangler 4.171 or later, but the project has ${version}.`,
          fix: "Run: npm add -D wrangler@latest",
        }
      : null,
  );
});

it.for([
  ["4.100.0", true],
  ["~4.170.0", true],
  ["^3.0.0", true],
  ["~4.171.0", false],
  ["^4.12.0", false],
  ["4.x", false],
  ["4", false],
] as const)("expects an old Wrangler from the range %s: %s", ([wrangler, isOld], { expect }) => {
  const found = check({ "package.json": JSON.stringify({ devDependencies: { wrangler } }) });
  expect(found !== null).toBe(isOld);
});

it.for([
  ["@cloudflare/vite-plugin", "cloudflare()", "error", "add -D @cloudflare/vite-plugin@latest"],
  ["@cloudflare/vitest-plugin", "{ wrangler: { configPath } }", "warning", "vitest-plugin@latest"],
  ["@cloudflare/vitest-pool-workers", "{ configPath }", "warning", "-D @cloudflare/vitest-plugin@"],
  ["@cloudflare/vitest-plugin", "{ miniflare }", "none", ""],
] as const)("grades the old Wrangler of %s with %s", ([name, options, grade, fix], { expect }) => {
  const files = { ...installed("4.178.0"), ...installed("4.105.0", `node_modules/${name}/`) };
  const found = check({ ...files, "vite.config.ts": `import a from "${name}"; a(${options});` });
  expect(found === null ? "none" : found.isError ? "error" : "warning").toBe(grade);
  expect(found?.fix ?? "").toContain(fix);
  expect(check(files), "if nothing imports it").toBeNull();
});

it("finds the Wrangler behind Astro's adapter, where pnpm installs it", ({ expect }) => {
  const store = "node_modules/.pnpm/adapter/";
  const { dir } = projectFolder({
    ...installed("4.178.0"),
    ...installed("4.105.0", store),
    [`${store}node_modules/@astrojs/cloudflare/package.json`]: "{}",
    [`${store}node_modules/@cloudflare/vite-plugin/package.json`]: "{}",
    "astro.config.mjs": 'import cloudflare from "@astrojs/cloudflare";',
  });
  const link = "node_modules/@astrojs/cloudflare";
  mkdirSync(join(dir, link, ".."));
  symlinkSync(join(dir, store, link), join(dir, link));
  expect(checkWrangler(unconfiguredProject(dir))?.problem).toContain(
    "@astrojs/cloudflare has 4.105.0",
  );
});
