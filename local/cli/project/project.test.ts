import { basename, join } from "node:path";
import { describe, it } from "vitest";
import { deployedConfig, projectSources, readProject, setting, variable } from "./project.ts";
import { projectFolder } from "./test/project-folder.ts";

const TOML = `
[dev] # port = 1
port = 8800
[env.staging]
vars = { STAGING = "it's #1" }
[vars]
TOP = "https://example.com/*" # COMMENT = "*/"
[env.production.vars]
PRODUCTION = '#'
`;

const JSONC = `/**
 * COMMENT: it's a header
 */
{
  "dev": { /* "port": 1, */ "port": 8800, },
  "env": {
    "staging": { "vars": { "STAGING": "\\"#,]" } },
    "production": { "vars": { "PRODUCTION": "#", "TOP": " ", }, },
  },
  "vars": { "TOP": "https://example.com/*", /* "COMMENT": "", */ }, // COMMENT: a secret
}`;

describe.for([
  ["wrangler.toml", TOML],
  ["wrangler.jsonc", JSONC],
] as const)("%s", ([name, text]) => {
  it.for([
    [undefined, "TOP"],
    ["staging", "STAGING"],
    ["production", "PRODUCTION"],
    ["undeclared", "TOP"],
  ] as const)("in the environment %s sets only %s", ([environment, expected], { expect }) => {
    const project = readProject(join(projectFolder({ [name]: text }).dir, name), environment);
    const names = ["TOP", "STAGING", "PRODUCTION", "COMMENT"];
    expect(names.filter((one) => variable(project, one))).toEqual([expected]);
    expect(setting(project, "dev", "port")).toBe(8800);
  });
});

it.for([
  ["wrangler.toml", "a = 1\nb", /wrangler\.toml is not valid TOML \(line 2/],
  ["wrangler.jsonc", '{\n"a": 1\n"b": 2}', /wrangler\.jsonc is not valid JSON \(line 3/],
  ["package.json", '{"token": hunter2}', /^(?!.*hunter).*is not valid JSON at line 1/],
  ["package.json", "{,}", /package\.json is not valid JSON/],
] as const)("a malformed %s is reported", ([name, text, message], { expect }) => {
  const { dir } = projectFolder({ "wrangler.toml": "", [name]: text });
  const config = name === "package.json" ? "wrangler.toml" : name;
  expect(() => readProject(join(dir, config))).toThrow(message);
});

it("finds the code of a configuration that has its own folder", ({ expect }) => {
  const config = { "deploy/wrangler.toml": 'main = "../src/a.ts"' };
  const { dir } = projectFolder({ ...config, "package.json": "{}", "src/a.ts": "code" });
  expect(projectSources(readProject(join(dir, "deploy/wrangler.toml")))).toEqual(["code"]);
});

describe("a project with both configurations", () => {
  const [CF, WRANGLER] = ["cloudflare.config.ts", "wrangler.toml"];

  it.for([
    [{ deploy: "npm run ship", try: "cf deploy", ship: "wrangler deploy" }, WRANGLER],
    [{ deploy: "tsc && pnpm ship", old: "wrangler deploy", ship: "cf deploy" }, CF],
    [{ deploy: "npm run -s ship", old: "wrangler deploy", ship: "cf deploy" }, CF],
    [{ deploy: "npm run-script ship", old: "cf deploy", ship: "wrangler deploy" }, WRANGLER],
    [{ deploy: "bun ship", old: "wrangler deploy", ship: "cf deploy" }, CF],
    [{ deploy: "npm --prefix api run deploy && cf deploy" }, CF],
    [{ deploy: "cd api && wrangler deploy && cd .. && cf deploy" }, CF],
    [{ dev: "wrangler dev", deploy: "node ship.mjs", try: "cf deploy --dry-run" }, WRANGLER],
    [{ "//": ["a comment"], dev: "cf dev", bundle: "wrangler deploy --dry-run" }, CF],
  ] as const)("with the scripts %j deploys %s", ([scripts, config], { expect }) => {
    const { dir } = projectFolder({
      [CF]: "",
      [WRANGLER]: "",
      "package.json": JSON.stringify({ scripts }),
      "api/package.json": JSON.stringify({ scripts: { deploy: "wrangler deploy" } }),
    });
    expect(basename(deployedConfig(join(dir, WRANGLER)))).toBe(config);
  });
});
