import { describe, it } from "vitest";
import { readCfConfig } from "./cf-config.ts";
import { valueAt } from "./config-file.ts";

const exporting = (worker: string) => `export default defineConfig({ worker: ${worker} });`;
const byMode = (staging: string, production: string) => `export default defineConfig((context) => {
  switch (context.mode) {
    case "staging": return { worker: { name: "${staging}" } };
    default: return defineConfig({ worker: { name: "${production}" } });
  }
});`;

describe("the Worker's name in a cloudflare.config.ts", () => {
  it.for([
    [
      "after a container",
      `const box = defineContainer({ name: "box" }); ${exporting('{ name: "shop" }')}`,
    ],
    ["after a database", exporting('{ env: { DB: bindings.d1({ name: "db" }) }, name: "shop" }')],
    [
      "after another Worker",
      `export const jobs = defineWorker({ name: "jobs" }); const site = defineWorker({ name: "shop" }); ${exporting("site")}`,
    ],
    ["after an imported spread", exporting('defineWorker({ ...imported, "name": `shop` })')],
    [
      "before an optional spread",
      exporting('{ name: "shop", ...(isLive && { workersDev: false }) }'),
    ],
    [
      "in a constant",
      `const NAMES = { jobs: "jobs", site: "shop" } as const; ${exporting("{ name: NAMES.site }")}`,
    ],
    [
      "in a shared object",
      `const base = { name: "shop" }; ${exporting('{ name: "draft", ...base }')}`,
    ],
    [
      "in a function",
      `async function site() { const db = () => { return { name: "db" }; }; return { name: "shop" }; } ${exporting("await site()")}`,
    ],
    ["in every mode", byMode("shop", "shop")],
  ] as const)("is found %s", ([, code], { expect }) => {
    expect(valueAt(readCfConfig(code), "name")).toBe("shop");
  });

  it.for([
    ["differs by mode", byMode("shop-staging", "shop")],
    ["depends on a condition", exporting('{ name: isLive ? "shop" : "draft" }')],
    ["has only a default", `const name = process.env.NAME ?? "shop"; ${exporting("{ name }")}`],
    ["may be overridden", exporting('{ name: "shop", ...overrides[mode] }')],
    ["may be a computed key", exporting('{ name: "shop", [key]: "other" }')],
    ["is a variable", `let name = "draft"; name = "shop"; ${exporting("{ name }")}`],
    [
      "is shadowed",
      `const name = "db"; const site = (name) => ({ name }); ${exporting('site("shop")')}`,
    ],
    [
      "is changed later",
      `const site = { name: "draft" }; const alias = site; alias.name = "shop"; ${exporting("site")}`,
    ],
    ["passes through an imported function", exporting('withSuffix({ name: "shop" })')],
    ["is circular", `const site = { ...site }; ${exporting("site")}`],
    ["is in a file that does not parse", exporting('{ name: "shop"')],
  ] as const)("is unknown if it %s", ([, code], { expect }) => {
    expect(valueAt(readCfConfig(code), "name")).toBeUndefined();
  });
});

it("takes no setting from another Worker in the file", ({ expect }) => {
  const code = `import * as jobsEntry from "./jobs.ts" with { type: "cf-worker" };
import * as entrypoint from "./site.ts" with { type: "cf-worker" };
export const jobs = defineWorker({
  entrypoint: jobsEntry,
  compatibilityDate: "2023-01-01",
  exports: { LockServer: exports.durableObject({ storage: "sqlite" }) },
  env: { LOCK_STORE: bindings.text("redis"), API_KEYS: bindings.secret() },
});
${exporting('{ entrypoint, compatibilityDate: "2026-10-23" }')}`;
  const config = readCfConfig(code);
  const settings = ["main", "compatibility_date", "exports", "vars", "secrets"];
  expect(settings.map((name) => valueAt(config, name))).toEqual([
    "./site.ts",
    "2026-10-23",
    {},
    {},
    { required: [] },
  ]);
});
