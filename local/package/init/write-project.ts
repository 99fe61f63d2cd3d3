/**
 * @module
 * Writes the project files that do not exist yet, and prints the next steps. It never changes an existing file.
 */
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { basename, dirname, join, posix, relative, resolve } from "node:path";
import { quoted, withArguments } from "../../command/suggest-command.ts";
import {
  CONFIGS,
  fieldOf,
  hasMount,
  isImported,
  missingInConfig,
  missingInIgnored,
  missingInMain,
  missingInMount,
  mountMissingInMain,
  type ProjectFile,
  recommendedForConfig,
  step,
} from "./manual-steps.ts";
import { dependencyOf, type Manifest, readManifest, sourceOf } from "./package-source.ts";
import * as project from "./project-files.ts";

export interface InitOptions {
  /** As the user has typed it. */
  readonly folder: string;
  /** Beside the limiter and the lock. */
  readonly patterns: readonly project.PatternId[];
  /** Where this package is installed. */
  readonly packageDir: string;
  readonly nodeVersion: string;
}

export interface InitOutcome {
  readonly said: string;
  /** False if the user must add lines to files that were there. */
  readonly isComplete: boolean;
}

const TEMPLATES_DIR = join(import.meta.dirname, "templates");

/** @throws an error with a message for the user */
export function writeProject(options: InitOptions): InitOutcome {
  const folder = resolve(options.folder);
  if (existsSync(folder) && !statSync(folder).isDirectory())
    throw new Error(`${options.folder} is a file. Pass a folder.`);
  const read = (path: string): ProjectFile | undefined =>
    existsSync(join(folder, path))
      ? { path, text: readFileSync(join(folder, path), "utf8") }
      : undefined;
  const ids = [...new Set([...project.ALWAYS, ...options.patterns])];
  const name = workerName(folder);
  const manifest = readManifest(folder);
  const files = new Map<string, string | Buffer>();
  const source = dependencyOf(manifest, "edge-kv-patterns") ?? addSource(files, folder, options);
  const config = CONFIGS.map(read).find((file) => file !== undefined);
  const mainPath = posix.normalize((config && fieldOf(config, "main")) ?? "src/index.ts");
  const [main, ignored] = [read(mainPath), read(".gitignore")];

  const needsNode =
    options.nodeVersion.localeCompare(project.WRANGLER.node, "en", { numeric: true }) < 0 &&
    dependencyOf(manifest, "node") === undefined;
  const isNewWorker = main === undefined && mainPath === "src/index.ts";
  const ownMain = isNewWorker ? undefined : (main ?? { path: mainPath, text: "" });

  files.set("package.json", project.packageJson({ name, source, ids, needsNode }));
  files.set(config?.path ?? "wrangler.toml", project.wranglerToml(name, ids));
  files.set("tsconfig.json", project.TSCONFIG);
  files.set(".gitignore", `${project.IGNORED.join("\n")}\n`);
  if (mainPath === "src/index.ts") files.set(mainPath, project.indexModule(ids));
  if (isNewWorker)
    files.set(project.TEST_MODULE, project.testModule(config?.path ?? "wrangler.toml", ids));
  const byHand = [
    ...(config ? missingInConfig(config, ids) : []),
    ...(ownMain ? missingInMain(ownMain, ids) : []),
    ...addMount(files, { main: ownMain, module: read(project.TOOLING_MODULE), ids }),
    ...(ignored ? missingInIgnored(ignored) : []),
  ];
  for (const id of ids) {
    const [path, template] = [`src/${id}.ts`, join(TEMPLATES_DIR, `${id}.ts`)];
    const text = readFileSync(template, "utf8");
    files.set(path, text);
    // One that the main module imports is ours, with the user's changes.
    if ((read(path)?.text ?? text) !== text && !(main && isImported(main, id)))
      byHand.push(
        `${path} already exists with your own content. Copy the template under another name: ${template}`,
      );
  }

  const left = [...files.keys()].filter((path) => existsSync(join(folder, path)));
  const written = [...files].filter(([path]) => !left.includes(path));
  for (const [path, content] of written) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), content, { flag: "wx" });
  }
  const hasPort = config?.text.includes(String(project.PORT)) ?? true;
  const said = [
    ...list(
      `Written to ${folder}:`,
      written.map(([path]) => path),
    ),
    ...list("Left unchanged:", left),
    ...byHand,
    ...(config ? recommendedForConfig(config) : []),
    ...nextSteps(options, { ids, manifest, source, hasPort, needsNode, hasNewTest: isNewWorker }),
  ];
  return { said: `${said.join("\n\n")}\n`, isComplete: byHand.length === 0 };
}

interface MountFiles {
  /** The main module, unless it is new. */
  readonly main: ProjectFile | undefined;
  /** What is at `TOOLING_MODULE` already. */
  readonly module: ProjectFile | undefined;
  readonly ids: readonly project.PatternId[];
}

