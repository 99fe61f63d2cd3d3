/** @module Plans the code: a file for each pattern, the tooling mount, and the lines that join them to the Worker's entry. */
import { readFileSync } from "node:fs";
import { join, posix, relative } from "node:path";
import { PATTERNS, type PatternId } from "../../../shared/patterns.ts";
import { TOOLING_PATH } from "../../../shared/tooling.ts";
import { getDependency } from "../../command-support/manifest.ts";
import {
  detectUsage,
  monitoringPaths,
  mountPaths,
  neededStores,
  needsRedis,
  OBJECT_CLASSES,
  type Usage,
} from "../project/app-needs.ts";
import { asText, valueAt } from "../project/config-file.ts";
import { findDefaultClass } from "../project/definitions.ts";
import { DEFAULT_PATTERNS } from "../project/example-routes.ts";
import { OUTPUT_PATH } from "../project/framework.ts";
import { hasNodeAstroAdapter } from "../project/invocation.ts";
import { findUnlisted, UNREADABLE_MOUNT } from "../project/mounted-patterns.ts";
import { isOwnClass, type Project, setting, usesCf, variable } from "../project/project.ts";
import { readSourceFiles, type SourceFile, withoutComments } from "../project/sources.ts";
import { parseModule } from "../project/syntax.ts";
import * as code from "./code-edits.ts";
import { planFramework } from "./framework-config.ts";
import { importsMonitoring, planMonitoring } from "./monitoring.ts";
import { formatSection, type Plan } from "./plan.ts";
import * as files from "./project-files.ts";

const TEMPLATES_DIR = join(import.meta.dirname, "templates");
export const NEW_ENTRY = "src/index.ts";
/** The entry that `init` creates to wrap a generated entry. */
const WRAPPER_ENTRY = "worker/entry.js";
const ASTRO_ENTRY = "@astrojs/cloudflare/entrypoints/server";
const ASTRO_5_ENTRY = "dist/_worker.js/index.js";

export interface WorkerCode {
  /** The file that exports the Durable Objects. */
  readonly entry: string;
  readonly isNew: boolean;
  /** The framework's own Worker, if the entry wraps a file that must be built first. */
  readonly buildOutput: string | null;
  /** Whether the project had only static assets, to which the entry passes its requests. */
  readonly hasOnlyAssets?: boolean;
  /** False if the user must connect the entry by hand. Until then, declaring its classes would break the Worker. */
  readonly isConnected: boolean;
  /** The Worker's use of the package before this run. */
  readonly usage: Usage;
  /** The patterns that have an example. */
  readonly ids: readonly PatternId[];
  /** Whether the examples or the user's own code need Redis or Postgres. */
  readonly needsStores: boolean;
  readonly needsPostgres: boolean;
  /** The Durable Object classes that the entry exports. */
  readonly objects: readonly string[];
  /** Whether any of the examples is behind `exampleOnly`. */
  readonly hasGuard: boolean;
  /** Where the example routes are served. Empty for the root. */
  readonly examplesPath: string;
  /** Paths that must reach the Worker, as rules for `run_worker_first`. */
  readonly paths: readonly string[];
  readonly monitoringPaths: readonly string[];
}

/** What `--with` names. */
export interface Additions {
  readonly patterns: readonly PatternId[];
  readonly addsMonitoring?: boolean;
}

