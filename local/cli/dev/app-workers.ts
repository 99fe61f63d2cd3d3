/** @module The Workers that one `dev` runs together, and the checks that they will see the same data. */
import { existsSync } from "node:fs";
import { join, relative } from "node:path";
import { pagePath } from "../../command-support/install-location.ts";
import { getDependency } from "../../command-support/manifest.ts";
import { ALL_CLASSES, neededStores, STORE_SETTINGS, type Store } from "../project/app-needs.ts";
import { asText, valueAt } from "../project/config-file.ts";
import {
  findBinding,
  hasObject,
  isBoundElsewhere,
  type Project,
  projectSources,
  sourceDir,
  variable,
  workerName,
} from "../project/project.ts";
import { readSourceFiles } from "../project/sources.ts";
import { STORE_VARIABLES } from "../project/store-variables.ts";
import type { Variables, VariablesFile } from "./app-variables.ts";
import { mentionsPackage, PACKAGE, workspaceSources } from "./workspace-sources.ts";

export const SEVERAL_WORKERS_GUIDE = pagePath("docs/guides/several-workers.md");

const SHARED_SETTINGS = [
  "INSTANCE",
  ...Object.values(STORE_VARIABLES).flat(),
  ...Object.values(STORE_SETTINGS),
  "SESSION_SECRETS",
];

export interface AppWorker {
  readonly project: Project;
  readonly file: VariablesFile;
}

export interface ProvidedWorker extends AppWorker {
  /** The variables that `dev` adds to the Worker's own. */
  readonly variables: Variables;
}

/** The sources alone do not tell, because the imports may be in a folder that several Workers share. */
export function usesPackage(project: Project): boolean {
  return (
    declaresPackage(project) ||
    mentionsPackage(projectSources(project)) ||
    workspaceSources(project).length > 0
  );
}

/** @param workers all Workers of the run, starting with the one that receives the requests */
export function needsRedisOnlyForSharedCode(
  project: Project,
  workers: readonly AppWorker[],
): boolean {
  const directUsers = workers
    .map((worker) => worker.project)
    .filter((one, at) => at === 0 || declaresPackage(one) || mentionsPackage(ownSources(one)));
  if (!directUsers.includes(project)) return true;
  const needsRedis = (user: Project) =>
    neededStores(ownSources(user), user).some((store) => store !== "postgres");
  return !variable(project, "UPSTASH_REDIS_REST_URL") && !directUsers.some(needsRedis);
}

function declaresPackage(project: Project): boolean {
  return (
    getDependency(project.manifest, PACKAGE) !== undefined ||
    ALL_CLASSES.some((name) => hasObject(project, name))
  );
}

/** Reads the Worker's own folder, without the code that it shares with others. */
function ownSources(project: Project): string[] {
  return readSourceFiles(sourceDir(project)).map(({ text }) => text);
}

/** Lists the stores that a Worker needs, for its own code and for that of its workspace packages. */
export function workerStores(project: Project, dataDir: string): Store[] {
  const stores = neededStores([...projectSources(project), ...workspaceSources(project)], project);
  const hasRedis = (id: string) => existsSync(join(dataDir, "redis", id));
  if (!hasRedis("main") || hasRedis("node-1")) return stores;
  // A data folder without nodes may have shared code's ring, quorum and shards in its main Redis. New nodes would hide them.
  const needsNodes = neededStores(ownSources(project), project).includes("redis-nodes");
  return stores.filter((store) => store !== "redis-nodes" || needsNodes);
}

/** Warns about classes that are bound to a Worker outside the run, whose objects do not get this run's stores. */
export function outsideOwnerWarnings(projects: readonly Project[]): string[] {
  const running = projects.map(workerName);
  return projects.flatMap((project) => {
    const ownerOf = (name: string) => asText(valueAt(findBinding(project, name), "script_name"));
    const classes = ALL_CLASSES.filter(
      (name) => isBoundElsewhere(project, name) && !running.includes(ownerOf(name)),
    );
    if (classes.length === 0) return [];
    const owners = [...new Set(classes.map(ownerOf))].join(" and ");
    return `Warning: ${configName(project)} binds ${classes.join(", ")} to ${owners}, which this dev does not run. A separate dev has its own databases, so the Workers would see different data, and messages would never be handled. Give one dev all their configurations with -c: see ${SEVERAL_WORKERS_GUIDE}.`;
  });
}

/** The value that the user gives a Worker, locally or in its configuration. */
export function ownValue({ project, file }: AppWorker, name: string): string | undefined {
  return file.own[name] ?? variable(project, name);
}

/** Workers in one folder read the same file. It gets the variables of all of them, except any that would override one's own setting. */
export function mergeSharedFiles(workers: readonly ProvidedWorker[]): ProvidedWorker[] {
  return workers.map((worker) => {
    const readers = workers.filter(({ file }) => file.path === worker.file.path);
    const entries = readers
      .toReversed()
      .flatMap(({ variables }) => Object.entries(variables))
      .filter(([name]) =>
        readers.every((one) => name in one.variables || ownValue(one, name) === undefined),
      );
    return { ...worker, variables: Object.fromEntries(entries) };
  });
}

/** Says what keeps the Workers' data apart. The warnings never contain values. */
export function splitDataWarnings(all: readonly ProvidedWorker[]): string[] {
  const workers = all.length > 1 ? all.filter(({ project }) => usesPackage(project)) : [];
  const owners = (name: string) =>
    workers.filter(({ project }) => hasObject(project, name) && !isBoundElsewhere(project, name));
  const classes = ALL_CLASSES.filter((name) => owners(name).length > 1);
  const configs = [...new Set(classes.flatMap(owners))].map(({ project }) => configName(project));
  const settings = SHARED_SETTINGS.filter(
    (name) => new Set(workers.map((worker) => effectiveValue(worker, name))).size > 1,
  );
  return [
    classes.length > 0 &&
      `${configs.join(" and ")} each have their own ${classes.join(", ")}, so they do not share that data. Let one Worker own each class, and bind it in the others with script_name. If both already have data, read ${SEVERAL_WORKERS_GUIDE} first.`,
    settings.length > 0 &&
      `The Workers have different values of ${settings.join(", ")}. To share their data, give them the same ones: see ${SEVERAL_WORKERS_GUIDE}.`,
  ].filter((warning) => warning !== false);
}

function effectiveValue(
  { project, file, variables }: ProvidedWorker,
  name: string,
): string | undefined {
  return (
    file.own[name] ??
    variables[name] ??
    (name === "INSTANCE" ? deployedInstance(project) : variable(project, name))
  );
}

export const configName = ({ file, dir }: Project): string => relative(".", file?.path ?? dir);

export const deployedInstance = (project: Project): string =>
  variable(project, "INSTANCE") ?? "main";