/** Adds the tooling mount unless the project has one. Returns the steps that are left to the user. */
function addMount(
  files: Map<string, string | Buffer>,
  { main, module, ids }: MountFiles,
): string[] {
  if (main && hasMount(main)) return missingInMount(main, ids);
  const known = Object.keys(project.TEMPLATES) as project.PatternId[];
  const earlier = known.filter((id) => main && isImported(main, id));
  const text = project.toolingModule([...new Set([...ids, ...earlier])]);
  if (module && !hasMount(module))
    return [
      step(
        `${module.path} already exists with your own content. Save this under another name, and route to it:`,
        [text.trimEnd()],
      ),
    ];
  files.set(project.TOOLING_MODULE, text);
  return [
    ...(module ? missingInMount(module, ids) : []),
    ...(main ? mountMissingInMain(main) : []),
  ];
}

/** Returns how the project depends on this package. A tarball is copied, so that the project also installs elsewhere. */
function addSource(
  files: Map<string, string | Buffer>,
  folder: string,
  { packageDir }: InitOptions,
): string {
  const source = sourceOf(packageDir);
  const instead = "Run `npx ./FILE.tgz init` or `npx git+https://… init`. Nothing was written.";
  if (source === null)
    throw new Error(
      `init cannot tell where this package was installed from, so it cannot add it to package.json. ${instead}`,
    );
  if (source.kind === "address") return source.address;
  if (!existsSync(source.path))
    throw new Error(
      `This package was installed from ${source.path}, which no longer exists, so init cannot add it to package.json. ${instead}`,
    );
  if (statSync(source.path).isDirectory()) return `file:${relative(folder, source.path) || "."}`;
  files.set(basename(source.path), readFileSync(source.path));
  return `file:${basename(source.path)}`;
}

/** The name of the folder, in the letters that both npm and Cloudflare allow. */
function workerName(folder: string): string {
  const name = basename(folder)
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, "-");
  return name.slice(0, 54).replace(/^-|-$/g, "") || "worker";
}

interface Written {
  readonly ids: readonly project.PatternId[];
  /** The `package.json` that was there before. */
  readonly manifest: Manifest | null;
  readonly source: string;
  readonly hasPort: boolean;
  readonly needsNode: boolean;
  readonly hasNewTest: boolean;
}

/** No comment stands behind a command: zsh and cmd would pass its words to `npm install`. */
function nextSteps({ folder, nodeVersion }: InitOptions, written: Written): string[] {
  const { ids, manifest, hasPort, needsNode, hasNewTest } = written;
  const { SCRIPTS, PORT, WRANGLER } = project;
  const hasDevScript = manifest === null || manifest.scripts?.["dev"] === SCRIPTS.dev;
  const run = hasDevScript ? "npm run dev" : `npx ${SCRIPTS.dev}`;
  const dev = hasPort ? run : withArguments(run, `--port ${PORT}`);
  const nodeNote = `Wrangler needs Node ${WRANGLER.node} or later, but this is ${nodeVersion}. So the project gets its own Node, from the npm package node@24.`;
  const start = [
    ...(resolve(folder) === resolve() ? [] : [`cd ${quoted(folder)}`]),
    ...installs(written),
    dev,
  ];
  const test = project.testScript(ids);
  const outgrowsScript = manifest?.scripts?.["test"] === SCRIPTS.test && test !== SCRIPTS.test;
  const testing = [
    ...(hasNewTest
      ? [step("To run the test:", [manifest === null ? "npm test" : `npx ${test}`])]
      : []),
    ...(outgrowsScript
      ? [step("To give your tests a Redis, change the test script in package.json to:", [test])]
      : []),
  ];
  const requests = ids.map((id) => {
    const [method, path] = project.TEMPLATES[id].request.split(" ");
    return `curl ${method === "GET" ? "" : `-X ${method} `}http://localhost:${PORT}${path}`;
  });
  return [
    ...(needsNode ? [nodeNote] : []),
    step("Next:", start),
    step("Then try:", requests),
    ...testing,
  ];
}

/** Where there was a `package.json`, npm adds what is missing in it. */
function installs({ manifest, source, needsNode, hasNewTest }: Written): string[] {
  const lacks = (name: string) => manifest !== null && dependencyOf(manifest, name) === undefined;
  const needed = [
    ...(lacks("edge-kv-patterns") ? [quoted(`edge-kv-patterns@${source}`)] : []),
    ...(lacks("hono") ? ["hono@4"] : []),
  ];
  const tools = [
    ...(lacks("wrangler") ? ["wrangler@4"] : []),
    ...(hasNewTest ? Object.keys(project.TEST_TOOLS).filter(lacks) : []),
    ...(needsNode && manifest !== null ? ["node@24"] : []),
  ];
  const commands = [
    ...(needed.length > 0 ? [`npm install ${needed.join(" ")}`] : []),
    ...(tools.length > 0 ? [`npm install --save-dev ${tools.join(" ")}`] : []),
  ];
  return commands.length > 0 ? commands : ["npm install"];
}

function list(what: string, paths: readonly string[]): string[] {
  return paths.length === 0 ? [] : [step(what, paths)];
}
