import { relative } from "node:path";
import { describe, it } from "vitest";
import { ownDevCommand, readInvocation } from "./invocation.ts";
import { type Files, projectFolder } from "./test/project-folder.ts";

const PLUGIN = 'import { cloudflare } from "@cloudflare/vite-plugin";\n';
const scripts = (entries: Files) => ({ "package.json": JSON.stringify({ scripts: entries }) });
const astro = (range: string) => ({
  "package.json": JSON.stringify({ dependencies: { "@astrojs/cloudflare": range } }),
});

function invoke(line: string, files: Files) {
  const { dir } = projectFolder({ "wrangler.toml": "", "api/wrangler.json": "{}", ...files });
  return { dir, ...readInvocation(line.split(" "), { cwd: dir, env: {} }) };
}

const migrated = (scripts: object, dependencies = {}) => ({
  "cloudflare.config.ts": "",
  "package.json": JSON.stringify({ scripts, dependencies }),
});

describe("the project that a command runs", () => {
  it.for<[string, Files, string]>([
    ["wrangler dev -c wrangler.toml -c api/wrangler.json", {}, "wrangler wrangler.toml"],
    ["opennextjs-cloudflare deploy --env qa", {}, "wrangler wrangler.toml qa"],
    ["npx wrangler@4 dev --cwd api -e=qa", {}, "wrangler api/wrangler.json qa"],
    [
      "npm run qa",
      scripts({ qa: "wrangler types && wrangler dev --env qa" }),
      "wrangler wrangler.toml qa",
    ],
    [
      "npm run a -- --env qa",
      scripts({ a: "npm run b --", b: "wrangler dev" }),
      "wrangler wrangler.toml qa",
    ],
    [
      "pnpm qa",
      scripts({ qa: "cd api; cross-env CLOUDFLARE_ENV='qa' wrangler dev" }),
      "wrangler api/wrangler.json qa",
    ],
    [
      "yarn both",
      scripts({ both: 'concurrently "wrangler dev -e qa" "vite"' }),
      "wrangler wrangler.toml qa",
    ],
    [
      "vite --mode test",
      { "vite.config.ts": PLUGIN, ".env.test": "CLOUDFLARE_ENV=qa" },
      "vite wrangler.toml qa",
    ],
    [
      "vite",
      {
        "vite.config.js": `${PLUGIN}process.env.CLOUDFLARE_ENV = "qa";\ncloudflare({ auxiliaryWorkers: [{ configPath: "wrangler.toml" }], configPath: "api/wrangler.json" })`,
      },
      "vite api/wrangler.json qa",
    ],
    [
      "vp dev",
      { ...scripts({ dev: "wrangler dev" }), "vite.config.ts": PLUGIN },
      "vite wrangler.toml",
    ],
    [
      "vp run dev -e qa",
      { ...scripts({ dev: "wrangler dev" }), "vite.config.ts": PLUGIN },
      "wrangler wrangler.toml qa",
    ],
    [
      "vpr both",
      { ...scripts({ both: 'concurrently "vp dev" "tsc -w"' }), "vite.config.ts": PLUGIN },
      "vite wrangler.toml",
    ],
    ["vp exec wrangler dev -e qa", { "vite.config.ts": PLUGIN }, "wrangler wrangler.toml qa"],
    ["vp test", { "vite.config.ts": PLUGIN }, "null wrangler.toml"],
    ["astro dev", astro("^12.6.12"), "null wrangler.toml"],
    ["astro dev", astro("^13.0.0"), "vite wrangler.toml"],
    [
      "astro dev",
      {
        ...astro("catalog:"),
        "node_modules/@astrojs/cloudflare/package.json": '{"version":"12.0.0"}',
      },
      "null wrangler.toml",
    ],
    ["cf dev", { "cloudflare.config.ts": "" }, "cf cloudflare.config.ts"],
    ["wrangler deploy", migrated({ deploy: "cf deploy" }), "wrangler wrangler.toml"],
    ["sh ship.sh", migrated({ deploy: "npx cf --mode qa deploy" }), "null cloudflare.config.ts"],
    [
      "sh ship.sh",
      migrated({ types: "wrangler types", dev: "cf dev" }),
      "null cloudflare.config.ts",
    ],
    ["sh ship.sh", migrated({ dev: "cf dev", ship: "wrangler deploy" }), "null wrangler.toml"],
    [
      "sh ship.sh",
      migrated({ old: "wrangler deploy", deploy: "cf deploy" }),
      "null cloudflare.config.ts",
    ],
    ["sh ship.sh", migrated({}), "null wrangler.toml"],
    ["sh ship.sh", migrated({}, { cf: "1" }), "null cloudflare.config.ts"],
    [
      "sh ship.sh",
      migrated({ deploy: "cf deploy" }, { "@astrojs/cloudflare": "14.4.4" }),
      "null wrangler.toml",
    ],
    ["node server.js --env qa", {}, "null wrangler.toml"],
  ])("%s", ([line, files, expected], { expect }) => {
    const { dir, host, project } = invoke(line, files);
    const found = `${host} ${relative(dir, project.file?.path ?? "")} ${project.environment ?? ""}`;
    expect(found.trim()).toBe(expected);
  });
});

it.for<[Files, string | undefined]>([
  [scripts({ dev: "next dev" }), undefined],
  [{ ...scripts({ dev: "vite" }), "vite.config.ts": PLUGIN }, "npm run dev"],
  [{ ...scripts({ dev: "edge-kv-patterns dev" }), "vite.config.ts": PLUGIN }, "vite"],
  [{ ...scripts({ dev: "vp dev" }), "vite.config.ts": PLUGIN }, "npm run dev"],
  [{ "package.json": '{"devDependencies":{"vite-plus":"1"}}', "vite.config.ts": PLUGIN }, "vp dev"],
  [{ "cloudflare.config.ts": "" }, "cf dev"],
])(
  "dev runs the project's own command if Wrangler cannot serve it: %j",
  ([files, command], { expect }) => {
    const { project } = invoke("cloudflare.config.ts" in files ? "cf" : "wrangler", files);
    expect(ownDevCommand(project)?.join(" ")).toBe(command);
  },
);
