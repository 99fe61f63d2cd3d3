import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it, onTestFinished, vi } from "vitest";
import { unstable_readConfig } from "wrangler";
import { QUIET_WRANGLER_ENV } from "../../command-support/shell-environment.ts";
import { createTempDir } from "../../testing/temp-dir.ts";
import { projectFolder } from "../project/test/project-folder.ts";
import { upload } from "./upload.ts";

const ROOT = join(import.meta.dirname, "../../..");

interface Binding {
  readonly name: string;
  readonly type: string;
  readonly text?: string;
}

describe.for(["wrangler.toml", "examples/shop/wrangler.toml"])("%s", (path) => {
  it("lets the Worker call other Workers, and updates busy objects at once", ({ expect }) => {
    const config = unstable_readConfig({ config: join(ROOT, path) });
    expect(config.compatibility_flags).toContain("global_fetch_strictly_public");
    expect(config.durable_objects.code_update_strategy).toEqual({ mode: "immediate" });
  });
});

describe("wrangler", () => {
  it("sets the region of the package's service without writing to its folder", async ({
    expect,
  }) => {
    const folder = createTempDir();
    onTestFinished(() => void vi.unstubAllEnvs());
    const PATH = `${join(ROOT, "node_modules/.bin")}:${process.env["PATH"]}`;
    const shell = { ...QUIET_WRANGLER_ENV, HOME: folder, WRANGLER_LOG: "error", PATH };
    for (const [name, value] of Object.entries(shell)) vi.stubEnv(name, value);
    const { dir } = projectFolder({
      "wrangler.toml": `name = "service"
main = "worker/index.js"
compatibility_date = "2026-12-01"
assets.directory = "console"`,
      "worker/index.js": "export default { fetch: () => new Response() };",
      "console/index.html": "",
    });
    const before = readdirSync(dir, { recursive: true });
    const form = join(folder, "form");
    const args = ["--dry-run", "--outfile", form];
    const uploaded = upload(dir, { region: "aws:eu-west-1", secrets: null, args });
    expect(readdirSync(dir, { recursive: true })).toEqual(before);
    expect(await uploaded).toBe(0);
    expect(readFileSync(form, "utf8")).toContain("aws:eu-west-1");
  });

  it("uploads secrets byte for byte, even if the shell has variables of the same names", async ({
    expect,
  }) => {
    const folder = createTempDir();
    onTestFinished(() => void vi.unstubAllEnvs());
    const shell = { HOME: folder, WRANGLER_LOG: "error", DATABASE_URL: "of the shell", NAME: "x" };
    for (const [name, value] of Object.entries({ ...QUIET_WRANGLER_ENV, ...shell })) {
      vi.stubEnv(name, value);
    }
    const secrets = {
      DATABASE_URL: "postgresql://me:a$NAME\\$b#c@db.example.invalid/app",
      API_KEYS: '[{"id":"é\\n"}]',
      OTHER: ` \${NAME} "'\`\n`,
    };
    const form = join(folder, "form");
    const args = ["--dry-run", "--outfile", form];
    expect(await upload(ROOT, { region: null, secrets, args })).toBe(0);
    const [, metadata = ""] =
      /name="metadata"[\s\S]*?\r\n\r\n([\s\S]*?)\r\n--/.exec(readFileSync(form, "utf8")) ?? [];
    const { bindings } = JSON.parse(metadata) as { readonly bindings: readonly Binding[] };
    const uploaded = bindings.filter(({ type }) => type === "secret_text");
    expect(Object.fromEntries(uploaded.map(({ name, text }) => [name, text]))).toEqual(secrets);
  });
});
