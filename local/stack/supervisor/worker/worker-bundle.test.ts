import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { gzipSync } from "node:zlib";
import { describe, it } from "vitest";
import { copyBundle } from "../../../testing/processes/prepared-data.ts";
import { createTempDir } from "../../../testing/temp-dir.ts";
import { bundleWorker, removeOtherBundles, sourcesHash } from "./worker-bundle.ts";

/** Cloudflare accepts far more, but every new isolate has to load the whole bundle. */
const UPLOAD_KIB_MAX = 700;

function project(files: Readonly<Record<string, string>>): string {
  const root = createTempDir();
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  return root;
}

const SOURCES = { "functions/index.ts": "a", "shared/x.lua": "b", "wrangler.toml": "c" };

describe("the key of a bundle", () => {
  it("is the same for equal sources in different folders", ({ expect }) => {
    expect(sourcesHash(project(SOURCES))).toBe(sourcesHash(project(SOURCES)));
  });

  it.for([
    { "functions/index.ts": "changed" },
    { "shared/x.lua": "changed" },
    { "wrangler.toml": "changed" },
    { "durable-objects/new.ts": "" },
    { "package-lock.json": "{}" },
  ])("changes with %j", (change, { expect }) => {
    expect(sourcesHash(project({ ...SOURCES, ...change }))).not.toBe(sourcesHash(project(SOURCES)));
  });

  it("does not depend on tests and pages", ({ expect }) => {
    const beside = { "functions/index.test.ts": "x", "functions/README.md": "x" };
    expect(sourcesHash(project({ ...SOURCES, ...beside }))).toBe(sourcesHash(project(SOURCES)));
  });

  it("depends on the entry module", ({ expect }) => {
    const root = project(SOURCES);
    expect(sourcesHash(root, "functions/other/index.ts")).not.toBe(sourcesHash(root));
  });

  it("depends on where one file ends and the next begins", ({ expect }) => {
    const one = project({ "functions/a.ts": "xfunctions/b.tsy" });
    const other = project({ "functions/a.ts": "x", "functions/b.ts": "y" });
    expect(sourcesHash(one)).not.toBe(sourcesHash(other));
  });
});

describe("wrangler dev", () => {
  it("reloads the Worker after a change in any of its source folders", ({ expect }) => {
    const config = readFileSync(join(import.meta.dirname, "../../../../wrangler.toml"), "utf8");
    const [, watched = "[]"] = /^watch_dir = (.*)$/m.exec(config) ?? [];
    expect(JSON.parse(watched)).toEqual(["functions", "durable-objects", "shared"]);
  });
});

describe("bundling", () => {
  it(`makes an upload of at most ${UPLOAD_KIB_MAX} KiB, as wrangler measures it`, async ({
    expect,
  }) => {
    const dir = await copyBundle(project({}));
    const modules = readdirSync(dir).filter((name) => /\.(?:js|lua|sql)$/.test(name));
    const upload = Buffer.concat(modules.map((name) => readFileSync(join(dir, name))));
    expect(gzipSync(upload).length / 1024).toBeLessThanOrEqual(UPLOAD_KIB_MAX);
  });

  it("removes older bundles, but not the user's files beside them", async ({ expect }) => {
    const [old, draft] = ["a".repeat(32), `${"b".repeat(32)}.draft-1`];
    const dir = project({ [`${old}/index.js`]: "", [`${draft}/index.js`]: "", "app.js": "mine" });
    await removeOtherBundles(join(dir, draft));
    expect(readdirSync(dir)).toEqual(["app.js", draft]);
  });

  it("fails with the output of the bundler", async ({ expect }) => {
    const root = project({ ...SOURCES, "wrangler.toml": "" });
    await expect(bundleWorker(root, join(root, "data"))).rejects.toThrow(
      "The Worker could not be bundled",
    );
  });
});