/** @throws Error with a message for the user */
export function planCode(plan: Plan, project: Project, additions: Additions): WorkerCode {
  const requested = additions.patterns;
  const entryInfo = findEntry(plan, project);
  const { entry } = entryInfo;
  const isNew = entry === NEW_ENTRY && plan.read(entry) === undefined;
  // Only a new Worker gets the store unasked, because a deploy that adds a class cannot be rolled back.
  const getsStore = isNew && requested.length === 0 && !additions.addsMonitoring;
  const extras: readonly PatternId[] = getsStore ? ["bloom-sstable"] : requested;
  const withDefaults = [...new Set([...DEFAULT_PATTERNS, ...extras])];
  if (isNew) plan.create(entry, files.indexModule(withDefaults));
  const text = plan.read(entry) ?? "";
  // A Worker that `init` has scaffolded has the patterns' files in `src`, and routes to them in its entry.
  const isScaffolded =
    isNew ||
    [...PATTERNS.map(({ id }) => id), "tooling"].some((id) =>
      code.mountsAtRoot(text, `${importPath(entry, "src")}/${id}`),
    );
  const dir = isScaffolded ? "src" : posix.join(posix.dirname(entry), "kv-patterns");
  const from = importPath(entry, dir);
  const allFiles = readSourceFiles(plan.folder);
  const found = findDefaultClass({ path: join(plan.folder, entry), text }, allFiles);
  const classFile = found && relative(plan.folder, found.file.path);
  const importsRoutes = (path = entry) =>
    code.importsFrom(plan.read(path) ?? "", `${importPath(path, dir)}/routes`);
  const isImported = isScaffolded || importsRoutes(entry) || importsRoutes(classFile);
  // A run without --apply writes a complete wrapper entry, but leaves main as it was.
  const main = posix.normalize(asText(setting(project, "main")) ?? "");
  const isInUse = isImported && (entry !== WRAPPER_ENTRY || main === entry);
  const ownDir = join(plan.folder, dir, "/");
  const sourceFiles = allFiles.filter(({ path }) => isInUse || !path.startsWith(ownDir));
  const sources = sourceFiles.map((file) => file.text);
  const usage = detectUsage(sources);

  // An earlier run without --apply has written these examples, and this run connects them.
  const pendingRoutes = isInUse ? "" : (plan.read(`${dir}/routes.ts`) ?? "");
  const pending = PATTERNS.map(({ id }) => id).filter((id) =>
    code.importsFrom(pendingRoutes, `./${id}`),
  );
  const addsMonitoring = additions.addsMonitoring || importsMonitoring(pendingRoutes);
  const chosen = [...new Set([...pending, ...requested])];
  const ids = isNew || (chosen.length === 0 && !addsMonitoring) ? withDefaults : chosen;
  // What the user has deleted since an earlier run is not recreated.
  const isWanted = (id: PatternId) => !isInUse || requested.includes(id);
  const getsExample = (id: PatternId) => {
    if (isNew || plan.read(`${dir}/${id}.ts`) !== undefined) return true;
    // Skip patterns that the app already uses, because an example could write to its topic or board.
    return isWanted(id) && !usage.patterns.includes(id);
  };
  const alreadyUsed = ids.filter((id) => isWanted(id) && !getsExample(id));
  const added = ids.filter((id) => {
    // The limiter and the lock of a new Worker are its first routes, which the user is about to deploy.
    const isPublic = isNew && !extras.includes(id);
    return getsExample(id) && addExample(plan, { dir, id, isPublic });
  });
  const tooling = `${dir}/tooling.ts`;
  const hasOwnMount = usage.hasMount && !plan.read(tooling)?.includes("edge-kv-patterns/tooling");
  const served = [...new Set([...added, ...usage.patterns])];
  const hasMount =
    !hasOwnMount && served.length > 0 && addFile(plan, tooling, files.toolingModule(served));
  if (hasMount || hasOwnMount)
    extendMount(plan, { path: hasMount ? tooling : entry, ids: served, sourceFiles });

  const examplesPath = isScaffolded ? "" : files.EXAMPLES_PATH;
  const routes = isScaffolded ? entry : `${dir}/routes.ts`;
  const heading = `Add to ${entry}, where the diff shows:`;
  if (!isScaffolded) plan.create(routes, files.routesModule(added, { hasMount, hasOwnMount }));
  // The user may have removed the example routes that every project gets.
  const routed = added.filter(
    (id) => !(DEFAULT_PATTERNS.includes(id) && usage.patterns.includes(id)),
  );
  addRoutes(plan, { path: routes, dir, ids: routed, examplesPath, hasMount });
  // An example that an earlier run without --apply has written exports its class, but the entry does not yet.
  const { exportedObjects } = detectUsage(
    sourceFiles
      .filter(({ path }) => !requested.some((id) => path === join(plan.folder, dir, `${id}.ts`)))
      .map((file) => file.text),
  );
  const isExported = (name = "") => code.mentions(text, name) || exportedObjects.includes(name);
  const exampleExports = files.objectExports(
    added.filter((id) => !isExported(OBJECT_CLASSES[id])),
    from,
  );
  // A limiter that is pinned to Redis needs no class, and neither does a pattern whose binding names another class.
  const isPinned = (id: PatternId) =>
    id === "rate-limiting" && variable(project, "RATE_LIMIT_STORE") === "redis";
  const missingClasses = files
    .getObjectClasses(alreadyUsed.filter((id) => requested.includes(id) || !isPinned(id)))
    .concat(addsMonitoring ? ["MetricsHub"] : [])
    .filter((name) => !usage.exportedObjects.includes(name) && isOwnClass(project, name));
  const exports = [
    ...exampleExports,
    ...missingClasses
      .filter((name) => !code.exportsName(text, name))
      .map((name) => `export { ${name} } from "edge-kv-patterns/durable-objects";`),
  ];
  const { isParsed, statements } = parseModule(text);
  const isModule = statements.some(({ type }) => type.startsWith("Export"));
  if (!isParsed) {
    const advice = `Could not parse ${entry}, so it is unchanged. Fix any syntax error, and run init again.`;
    plan.leave(exports.length === 0 ? advice : formatSection(`${advice} It needs:`, exports));
  } else if (!isModule)
    plan.leave(
      `${entry} exports nothing, but Durable Objects need an ES module. Convert it to \`export default { fetch }\`, then run init again.`,
    );
  else {
    // Only a subclass, of `WorkerEntrypoint`, has its bindings in `this`.
    const isClass = Boolean(valueAt(found?.node, "superClass"));
    if (!isImported && classFile) plan.leave(routingStep({ path: classFile, dir, isClass }));
    else if (!isImported) wrapEntry(plan, { entry, dir, heading });
    plan.edit(entry, code.addExports(plan.read(entry) ?? "", exports), { heading });
  }
  if (addsMonitoring) planMonitoring(plan, { entry: classFile ?? entry, routes, sources });
  const stores = neededStores(sources, project);
  return {
    ...entryInfo,
    isNew,
    isConnected: entryInfo.isConnected && isModule,
    usage,
    ids: added,
    needsStores: added.some(needsRedis) || stores.length > 0,
    needsPostgres: stores.includes("postgres"),
    objects: [
      ...new Set([...files.getObjectClasses(added), ...missingClasses, ...usage.exportedObjects]),
    ],
    hasGuard: added.some((id) =>
      code.importsFrom(plan.read(`${dir}/${id}.ts`) ?? "", "./example-only"),
    ),
    examplesPath,
    paths: [
      `${mountPaths(sources)[0] ?? TOOLING_PATH}/*`,
      ...(isScaffolded ? [] : [`${examplesPath}*`]),
    ],
    monitoringPaths: monitoringPaths([...sources, withoutComments(plan.read(routes) ?? "")]),
  };
}

