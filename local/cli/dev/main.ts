/**
 * @module
 * `npx edge-kv-patterns dev`: runs the user's Worker with the stores that it needs, and a console for its data. Everything stops
 * when the app's command ends, at Ctrl-C, or when the terminal is closed.
 */
import { delimiter, join, relative } from "node:path";
import { readCommandLine } from "../../command-support/command-line.ts";
import { commandText, DATA_DIR_NAME, makeDataDir } from "../../command-support/install-location.ts";
import { STOP_SIGNALS, throwIfStopped } from "../../command-support/stop-signals.ts";
import { suggestCommand, withArguments } from "../../command-support/suggest-command.ts";
import { readStack } from "../../stack/stack-file.ts";
import { checkDataFolder } from "../../stack/supervisor/data-folder.ts";
import { isPortInUse } from "../../stack/supervisor/ports.ts";
import { onLauncherExit } from "../../stack/supervisor/processes/exit-with-parent.ts";
import { tryLockFolder } from "../../stack/supervisor/processes/folder-lock.ts";
import { removeDevVars } from "../../stack/supervisor/worker/dev-vars.ts";
import { startConsole } from "../console/server.ts";
import { runCommand } from "../exec/run-command.ts";
import { mountPaths, neededStores, STORES } from "../project/app-needs.ts";
import { isNodeDevServer } from "../project/framework.ts";
import { getOption, type Invocation, readInvocation } from "../project/invocation.ts";
import { appDataDir, packageDir } from "../project/locate.ts";
import { type Project, projectSources, setting, stateFolder } from "../project/project.ts";
import { type AppCommand, appCommand, commandWords, urlWatcher } from "./app-command.ts";
import { type AppEnvironment, openEnvironment } from "./app-environment.ts";
import { clearApp, type RunningApp, readApp, writeApp } from "./app-file.ts";
import { commandEnvironment, type Variables, variablesFile } from "./app-variables.ts";
import { type AppWorker, otherWorkers, SEVERAL_WORKERS_GUIDE } from "./app-workers.ts";
import { findMount } from "./find-mount.ts";
import { type SideWorker, startSideWorker } from "./objects/side-worker.ts";
import { cookieDomainWarning, examplesArguments } from "./route-host.ts";
import { servedSecretsWarning } from "./vite.ts";

const USAGE = commandText("dev");
const URL_HINT_DELAY_MS = 30_000;
const FREE_PORT_TRIES = 100;

