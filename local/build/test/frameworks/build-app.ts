/**
 * @module
 * Installs and builds a framework's app, from the examples of docs/frameworks/ and the packed package.
 */
import { exec } from "node:child_process";
import { hash } from "node:crypto";
import { existsSync } from "node:fs";
import { cp, mkdir, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { delimiter, dirname, join } from "node:path";
import { promisify } from "node:util";
import { ROOT } from "../../../command-support/install-location.ts";
import { QUIET_WRANGLER_ENV } from "../../../command-support/shell-environment.ts";
import { parseAppFiles } from "../../../testing/pages/page-examples.ts";
import { sharedTarball } from "../installed-package.ts";
import { type App, appId } from "./apps/app.ts";

const INSTALLATION = ["node_modules", "package-lock.json"];

/** Does nothing if `folder` already has a build of the same files. */
export async function buildApp(app: App, folder: string): Promise<void> {
  const tarball = await sharedTarball();
  const tarballName = `${hash("sha1", await readFile(tarball))}.tgz`;
  const { devDependencies } = JSON.parse(await readFile(join(ROOT, "package.json"), "utf8"));
  const shared = ["hono", "wrangler"].map((name) => [name, devDependencies[name]]);
  const dependencies = {
    ...app.dependencies,
    ...Object.fromEntries(shared),
    "edge-kv-patterns": `file:${tarballName}`,
  };
  const page = await readFile(join(ROOT, "docs/frameworks", app.page ?? `${app.name}.md`), "utf8");
  const files = {
    "package.json": JSON.stringify({
      private: true,
      ...(app.manifest ?? { type: "module" }),
      scripts: app.scripts,
      dependencies,
    }),
    "tsconfig.json": JSON.stringify(app.tsconfig),
    ...(app.wrangler && { "wrangler.json": JSON.stringify({ name: app.name, ...app.wrangler }) }),
    ...app.files({ ...parseAppFiles(page, app.name), ...parseAppFiles(page, appId(app)) }),
  };
  const stamp = join(folder, `${hash("sha1", JSON.stringify(files))}.built`);
  if (existsSync(stamp)) return;

  await mkdir(folder, { recursive: true });
  for (const entry of await readdir(folder))
    if (!INSTALLATION.includes(entry)) await rm(join(folder, entry), { recursive: true });
  for (const [path, text] of Object.entries(files)) {
    await mkdir(dirname(join(folder, path)), { recursive: true });
    await writeFile(join(folder, path), text);
  }
  await cp(tarball, join(folder, tarballName));
  await run("npm install --no-audit --no-fund && npm run worker", folder);
  await writeFile(stamp, "");
}

/** The environment for a framework's commands. */
export function frameworkEnv(): NodeJS.ProcessEnv {
  // The variables that Vitest sets would make this a development or test build.
  const inherited = Object.entries(process.env).filter(
    ([name]) => !/^(?:NODE_ENV|TEST|VITEST.*|MODE|DEV|PROD|SSR|BASE_URL)$/.test(name),
  );
  return {
    ...Object.fromEntries(inherited),
    ...QUIET_WRANGLER_ENV,
    // The frameworks need our version of Node.js.
    PATH: [join(ROOT, "node_modules/.bin"), process.env["PATH"]].join(delimiter),
    CI: "1",
    DO_NOT_TRACK: "1",
    ASTRO_TELEMETRY_DISABLED: "1",
    NEXT_TELEMETRY_DISABLED: "1",
    NUXT_TELEMETRY_DISABLED: "1",
  };
}

async function run(command: string, cwd: string): Promise<void> {
  await promisify(exec)(command, { cwd, env: frameworkEnv() }).catch(({ stdout, stderr }) => {
    throw new Error(`The build in ${cwd} failed.\n${stdout}\n${stderr}`);
  });
}
