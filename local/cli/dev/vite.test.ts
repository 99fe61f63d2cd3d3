import { join, relative } from "node:path";
import { it } from "vitest";
import { readInvocation } from "../project/invocation.ts";
import { type Files, projectFolder } from "../project/test/project-folder.ts";
import { variablesFile } from "./app-variables.ts";
import { findServedSecrets } from "./vite.ts";

const PLUGIN = { "vite.config.ts": 'import "@cloudflare/vite-plugin";' };

function invoke(line: string, files: Files) {
  const { dir } = projectFolder({ "wrangler.toml": "", "package.json": "{}", ...files });
  return readInvocation(line.split(" "), { cwd: dir, env: {} });
}

const findFor = (line: string, files: Files) =>
  findServedSecrets(invoke(line, files), join("app", "kv-data"));

it.for<[string, Files, string]>([
  ["vite --host", {}, "kv-data, .dev.vars, .wrangler."],
  ["astro dev", {}, "kv-data, .dev.vars, .wrangler."],
  ["vite", PLUGIN, "in kv-data."],
])("finds the files that %s serves until they are denied", ([line, files, names], { expect }) => {
  const { problem, fix = "" } = findFor(line, files) ?? {};
  expect(problem).toContain(names);
  const config = `${files["vite.config.ts"]}${fix.split("\n")[1]}`;
  expect(findFor(line, { "vite.config.ts": config })).toBeNull();
  const lenient = config.replace("deny:", "strict: false, deny:");
  expect(findFor(line, { "vite.config.ts": lenient })?.fix).toContain("strict: true");
});

it("finds .env files if a list replaces Vite's defaults", ({ expect }) => {
  const config = 'deny: ["**/kv-data/**", ".dev.vars*", "**/.wrangler/**"]';
  expect(findFor("vite", { "vite.config.ts": config })?.problem).toContain("in .env.");
});

it.for([
  ["vite --port 3000", "", false],
  ["vite --host=0.0.0.0", "", true],
  ["nuxt dev --tunnel", "", true],
  ["vite", "server: { host: true }", true],
  ["vite", 'server: { allowedHosts: [".trycloudflare.com"] }', true],
] as const)("knows whether others reach %s with %j", ([line, config, isExposed], { expect }) => {
  expect(findFor(line, { "vite.config.ts": config })?.isExposed).toBe(isExposed);
});

it.for<[string, Files]>([
  ["next dev", {}],
  ["wrangler dev", PLUGIN],
  ["vite preview", PLUGIN],
  ["vite dev", { "package.json": '{"devDependencies":{"@sveltejs/kit":"2"}}' }],
])("finds nothing for %s with %j", ([line, files], { expect }) => {
  expect(findFor(line, files)).toBeNull();
});

it.for([
  ["vite preview", "dist/app/.dev.vars"],
  ["npm run preview", ".dev.vars"],
  ["vite", ".dev.vars"],
] as const)("gives %s its variables in %s", ([line, path], { expect }) => {
  const invocation = invoke(line, {
    ...PLUGIN,
    "package.json": '{"scripts":{"preview":"vite build && vite preview"}}',
    ".wrangler/deploy/config.json": '{"configPath":"../../dist/app/wrangler.json"}',
    "dist/app/wrangler.json": "{}",
  });
  expect(relative(invocation.project.dir, variablesFile(invocation).path)).toBe(path);
});
