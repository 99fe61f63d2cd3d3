/** @module The Workers that one `dev` runs together, and the checks that they will see the same data. */
import { relative } from "node:path";
import { pagePath } from "../../command-support/install-location.ts";
import { getDependency } from "../../command-support/manifest.ts";
import { ALL_CLASSES, STORE_SETTINGS } from "../project/app-needs.ts";
import type { Invocation } from "../project/invocation.ts";
import {
  hasObject,
  isBoundElsewhere,
  type Project,
  projectSources,
  readProject,
  variable,
} from "../project/project.ts";
import { STORE_VARIABLES } from "../project/store-variables.ts";
import type { Variables, VariablesFile } from "./app-variables.ts";

const PACKAGE = "edge-kv-patterns";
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

/** Lists the command's other Workers that use this package. Wrangler gives them its environment, but none of its other options. */
export function otherWorkers({
  otherConfigs = [],
  project: first,
  host,
  env,
}: Invocation): Invocation[] {
  return otherConfigs
    .map((path) => readProject(path, first.environment))
    .filter(usesPackage)
    .map((project) => ({ project, host, env, args: [] }));
}

/** The sources alone do not tell, because the imports may be in a folder that several Workers share. */
function usesPackage(project: Project): boolean {
  return (
    getDependency(project.manifest, PACKAGE) !== undefined ||
    ALL_CLASSES.some((name) => hasObject(project, name)) ||
    projectSources(project).some((text) => text.includes(PACKAGE))
  );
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
