import { join, relative } from "node:path";
import { it } from "vitest";
import { readInvocation } from "../project/invocation.ts";
import { type Files, projectFolder } from "../project/test/project-folder.ts";
import { variablesFile } from "./app-variables.ts";
import { servedSecretsWarning } from "./vite.ts";

const PLUGIN = { "vite.config.ts": 'import "@cloudflare/vite-plugin";' };

function invoke(line: string, files: Files) {
  const { dir } = projectFolder({ "wrangler.toml": "", "package.json": "{}", ...files });
  return readInvocation(line.split(" "), { cwd: dir, env: {} });
}

const warningFor = (line: string, files: Files) =>
  servedSecretsWarning(invoke(line, files), join("app", "kv-data"));

it.for<[string, Files, string]>([
  ["vite --host", {}, "kv-data, .dev.vars, .wrangler."],
  ["astro dev", {}, "kv-data, .dev.vars, .wrangler."],
  ["vite", PLUGIN, "in kv-data."],
])(
  "warns about the files that %s serves until they are denied",
  ([line, files, names], { expect }) => {
    const [problem, setting] = warningFor(line, files)?.split("\n") ?? [];
    expect(problem).toContain(names);
    expect(
      warningFor(line, { "vite.config.ts": `${files["vite.config.ts"]}${setting}` }),
    ).toBeNull();
  },
);

it.for<[string, Files]>([
  ["next dev", {}],
  ["wrangler dev", PLUGIN],
  ["vite preview", PLUGIN],
  ["vite dev", { "package.json": '{"devDependencies":{"@sveltejs/kit":"2"}}' }],
])("does not warn about %s with %j", ([line, files], { expect }) => {
  expect(warningFor(line, files)).toBeNull();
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
