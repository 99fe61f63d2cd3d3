/**
 * @module
 * Decides which variables `dev` gives the Worker, and through which file. Only a file works equally under Wrangler, the
 * Vite plugin and `getPlatformProxy`. The user's own values are never replaced or hidden.
 */
import { existsSync, readFileSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { parseEnv } from "node:util";
import { partNames, SPLITTABLE_LISTS } from "../../../shared/config/split-variables.ts";
import { asRecord } from "../../../shared/kernel/as-record.ts";
import { userVariables } from "../../stack/supervisor/worker/dev-vars.ts";
import type { Store } from "../project/app-needs.ts";
import { COMPUTED_ENV, EXAMPLES_BINDING } from "../project/cf-config.ts";
import { asList, asText, isTable } from "../project/config-file.ts";
import type { Invocation } from "../project/invocation.ts";
import { type Project, setting, usesCf, variable } from "../project/project.ts";
import { listOptionValues, optionVariables } from "../project/shell-commands.ts";
import { EXAMPLES_VARIABLE, STORE_VARIABLES } from "../project/store-variables.ts";
import { previewVariablesPath, type WorkerInvocation } from "./vite.ts";

export type Variables = Readonly<Record<string, string>>;

export interface VariablesFile {
  /** The file to which `dev` adds its lines while it runs. */
  readonly path: string;
  /**
   * The variables that the app would get without `dev`, from files, options and the shell. Blank values count as unset.
   */
  readonly own: Variables;
}

/**
 * Chooses the variables file by Wrangler's rules. In particular, creating a `.dev.vars` would make Wrangler ignore
 * `.env` files and the shell.
 */
export function variablesFile(invocation: WorkerInvocation): VariablesFile {
  const { project, host, args, env } = invocation;
  const inProject = (names: readonly string[]) => names.map((name) => resolve(project.dir, name));
  const shell = shellVariables(project, env);
  const chooseFile = (
    path: string,
    loadedFiles: readonly string[],
    fromShell: NodeJS.ProcessEnv | null,
  ) => {
    const all = Object.assign(
      optionVariables(args),
      ...loadedFiles.map(userVariables),
      withoutBlanks((host === null ? env : fromShell) ?? {}),
    );
    // A blank value in a later file would override the value that `dev` adds.
    const hasBlank = (one: string) =>
      Object.values(userVariables(one)).some((value) => !asText(value));
    const blankingFile = loadedFiles.slice(loadedFiles.indexOf(path)).findLast(hasBlank);
    const hasLocal = blankingFile !== undefined && loadedFiles.includes(`${blankingFile}.local`);
    return {
      path: hasLocal ? `${blankingFile}.local` : (blankingFile ?? path),
      own: withoutBlanks(all),
    };
  };
  const built = previewVariablesPath(invocation);
  if (built !== null) return chooseFile(built, [built], null);
  const explicitFiles = inProject(listOptionValues(args, "--env-file"));
  if (explicitFiles[0] !== undefined) return chooseFile(explicitFiles[0], explicitFiles, shell);
  const suffixes = project.environment ? [`.${project.environment}`, ""] : [""];
  const devVars = inProject(suffixes.map((end) => `.dev.vars${end}`)).find((path) =>
    existsSync(path),
  );
  if (devVars !== undefined) return chooseFile(devVars, [devVars], null);
  const dotEnv = inProject(
    suffixes.toReversed().flatMap((end) => [`.env${end}`, `.env${end}.local`]),
  );
  const usesDotEnv =
    env["CLOUDFLARE_LOAD_DEV_VARS_FROM_DOT_ENV"] !== "false" &&
    (shell !== null || dotEnv.some((path) => existsSync(path)));
  return usesDotEnv
    ? chooseFile(join(project.dir, ".env.local"), dotEnv, shell)
    : chooseFile(join(project.dir, ".dev.vars"), [], null);
}

/**
 * Returns the variables that Wrangler takes from the shell when there is no `.dev.vars`, or null if it ignores the
 * shell.
 */
function shellVariables(project: Project, env: NodeJS.ProcessEnv): NodeJS.ProcessEnv | null {
  const declared = declaredNames(project);
  if (declared !== null) return Object.fromEntries(declared.map((name) => [name, env[name]]));
  return env["CLOUDFLARE_INCLUDE_PROCESS_ENV"] === "true" ? env : null;
}

/**
 * Returns the variable names that the configuration declares, or null if it has no `secrets` section. With that
 * section, Wrangler drops all undeclared variables.
 */
function declaredNames(project: Project): string[] | null {
  if (!isTable(setting(project, "secrets"))) return null;
  const required = asList(setting(project, "secrets", "required")).map(String);
  return [...required, ...Object.keys(asRecord(setting(project, "vars")))];
}

function withoutBlanks(variables: NodeJS.Dict<string>): Variables {
  return Object.fromEntries(
    Object.entries(variables).flatMap(([name, value]) =>
      asText(value) ? [[name, `${value}`]] : [],
    ),
  );
}

/**
 * Builds the environment of the app's command. Shell variables take precedence, except for a stale copy of a local
 * store's address.
 *
 * @param invocation null for a task runner, which must not pass one Worker's own variables to the others
 * @param added the variables that `dev` provides
 */
export function commandEnvironment(
  invocation: Invocation | null,
  { path, own }: VariablesFile,
  added: Variables,
): NodeJS.ProcessEnv {
  const env = invocation?.env ?? process.env;
  const shell = withoutBlanks(process.env);
  const refreshed = Object.entries(added).filter(
    ([name]) => name in own && env[name] === own[name],
  );
  // Programs other than Wrangler do not read `.dev.vars`. Frameworks do load `.env` files themselves, and expand their
  // values.
  const isLoadedByHost =
    invocation === null ||
    invocation.host === "wrangler" ||
    !basename(path).startsWith(".dev.vars");
  const devVars = isLoadedByHost ? {} : parseEnv(readFileSync(path, "utf8"));
  return { ...process.env, ...added, ...devVars, ...shell, ...Object.fromEntries(refreshed) };
}

/** Whether the user's variables point this store somewhere else. Values that were copied from `start` contain a local secret. */
export function isExternal(store: Store, own: Variables, localSecrets: readonly string[]): boolean {
  const names = STORE_VARIABLES[store === "redis-nodes" ? "redis" : store];
  const values = names.flatMap((name) => own[name] ?? []);
  return (
    values.length > 0 && !values.some((value) => localSecrets.some((one) => value.includes(one)))
  );
}

interface App {
  readonly project: Project;
  readonly own: Variables;
  /** The stores that run locally. */
  readonly stores: readonly Store[];
  /** The settings of this package that the app's own code reads too. */
  readonly ownSettings: readonly string[];
}

/**
 * Selects which of a stack's variables the app gets. If the user has set a list such as `API_KEYS`, or the app reads
 * it and may have a default for it, the stack's entries go into `API_KEYS_2`. The local stores take precedence over the
 * `vars` of the Wrangler configuration, which usually refer to a deployment's databases.
 */
export function appVariables(stackVariables: Variables, app: App): Variables {
  const { project, own, stores, ownSettings } = app;
  const isSet = (name: string) =>
    name in own ||
    variable(project, name) !== undefined ||
    (SPLITTABLE_LISTS.includes(name) && ownSettings.includes(name));
  const entries = Object.entries(stackVariables).flatMap(([name, value]): [string, string][] => {
    const store = Object.entries(STORE_VARIABLES).find(([, names]) => names.includes(name))?.[0];
    if (store !== undefined) return stores.some((one) => one === store) ? [[name, value]] : [];
    // The stack's `INSTANCE` overrides the one in the Wrangler configuration. It exists only to keep earlier local data
    // reachable, and that data was stored under it whatever the configuration said.
    if (name === "INSTANCE") return name in own ? [] : [[name, value]];
    if (!isSet(name)) return [[name, value]];
    const freePart = SPLITTABLE_LISTS.includes(name)
      ? partNames(name).find((part) => !isSet(part))
      : undefined;
    if (freePart === undefined) return [];
    const newEntries = name === "API_KEYS" ? keysNotIn(own, value) : value;
    return newEntries === null ? [] : [[freePart, newEntries]];
  });
  return Object.fromEntries(entries);
}

/** Keys and their ids must be unique across all parts of the list. */
function keysNotIn(own: Variables, apiKeys: string): string | null {
  const listed = partNames("API_KEYS")
    .map((name) => own[name] ?? "")
    .join();
  const keys = (JSON.parse(apiKeys) as readonly Readonly<Record<"id" | "sha256", string>>[])
    .filter(({ sha256 }) => !listed.includes(sha256))
    .map((key) => ({ ...key, id: `edge-kv-${key.id}` }));
  return keys.length === 0 ? null : JSON.stringify(keys);
}

/** Returns a notice that lists the variables that Wrangler will drop, or null if there are none. */
export function undeclaredNotice(project: Project, variables: Variables): string | null {
  const declared = declaredNames(project);
  const names = Object.keys(variables).filter((name) => declared?.includes(name) === false);
  if (names.length === 0) return null;
  const how = usesCf(project) ? "to env, as bindings.secret()," : "to secrets.required";
  // As a secret, the examples' variable would have to be set in every deployment.
  const secrets = names.filter((name) => name !== EXAMPLES_VARIABLE);
  const examples = usesCf(project)
    ? `${EXAMPLES_BINDING} to ${COMPUTED_ENV}`
    : `${EXAMPLES_VARIABLE} to vars, with the value "false"`;
  return [
    secrets.length > 0 &&
      `The Worker gets only the secrets that its configuration declares. Add ${how} those that your app needs: ${secrets.join(", ")}`,
    names.includes(EXAMPLES_VARIABLE) && `To serve the example routes under dev, add ${examples}.`,
  ]
    .filter(Boolean)
    .join("\n");
}
