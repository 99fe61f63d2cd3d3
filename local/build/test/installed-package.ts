/**
 * @module
 * Packs the package and installs it in an empty folder, as a user would.
 */
import { execFile } from "node:child_process";
import { cpSync, existsSync, globSync, readFileSync } from "node:fs";
import { cp, mkdir, mkdtemp, readFile, rename, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { build } from "esbuild";
import { DATA_DIR, ROOT } from "../../command-support/install-location.ts";
import { lockFolder } from "../../stack/supervisor/processes/folder-lock.ts";
import { sourcesHash } from "../../stack/supervisor/worker/worker-bundle.ts";

/** All test files share one installation, which is cached until a source file changes. */
const SHARED = join(DATA_DIR, "test-package");
const INSTALL_TIMEOUT_MS = 280_000;
/** The inputs of the installation, in addition to the Worker's sources. */
const RECIPE = [
  "package.json",
  "tsconfig.base.json",
  "local/build/console/api-reference.ts",
  ...globSync("local/cli/harness/*.ts", { cwd: ROOT }).sort(),
  "local/build/build.ts",
  "local/build/entry-points.ts",
  ...globSync("local/build/library/*.ts", { cwd: ROOT, exclude: ["**/*.test.ts"] }).sort(),
  "local/build/tsconfig.json",
  "local/build/test/installed-package.ts",
];

/** The development dependency with the version of Hono to install. */
const HONO = process.env["HONO"] === "4" ? "hono-4" : "hono";

const execute = promisify(execFile);

export interface InstalledPackage {
  readonly folder: string;
  /** Type-checks the folder's files, including the package's. Resolves with the compiler's output. */
  readonly typeFaults: (
    moduleResolution: "bundler" | "nodenext",
    options?: object,
    include?: readonly string[],
  ) => Promise<string>;
  /** Bundles a file as `wrangler deploy` does, and caches the result. */
  readonly bundle: (file: string) => Promise<Bundle>;
  readonly remove: () => Promise<void>;
}

export interface Bundle {
  readonly code: string;
  /** The names of the packages in the bundle. */
  readonly packages: readonly string[];
}

/** @param app a folder whose files are copied beside the package */
export async function installPackage(app: string): Promise<InstalledPackage> {
  const folder = await mkdtemp(join(tmpdir(), "package-"));
  cpSync(await sharedInstallation(), folder, { recursive: true });
  await cp(app, folder, { recursive: true });
  await mkdir(join(folder, "node_modules", "@cloudflare"), { recursive: true });
  const types = join("node_modules", "@cloudflare", "workers-types");
  await symlink(join(ROOT, types), join(folder, types));
  const bundles = new Map<string, Promise<Bundle>>();
  return {
    folder,
    typeFaults: (...args) => typeFaults(folder, ...args),
    bundle: (file) => {
      const made = bundles.get(file) ?? bundle(folder, file);
      bundles.set(file, made);
      return made;
    },
    remove: () => rm(folder, { recursive: true, force: true }),
  };
}

/** Returns the folder of the shared installation. Do not write to it. */
export async function sharedInstallation(): Promise<string> {
  const recipe = RECIPE.map((path) => readFileSync(join(ROOT, path), "utf8")).join();
  const installed = join(SHARED, sourcesHash(ROOT, recipe + HONO));
  await mkdir(SHARED, { recursive: true });
  await using _lock = await lockFolder(SHARED, INSTALL_TIMEOUT_MS);
  if (!existsSync(installed)) await install(installed);
  return installed;
}

/** Returns the path of the tarball that the shared installation was made from. */
export async function sharedTarball(): Promise<string> {
  await sharedInstallation();
  return join(SHARED, ...globSync("packed/*.tgz", { cwd: SHARED }));
}

async function install(installed: string): Promise<void> {
  await rm(SHARED, { recursive: true });
  const draft = join(SHARED, "draft");
  const tarball = await pack(join(SHARED, "packed"));
  await mkdir(draft);
  await writeFile(join(draft, "package.json"), JSON.stringify({ private: true, type: "module" }));
  const { devDependencies } = JSON.parse(await readFile(join(ROOT, "package.json"), "utf8"));
  const wanted = [tarball, `hono@${devDependencies[HONO]}`];
  // Wrangler is too large to copy for each test, so those that need it link the checkout's.
  await run("npm", ["install", "--legacy-peer-deps", "--no-audit", "--no-fund", ...wanted], draft);
  await rename(draft, installed);
}

/** Builds and packs the importable part. It does not use `dist/`, which other tests may be packing. */
async function pack(source: string): Promise<string> {
  await run(process.execPath, [join(ROOT, "local/build/build.ts"), source], ROOT);
  await cp(join(ROOT, "package.json"), join(source, "package.json"));
  const packed = await run("npm", ["pack", "--ignore-scripts", "--json"], source);
  const [{ filename }] = JSON.parse(packed);
  return join(source, filename);
}

async function run(program: string, args: readonly string[], cwd: string): Promise<string> {
  const { stdout } = await execute(program, args, { cwd, maxBuffer: 16 * 1024 * 1024 });
  return stdout;
}

async function typeFaults(
  folder: string,
  moduleResolution: "bundler" | "nodenext",
  options: object = {},
  include: readonly string[] = ["*.ts"],
): Promise<string> {
  const compilerOptions = {
    target: "es2023",
    lib: ["es2023"],
    module: moduleResolution === "bundler" ? "esnext" : "nodenext",
    moduleResolution,
    types: ["@cloudflare/workers-types"],
    strict: true,
    exactOptionalPropertyTypes: true,
    skipLibCheck: false,
    noEmit: true,
    allowImportingTsExtensions: true,
    ...options,
  };
  const config = join(folder, `tsconfig.${moduleResolution}.json`);
  await writeFile(config, JSON.stringify({ compilerOptions, include }));
  try {
    return await run(join(ROOT, "node_modules", ".bin", "tsc"), ["-p", config], folder);
  } catch (error) {
    return String((error as { readonly stdout?: string }).stdout ?? error);
  }
}

async function bundle(folder: string, file: string): Promise<Bundle> {
  const { outputFiles, metafile } = await build({
    entryPoints: [file],
    absWorkingDir: folder,
    bundle: true,
    minify: true,
    keepNames: true,
    write: false,
    metafile: true,
    format: "esm",
    target: "es2024",
    conditions: ["workerd", "worker", "browser"],
    external: ["cloudflare:*", "node:*"],
  });
  const [output] = Object.values(metafile.outputs);
  const names = Object.entries(output?.inputs ?? {}).flatMap(([path, { bytesInOutput }]) => {
    const name = /.*node_modules\/((?:@[^/]+\/)?[^/]+)\//.exec(path)?.[1];
    return name === undefined || bytesInOutput === 0 ? [] : name;
  });
  return { code: outputFiles[0]?.text ?? "", packages: [...new Set(names)].sort() };
}
