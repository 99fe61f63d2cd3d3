/** @module Provides everything that the app needs while `dev` runs: its stores, and its variables in the file that Wrangler reads. */
import { existsSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { parseEnv } from "node:util";
import { readStack, type StackFile } from "../../stack/stack-file.ts";
import {
  appInstance,
  hasStoredObjects,
  LEGACY_INSTANCE,
} from "../../stack/supervisor/app-instance.ts";
import { loadSecrets } from "../../stack/supervisor/secrets.ts";
import { addDevVars, removeDevVars } from "../../stack/supervisor/worker/dev-vars.ts";
import { devVarsFile, workerBindings } from "../../stack/supervisor/worker/worker-bindings.ts";
import { STORES, type Store } from "../project/app-needs.ts";
import { asList } from "../project/config-file.ts";
import { examplesValue, usesExampleGuard } from "../project/example-routes.ts";
import { type Project, projectFiles, setting, variable } from "../project/project.ts";
import { EXAMPLES_VARIABLE, STORE_VARIABLES } from "../project/store-variables.ts";
import { type StoresOptions, startStores } from "./app-stores.ts";
import {
  appVariables,
  isExternal,
  undeclaredNotice,
  type Variables,
  type VariablesFile,
} from "./app-variables.ts";

const REDIS_URL = "UPSTASH_REDIS_REST_URL";

export interface EnvironmentOptions extends StoresOptions {
  readonly project: Project;
  readonly file: VariablesFile;
  /** Set by `--single-database`. */
  readonly isSingleDatabase: boolean;
}

export interface AppEnvironment {
  /** The API key that has every scope. */
  readonly key: string;
  /** The variables that were added to the user's own. */
  readonly variables: Variables;
  /** Removes the variables and stops the stores. */
  close(): Promise<void>;
}

/**
 * Starts the stores, or reuses those of a stack that is already running on the data folder, and writes the app's
 * variables. Rejects with a user-facing message.
 */
export async function openEnvironment(options: EnvironmentOptions): Promise<AppEnvironment> {
  const { dataDir, project, file, log } = options;
  const instance = await appInstance({ dataDir, projectDir: project.dir });
  const isLegacy = (file.own["INSTANCE"] ?? instance) === LEGACY_INSTANCE;
  const stores = localStores(options, isLegacy);
  const runningStack = readStack(dataDir);
  const source =
    runningStack === null
      ? await startOwnStores({ ...options, stores })
      : reuseStackStores(runningStack, options);
  const hasRedis = stores.includes("redis") || REDIS_URL in file.own;
  const variables = {
    ...appVariables(
      { ...(instance === null ? {} : { INSTANCE: instance }), ...source.variables },
      { project, own: file.own, stores },
    ),
    ...(hasRedis && !isLegacy ? limiterSetting(options) : {}),
    ...examplesSetting(options),
  };
  const { isWritten, notes } = addDevVars(file.path, variables);
  const close = async () => {
    for (const note of removeDevVars(file.path, variables)) log(note);
    await source.stop();
  };
  if (!isWritten) {
    await close();
    throw new Error(notes.join("\n"));
  }
  for (const note of notes) log(note);
  const undeclared = undeclaredNotice(project, variables);
  if (undeclared !== null) log(undeclared);
  const ignored = stores
    .flatMap((store) => STORE_VARIABLES[store])
    .filter((name) => process.env[name] && !(name in file.own));
  if (ignored.length > 0)
    log(
      `Wrangler does not pass this shell's ${ignored.join(", ")} to the Worker, so it gets a local store. To use yours, copy the values into ${basename(file.path)}.`,
    );
  return { key: source.key, variables, close };
}

/** Selects the stores that the app needs and the user has not configured, matching the layout of any existing data. */
function localStores(options: EnvironmentOptions, isLegacy: boolean): Store[] {
  const { dataDir, project, file, log } = options;
  const needed = new Set(options.stores);
  const hasRedisData = (id: string) => existsSync(join(dataDir, "redis", id));
  if (needed.has("redis-nodes")) needed.add("redis");
  // Locks and rate limits would otherwise use the configured Redis, whose token only the deployment has.
  if (variable(project, REDIS_URL)) needed.add("redis");
  // Earlier versions of `start` always provided Redis, so a legacy project has its rate-limit policies there.
  if (isLegacy && hasRedisData("main") && !variable(project, "RATE_LIMIT_STORE"))
    needed.add("redis");
  const wasSingleDatabase = isLegacy && hasRedisData("main") && !hasRedisData("node-1");
  if (options.isSingleDatabase || wasSingleDatabase) needed.delete("redis-nodes");
  const { tokens, postgresPassword } = loadSecrets(dataDir, []);
  return STORES.filter((store) => {
    if (!needed.has(store)) return false;
    if (!isExternal(store, file.own, [postgresPassword, ...Object.values(tokens)])) return true;
    if (store !== "redis-nodes")
      log(
        `Not starting ${store === "redis" ? "Redis" : "Postgres"}, because your variables configure it.`,
      );
    return false;
  });
}

/**
 * Pins the rate limiter to Durable Objects if it has local data there. By default it switches to Redis as soon as one
 * is configured, which would hide its policies and counters.
 */
function limiterSetting({ project, file, log }: EnvironmentOptions): Variables {
  const isChosen = "RATE_LIMIT_STORE" in file.own || variable(project, "RATE_LIMIT_STORE");
  if (isChosen || !hasStoredObjects(project.dir, "LimitCounter")) return {};
  log(
    'The rate limiter keeps using its local data in Durable Objects. For the same in a deployment, set RATE_LIMIT_STORE to "durable-objects" in the vars of your Wrangler configuration.',
  );
  return { RATE_LIMIT_STORE: "durable-objects" };
}

/** Turns on the example routes of `init`, even if the configuration turns them off for deployments. */
function examplesSetting({ project, file }: EnvironmentOptions): Variables {
  const files = projectFiles(project);
  const isNeeded = !(EXAMPLES_VARIABLE in file.own) && usesExampleGuard(files);
  return isNeeded ? { [EXAMPLES_VARIABLE]: examplesValue(files) } : {};
}

/**
 * If the Worker has routes, `wrangler dev` gives every request their hostname, which the guard of the examples rejects.
 * These arguments turn the examples on without writing "true" to a file that could be uploaded.
 */
export function examplesArguments(project: Project, variables: NodeJS.Dict<string>): string[] {
  const hasRoutes =
    (setting(project, "route") ?? asList(setting(project, "routes"))[0]) !== undefined;
  return hasRoutes && variables[EXAMPLES_VARIABLE] === "local"
    ? ["--var", `${EXAMPLES_VARIABLE}:true`]
    : [];
}

interface StoreSource {
  readonly key: string;
  /** The variables of all stores, without `INSTANCE`. */
  readonly variables: Variables;
  stop(): Promise<void>;
}

async function startOwnStores(options: StoresOptions): Promise<StoreSource> {
  const { stackConfig, stop } = await startStores(options);
  return { key: stackConfig.secrets.key, variables: workerBindings(stackConfig, null), stop };
}

function reuseStackStores(
  runningStack: StackFile,
  { dataDir, file, log }: EnvironmentOptions,
): StoreSource {
  log(`Using the running stack's stores (pid ${runningStack.pid}).`);
  const parsed = Object.entries(parseEnv(readFileSync(devVarsFile(dataDir), "utf8")));
  const stackVariables = Object.fromEntries(parsed.map(([name, value = ""]) => [name, value]));
  const { INSTANCE: _, ...variables } = stackVariables;
  // A stack started with `--dev-vars` has its own lines in the same file. `dev` replaces those lines, and restores them
  // when it stops.
  const { token } = runningStack.redis.main;
  const hasStackLines =
    existsSync(file.path) &&
    readFileSync(file.path, "utf8").includes(token) &&
    file.own["UPSTASH_REDIS_REST_TOKEN"] !== token;
  const stop = async () => {
    if (hasStackLines && readStack(dataDir)?.pid === runningStack.pid)
      addDevVars(file.path, stackVariables);
  };
  return { key: runningStack.key, variables, stop };
}