function findEntry(
  plan: Plan,
  project: Project,
): Pick<WorkerCode, "entry" | "buildOutput" | "hasOnlyAssets" | "isConnected"> {
  const isAstro = getDependency(project.manifest, "@astrojs/cloudflare") !== undefined;
  const astroEntry = hasNodeAstroAdapter(project.dir) ? ASTRO_5_ENTRY : ASTRO_ENTRY;
  const configured = asText(setting(project, "main")) ?? (isAstro ? astroEntry : undefined);
  const main = posix.normalize(configured ?? NEW_ENTRY);
  const hasOnlyAssets =
    configured === undefined && !usesCf(project) && setting(project, "assets") !== undefined;
  if (main.endsWith(".py"))
    throw new Error(
      `${main} is a Python Worker. Use the HTTP service from there. Nothing was written.`,
    );
  const ignored = (plan.read(".gitignore") ?? "")
    .split("\n")
    .map((line) => line.trim().replace(/^\/|\/\**$/g, ""));
  const build = asText(setting(project, "build", "command"));
  const isOutput =
    OUTPUT_PATH.test(main) ||
    /(?:--outfile|-o|>)[= ]*(?:\.\/)?(\S+)/.exec(build ?? "")?.[1] === main ||
    ignored.some((one) => `${main}/`.startsWith(`${one}/`));
  const isSource = !isOutput && (main === NEW_ENTRY || plan.read(main) !== undefined);
  if (isSource && !hasOnlyAssets) {
    const wrapped = /^import worker from "(\.[^"]+)"/m.exec(plan.read(main) ?? "")?.[1];
    return {
      entry: main,
      buildOutput: (main === WRAPPER_ENTRY && wrapped) || null,
      isConnected: true,
    };
  }
  const isPackage = !isOutput && !/\.[cm]?[jt]sx?$/.test(main);
  if (!isOutput && !isPackage && !hasOnlyAssets && build === undefined)
    throw new Error(
      `The Worker's entry ${main} does not exist. Create it, or correct main in the configuration. Nothing was written.`,
    );
  const generated = hasOnlyAssets ? null : isPackage ? main : importPath(WRAPPER_ENTRY, main);
  const existing = plan.read(WRAPPER_ENTRY);
  if (existing !== undefined && !existing.includes(generated ?? "withPatterns"))
    throw new Error(
      `init needs the name ${WRAPPER_ENTRY} for the Worker's entry. Rename that file. Nothing was written.`,
    );
  plan.create(WRAPPER_ENTRY, files.wrapperModule(generated));
  const blocker = planFramework(plan, project, main);
  if (blocker !== null) plan.leave(`${blocker} Then run init again.`);
  const buildOutput = isPackage ? null : generated;
  return { entry: WRAPPER_ENTRY, buildOutput, hasOnlyAssets, isConnected: blocker === null };
}

/** The import path from a module to a file or folder of the project. */
function importPath(module: string, target: string): string {
  const path = posix.relative(posix.dirname(module), target);
  if (path === "") return ".";
  return path.startsWith("../") || path === ".." ? path : `./${path}`;
}

