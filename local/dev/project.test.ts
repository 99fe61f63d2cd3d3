import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it, onTestFinished } from "vitest";
import { configuredPort, readProject, setsVariable } from "./project.ts";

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
    "production": { "vars": { "PRODUCTION": "", }, },
  },
  "vars": { "TOP": "https://example.com/*", /* "COMMENT": "", */ }, // COMMENT: a secret
}`;

describe.for([
  ["wrangler.toml", TOML],
  ["wrangler.jsonc", JSONC],
] as const)("%s", ([name, text]) => {
  it.for([
    [[], "TOP"],
    [["--env", "staging"], "STAGING"],
    [["-e=production"], "PRODUCTION"],
    [["--env", "undeclared"], "TOP"],
  ] as const)("with %j sets only %s", ([args, expected], { expect }) => {
    const dir = mkdtempSync(join(tmpdir(), "project-"));
    onTestFinished(() => rmSync(dir, { recursive: true }));
    writeFileSync(join(dir, name), text);
    const project = readProject(join(dir, name), args);
    const names = ["TOP", "STAGING", "PRODUCTION", "COMMENT"];
    expect(names.filter((one) => setsVariable(project, one))).toEqual([expected]);
    expect(configuredPort(project)).toBe(8800);
  });
});