const argv = process.argv.slice(2);
const { options, passedOn } = readCommandLine(
  {
    usage: USAGE,
    summary:
      "Runs your Worker in wrangler dev or another command, with the stores that it needs and a console for its data.",
    options: {
      port: {
        kind: "number",
        value: "N",
        range: [1, 65_535],
        help: "port of the app. Wrangler gets it as --port, another command as PORT",
      },
      config: {
        kind: "text",
        value: "FILE",
        short: "c",
        isList: true,
        help: "a Wrangler configuration. Repeat it to run several Workers on the same stores; the first gets the requests",
      },
      with: {
        kind: "text",
        value: "STORES",
        isList: true,
        help: `also start these, if your sources do not show that you need them: ${STORES.join(", ")}`,
        problem: (list) =>
          list.split(",").every((name) => STORES.some((store) => store === name))
            ? null
            : `must be one or more of ${STORES.join(", ")}`,
      },
      "single-database": {
        kind: "flag",
        help: "start one Redis even for kv.ring, kv.quorum and kv.shards",
      },
      "redis-port": {
        kind: "number",
        value: "N",
        help: "first of 32 ports for the stores (default 7400, or any free ports)",
      },
      mount: {
        kind: "text",
        value: "PATH",
        help: "path of the tooling mount, if it is not found",
        problem: (path) => (/^\/[^?#\s]+$/.test(path) ? null : "must be a path such as /admin/kv"),
      },
      data: {
        kind: "text",
        value: "DIR",
        help: `folder for the stores' data and keys (default ${DATA_DIR_NAME})`,
      },
    },
    passedOn: `form the command to run, or are options for wrangler dev: ${withArguments(USAGE, "-- vite")}`,
    more: `The variables are added to your .dev.vars while it runs. Your own lines stay, and take precedence. If you set API_KEYS,
the local keys go into API_KEYS_2. With --env, --env-file, .env files or secrets from the shell, the variables go into the
file that Wrangler reads. Without a command, a project with Cloudflare's Vite plugin or a cloudflare.config.ts runs its own.
Beside a dev server that runs in Node, such as vite dev or next dev, it runs your Worker's entry for the Durable Objects.
If your configuration has secrets.required, dev names the variables to declare there.
The command's output is piped, so Wrangler's hotkeys are off. On Linux, stopping also ends every process that it has started.
Exit code: 0 after a signal, otherwise the command's.`,
  },
  // Some package managers remove the first `--`.
  argv[0]?.startsWith("-") ? argv : ["--", ...argv],
);
const typed = { usage: USAGE, argv };
const dataDir = appDataDir(options.data);
const log = (line: string) => void process.stdout.write(`${line}\n`);
const printError = (error: unknown) =>
  void process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
// Writing to a closed terminal fails, and everything must still stop.
process.stderr.on("error", () => undefined);
const stop = new AbortController();
const stopped = stop.signal;
for (const signal of STOP_SIGNALS) process.on(signal, () => stop.abort(signal));
onLauncherExit(() => stop.abort("SIGTERM"));

try {
  process.exitCode = await dev();
} catch (error) {
  if (!stopped.aborted) {
    printError(error);
    process.exitCode = 1;
  }
}
if (stopped.aborted) log("\nStopped. Your data is kept.");
// Exit explicitly, because a pending request to the app could keep the process alive until its timeout.
process.stdout.write("", () => process.exit());

async function dev(): Promise<number> {
  const configs = options.config?.split(",").flatMap((path) => ["--config", path]) ?? [];
  if (configs.length > 0 && passedOn[0]?.startsWith("-") === false)
    throw new Error(
      `--config cannot be combined with a command. Pass it to ${passedOn[0]} instead.`,
    );
  const userArgs = [...configs, ...passedOn];
  const words = commandWords(userArgs);
  const invocation = readInvocation(words);
  const { project } = invocation;
  // Only the default command needs a Wrangler configuration. A custom command may configure its Worker differently.
  if (project.file === null && userArgs.length === 0)
    throw new Error(
      `There is no Wrangler configuration in ${process.cwd()}. Run this in your Worker's folder, or create a Worker with the init command. To run the ready-made service, use ${commandText("start")}.`,
    );
  const command = appCommand(words, options.port);
  makeDataDir(dataDir);
  checkDataFolder(dataDir);
  const lock = await tryLockFolder(join(dataDir, "app"));
  if (lock === null) throw alreadyRunning("this project", readApp(dataDir));
  try {
    if (command.isWrangler) await assertPortFree(command, project);
    const sources = projectSources(project);
    const requested = STORES.filter((store) => options.with?.split(",").includes(store));
    const { file } = prepareWorker(invocation);
    const others = otherWorkers(invocation).map(prepareOtherWorker);
    // Every Worker gets every store, because one's Durable Objects do the work of the others.
    const othersStores = others.flatMap((other) =>
      neededStores(projectSources(other.project), other.project),
    );
    const environment = await openEnvironment({
      project,
      file,
      others,
      dataDir,
      stores: [...neededStores(sources, project), ...othersStores, ...requested],
      isSingleDatabase: options["single-database"],
      redisPort: options["redis-port"],
      typed,
      stopped,
      log,
    });
    let worker: SideWorker | null = null;
    try {
      throwIfStopped(stopped);
      const paths = options.mount === null ? mountPaths(sources) : [options.mount];
      // All Workers share the command's environment, which would override their `.env` files.
      const shared = Object.entries(environment.variables).filter(([name]) =>
        others.every((other) => !(name in other.file.own)),
      );
      const env = commandEnvironment(invocation, file, Object.fromEntries(shared));
      if (isNodeDevServer(invocation))
        worker = await startSideWorker({ project, env, stopped, log });
      throwIfStopped(stopped);
      for (const warning of [
        servedSecretsWarning(invocation, dataDir),
        cookieDomainWarning(invocation, file),
      ])
        if (warning !== null) log(warning);
      const args = [
        ...command.args,
        ...(command.isWrangler ? examplesArguments(project, env) : []),
      ];
      return await runApp(
        { ...command, args },
        { environment, env, paths, variablesPath: file.path, worker, project },
      );
    } finally {
      await worker?.stop();
      clearApp(dataDir);
      await environment.close();
    }
  } finally {
    await lock.release();
  }
}

function alreadyRunning(where: string, app: RunningApp | null): Error {
  const address = app === null ? "" : ` at ${new URL(app.url).origin}`;
  return new Error(
    `dev is already running in ${where}${address}. Stop it with Ctrl-C first. To run several Workers, give one dev all their configurations, as in -c wrangler.jsonc -c ../jobs/wrangler.jsonc: see ${SEVERAL_WORKERS_GUIDE}.`,
  );
}

/** Chooses a Worker's variables file. The `.dev.vars` of a killed run goes first, because it would hide the user's `.env` files and shell. */
function prepareWorker(invocation: Invocation): AppWorker {
  const { project } = invocation;
  if (readStack(dataDir) === null) removeDevVars(join(project.dir, ".dev.vars"), null);
  return { project, file: variablesFile(invocation) };
}

/** Throws if the Worker has a `dev` of its own, whose variables this one would replace. */
function prepareOtherWorker(invocation: Invocation): AppWorker {
  const { dir } = invocation.project;
  const app = readApp(join(dir, DATA_DIR_NAME));
  if (app !== null) throw alreadyRunning(dir, app);
  return prepareWorker(invocation);
}

/** Throws if the configured port is in use. Without a fixed port, Wrangler picks a free one itself. */
async function assertPortFree({ args }: AppCommand, project: Project): Promise<void> {
  const port = Number(getOption(args, "--port") ?? setting(project, "dev", "port") ?? 0);
  if (!port || !(await isPortInUse(port))) return;
  let freePort = port + 1;
  while (freePort < port + FREE_PORT_TRIES && (await isPortInUse(freePort))) freePort += 1;
  const example = passedOn.some((one) => one.startsWith("--port"))
    ? `--port ${freePort}`
    : suggestCommand(typed, { port: freePort });
  throw new Error(
    `Port ${port} (the app) is in use. Stop the program that uses it, or choose another: ${example}`,
  );
}

interface AppRun {
  readonly project: Project;
  readonly environment: AppEnvironment;
  /** The command's environment. */
  readonly env: NodeJS.ProcessEnv;
  /** Candidate paths of the tooling mount. */
  readonly paths: readonly string[];
  readonly variablesPath: string;
  /** Has the Durable Objects and the tooling mount if the command runs in Node. */
  readonly worker: SideWorker | null;
}

/** Resolves with the exit code for this process, once the command and its children have ended. */
async function runApp(
  command: AppCommand,
  { environment, env, paths, variablesPath, worker, project }: AppRun,
): Promise<number> {
  const { key, variables } = environment;
  const ended = new AbortController();
  const announce = async (origin: string) => {
    clearTimeout(hint);
    const { app, problem } = await findMount({
      origin: worker?.origin ?? origin,
      paths,
      key,
      variablesFile: relative(".", variablesPath),
      stopped: ended.signal,
    });
    const { link } = await startConsole(app);
    if (ended.signal.aborted || stopped.aborted) return;
    writeApp(dataDir, app);
    log(
      appSummary({
        project,
        origin,
        worker,
        app,
        consoleLink: link,
        mountProblem: problem,
        variables,
        variablesPath,
        dataDir,
      }),
    );
  };
  const watch = urlWatcher((origin) => void announce(origin).catch(printError));
  const hint = setTimeout(
    () =>
      log(
        "The command has not printed a URL yet, so there is no console. If it never does, pass its port with --port.",
      ),
    URL_HINT_DELAY_MS,
  );
  const port = command.isWrangler ? null : options.port;
  if (port !== null) watch(`Ready on http://localhost:${port}\n`);
  const exitCode = await runCommand({
    ...command,
    env: {
      // The command's output is piped through this process, so it cannot detect the terminal's color support.
      ...(process.stdout.isTTY && process.stdout.hasColors() ? { FORCE_COLOR: "1" } : {}),
      ...env,
      ...worker?.env,
      // Add `node_modules/.bin` as package scripts do, so that the project's own `vite` or `cf` is found.
      PATH: [env["PATH"], join(packageDir(process.cwd()), "node_modules", ".bin")].join(delimiter),
      ...(port === null ? {} : { PORT: String(port) }),
    },
    stopped,
    log: printError,
    onOutput: (text) => {
      process.stdout.write(text);
      watch(text);
    },
  });
  ended.abort();
  clearTimeout(hint);
  if (stopped.aborted) return 0;
  if (exitCode !== 0)
    printError(
      `The app's command exited with code ${exitCode}, so everything was stopped. Your data is kept.`,
    );
  return exitCode;
}

/** The details that `dev` prints once the app responds. */
interface Summary {
  readonly project: Project;
  readonly origin: string;
  readonly worker: SideWorker | null;
  readonly app: RunningApp;
  readonly consoleLink: string;
  /** Why the console cannot reach the app's data, or null. */
  readonly mountProblem: string | null;
  /** The variables that `dev` added to `variablesPath`. */
  readonly variables: Variables;
  readonly variablesPath: string;
  readonly dataDir: string;
}

function appSummary(summary: Summary): string {
  const { origin, worker, app, consoleLink, mountProblem, variables, dataDir } = summary;
  const { UPSTASH_REDIS_REST_URL: redis, DATABASE_URL: postgres, INSTANCE: instance } = variables;
  const file = relative(".", summary.variablesPath);
  const rows: readonly (readonly [name: string, value: string | undefined])[] = [
    ["App", origin],
    ["Worker", worker ? `${worker.origin}  (your entry, without the framework)` : undefined],
    ["Console", consoleLink + (mountProblem === null ? "" : "  (no data yet: see below)")],
    ["API", mountProblem === null ? `${app.url}  (key: ${app.key})` : undefined],
    ["Redis", redis && redis + ("REDIS_NODES" in variables ? "  (with nodes and shards)" : "")],
    ["Postgres", postgres],
    [
      "Instance",
      instance &&
        `${instance}, which has this project's earlier data. To use another, set INSTANCE in ${file}`,
    ],
    ["Variables", `added to ${file} until you stop`],
    ["Data", `${relative(".", dataDir) || "."} and ${stateFolder(summary.project)}`],
    ["Stop", "Ctrl-C"],
  ];
  const lines = rows.flatMap(([name, value]) =>
    value === undefined ? [] : `  ${name.padEnd(11)}${value}`,
  );
  const problem =
    mountProblem === null
      ? ""
      : `\nYour app is running. Only the console, export and import need one more step to reach its data: ${mountProblem}\n`;
  const hint = worker
    ? "\nThe dev server may warn that it has no Durable Object classes. The library uses the Worker's.\n"
    : "";
  return `\n${lines.join("\n")}\n${hint}${problem}`;
}