function addExample(
  plan: Plan,
  example: { dir: string; id: PatternId; isPublic: boolean },
): boolean {
  const { dir, id, isPublic } = example;
  const template = (name: string) => readFileSync(join(TEMPLATES_DIR, `${name}.ts`), "utf8");
  const path = `${dir}/${id}.ts`;
  if (isPublic) return addFile(plan, path, files.withoutGuard(template(id)));
  if (plan.read(path) === undefined)
    addFile(plan, `${dir}/example-only.ts`, template("example-only"));
  return addFile(plan, path, template(id));
}

/** Returns false if the user has a file of that name that does not use this package. */
function addFile(plan: Plan, path: string, text: string): boolean {
  plan.create(path, text);
  if (plan.read(path)?.includes("edge-kv-patterns")) return true;
  plan.leave(`${path} already exists with your own content. Rename it, then run init again.`);
  return false;
}

interface Mount {
  /** The file that is expected to call `tooling`. */
  readonly path: string;
  readonly ids: readonly PatternId[];
  readonly sourceFiles: readonly SourceFile[];
}

function extendMount(plan: Plan, { path, ids, sourceFiles }: Mount): void {
  const text = plan.read(path) ?? "";
  const hasMountInFile = detectUsage([text]).hasMount;
  const unlistedWith = (content: string) => {
    const file = { path: join(plan.folder, path), text: withoutComments(content) };
    const all = [file, ...sourceFiles.filter((one) => one.path !== file.path)];
    return findUnlisted(ids, { mounts: hasMountInFile ? [file] : all, files: all });
  };
  const { ids: missing, isCertain } = unlistedWith(text);
  if (missing.length === 0) return;
  const [names, imports] = [missing.map(files.toCamelCase), missing.map(files.patternImport)];
  const isSafe = hasMountInFile && !names.some((name) => code.mentions(text, name));
  const extended = isSafe ? code.addToPatterns(text, names) : null;
  const edited = extended && code.addImports(extended, imports);
  if (!isCertain)
    plan.leave(
      formatSection(`${UNREADABLE_MOUNT} Check that it has ${names.join(", ")}:`, imports),
      { isRequired: false },
    );
  // The file's only list of patterns need not be the mount's.
  else if (edited !== null && unlistedWith(edited).ids.length === 0) plan.edit(path, edited);
  else
    plan.leave(
      formatSection(`Add ${names.join(", ")} to the patterns of your tooling mount:`, imports),
    );
}

interface Routes {
  /** The module with the Hono app. */
  readonly path: string;
  readonly dir: string;
  readonly ids: readonly PatternId[];
  readonly examplesPath: string;
  readonly hasMount: boolean;
}

function addRoutes(plan: Plan, { path, dir, ids, examplesPath, hasMount }: Routes): void {
  const text = plan.read(path) ?? "";
  const from = importPath(path, dir);
  const missing = ids.filter((id) => !code.importsFrom(text, `${from}/${id}`));
  const { imports, routes } = files.wiringLines(missing, { from, path: examplesPath || "/" });
  const lacksMount = hasMount && !code.importsFrom(text, `${from}/tooling`);
  const allImports = [
    ...imports,
    ...(lacksMount ? [`import tooling from "${from}/tooling";`] : []),
  ];
  const first = lacksMount ? ['app.route("/", tooling);'] : [];
  const names = [...missing.map(files.toCamelCase), ...(lacksMount ? ["tooling"] : [])];
  const routed = names.some((name) => code.mentions(text, name))
    ? null
    : code.addRoutes(text, routes);
  const edited = routed && code.addFirstRoutes(routed, first);
  const heading = `Add to ${path}, where \`app\` is your Hono app:`;
  if (edited !== null) plan.edit(path, code.addImports(edited, allImports), { heading });
  else plan.leave(formatSection(heading, [...allImports, ...first, ...routes]));
}

function wrapEntry(
  plan: Plan,
  { entry, dir, heading }: Record<"entry" | "dir" | "heading", string>,
): void {
  const wrapped = code.wrapDefaultExport(plan.read(entry) ?? "", "withPatterns");
  const line = `import { withPatterns } from "${importPath(entry, dir)}/routes";`;
  if (wrapped === null) plan.leave(routingStep({ path: entry, dir, isClass: false }));
  else plan.edit(entry, code.addImports(wrapped, [line]), { heading });
}

function routingStep({ path, dir, isClass }: { path: string; dir: string; isClass: boolean }) {
  const heading = `In ${path}, add this import, and start the fetch handler with the second line:`;
  const line = `import { app as kvRoutes } from "${importPath(path, dir)}/routes";`;
  return formatSection(heading, [line, files.routingLine({ isClass })]);
}
