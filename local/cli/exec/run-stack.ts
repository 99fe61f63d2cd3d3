/**
 * @module
 * The stack for one `exec` run: a new one, or the stores of a running one. Either way the run gets its own Worker,
 * `INSTANCE` and Postgres database, so nothing is wiped.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parseEnv } from "node:util";
import { LOCALHOST } from "../../../shared/config/origins.ts";
import { IS_PACKAGE, makeDataDir, ROOT } from "../../command-support/install-location.ts";
import { ensureRedisServer } from "../../stack/dependencies/redis-server.ts";
import type { StackFile, StackPostgres } from "../../stack/stack-file.ts";
import { workerPlan } from "../../stack/supervisor/node-processes.ts";
import { needsPostgres, noPostgresAdvice } from "../../stack/supervisor/postgres-plans.ts";
import { lockFolder } from "../../stack/supervisor/processes/folder-lock.ts";
import { TITLE_PREFIX } from "../../stack/supervisor/processes/orphans.ts";
import { reserveStackPorts } from "../../stack/supervisor/reserved-ports.ts";
import { applyLocalSchema, sendSql } from "../../stack/supervisor/schema.ts";
import { serveStack } from "../../stack/supervisor/stack.ts";
import { hostWorker } from "../../stack/supervisor/worker/hosted-worker.ts";
import { devVarsFile } from "../../stack/supervisor/worker/worker-bindings.ts";
import { bundleWorker } from "../../stack/supervisor/worker/worker-bundle.ts";

const BUNDLE_TIMEOUT_MS = 120_000;

export interface Run {
  readonly name: string;
  /** An empty folder that belongs to this run. */
  readonly dir: string;
  /** The data folder of the project. */
  readonly projectDir: string;
  /**
   * Aborts the startup. A stack that has started keeps running until `stop`, because the command may need it to clean
   * up.
   */
  readonly stopped: AbortSignal;
  readonly log: (line: string) => void;
}

export interface RunStack {
  /** Environment variables for the command. */
  readonly variables: Readonly<Record<string, string>>;
  stop(): Promise<void>;
}

/** Starts a new stack on free ports. On failure, rejects with a user-facing message and leaves nothing running. */
export async function startOwnStack(
  run: Run,
  shape: { readonly host: string | null; readonly isSingleDatabase: boolean },
): Promise<RunStack> {
  const { dir: dataDir, stopped, log } = run;
  if (!(await ensureRedisServer(log, stopped))) throw new Error("The command was not run.");
  const { bases } = await reserveStackPorts();
  stopped.throwIfAborted();
  const hasPostgres = needsPostgres(dataDir);
  log(`Starting Redis${hasPostgres ? ", Postgres" : ""} and the Worker for this run …`);
  if (!hasPostgres) log(noPostgresAdvice());
  const end = new AbortController();
  const abort = () => end.abort();
  stopped.addEventListener("abort", abort);
  let serving = Promise.resolve();
  const { url, key, faults } = await new Promise<StackFile>((onReady, reject) => {
    serving = serveStack({
      ...shape,
      root: ROOT,
      dataDir,
      bases,
      origins: [LOCALHOST],
      worker: async ({ stackConfig }, ended) => {
        const settings = { stackConfig, dataDir, instance: serviceInstance(run) };
        const plan = workerPlan(settings, await prepareBundle({ ...run, stopped: ended }));
        return {
          ...plan,
          launch: async (abortSignal) => ({ ...(await plan.launch(abortSignal)), isQuiet: true }),
        };
      },
      stopped: end.signal,
      log,
      onReady,
    });
    serving.catch(reject);
  });
  stopped.removeEventListener("abort", abort);
  return {
    variables: {
      ...readBindings(dataDir),
      INSTANCE: run.name,
      URL: url,
      KEY: key,
      CONTROL: faults.url,
    },
    stop: () => {
      abort();
      return serving;
    },
  };
}

/**
 * Starts a Worker on the stores of a running stack. The command gets no `CONTROL` URL (the fault-injection endpoint),
 * because a fault would also affect the stack's other users. Rejects like `startOwnStack`.
 */
export async function useRunningStack(run: Run, runningStack: StackFile): Promise<RunStack> {
  const { pid, postgres } = runningStack;
  run.log(`Using the running stack's Redis${postgres ? " and Postgres" : ""} (pid ${pid}).`);
  const stackBindings = readBindings(run.projectDir);
  const database = postgres && (await createDatabase(postgres, run.name));
  try {
    const bindings = { ...stackBindings, DATABASE_URL: database?.url ?? "" };
    if (database !== null) await applyLocalSchema(ROOT, database);
    const worker = await hostWorker({
      bundleDir: await prepareBundle(run),
      persistDir: run.dir,
      bindings: { ...bindings, INSTANCE: serviceInstance(run) },
    });
    return {
      variables: {
        ...bindings,
        INSTANCE: run.name,
        URL: worker.url,
        KEY: runningStack.key,
        CONTROL: "",
      },
      stop: () => worker.stop().then(database?.drop),
    };
  } catch (error) {
    await database?.drop();
    throw error;
  }
}

/**
 * The service's `INSTANCE` differs from that of the user's Worker, because two Workers with separate Durable Objects
 * must not share keys.
 */
function serviceInstance({ name }: Run): string {
  return `${name}_service`;
}

function readBindings(dataDir: string): Readonly<Record<string, string>> {
  const variables = Object.entries(parseEnv(readFileSync(devVarsFile(dataDir), "utf8")));
  // An empty value counts as unset, and overrides any production value in the user's shell.
  const unsetStores = { REDIS_NODES: "", REDIS_SHARDS: "", DATABASE_URL: "" };
  return {
    ...unsetStores,
    ...Object.fromEntries(variables.map(([name, value = ""]) => [name, value])),
  };
}

/**
 * Creates a Postgres database for the run. With `LOCAL_POSTGRES_URL` the stack serves only one database, so runs share
 * it and `INSTANCE` keeps their items apart.
 */
async function createDatabase(
  postgres: StackPostgres,
  name: string,
): Promise<StackPostgres & { readonly drop: () => Promise<void> }> {
  const server = await sendSql(postgres, "SHOW cluster_name");
  if (!server.text.includes(TITLE_PREFIX)) return { ...postgres, drop: async () => {} };
  const { status, text } = await sendSql(postgres, `CREATE DATABASE ${name}`);
  if (status !== 200)
    throw new Error(
      `Postgres could not create a database for this run. Restart the running stack, or pass --own-stack to use a new one. Postgres reported: ${text}`,
    );
  const drop = async () => {
    // The stack may have been stopped in the meantime.
    await sendSql(postgres, `DROP DATABASE ${name} WITH (FORCE)`).catch(() => undefined);
  };
  return { ...postgres, url: Object.assign(new URL(postgres.url), { pathname: name }).href, drop };
}

/**
 * Returns the folder of the Worker bundle. A checkout bundles its current sources into a folder that all runs share.
 */
async function prepareBundle({ projectDir, stopped }: Run): Promise<string> {
  if (IS_PACKAGE) return join(ROOT, "worker");
  makeDataDir(projectDir);
  const folder = join(projectDir, "exec");
  await using _lock = await lockFolder(folder, BUNDLE_TIMEOUT_MS);
  return (await bundleWorker(ROOT, folder, { stopped })).dir;
}
