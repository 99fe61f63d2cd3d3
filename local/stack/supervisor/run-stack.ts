/**
 * @module
 * Runs a stack in the foreground: prints its progress, and stops it on Ctrl-C.
 */
import { cp, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { LOCALHOST } from "../../../shared/config/origins.ts";
import { DATA_DIR, IS_PACKAGE, makeDataDir, ROOT } from "../../command-support/install-location.ts";
import { onStopSignal } from "../../command-support/stop-signals.ts";
import { ensureRedisServer } from "../dependencies/redis-server.ts";
import { appInstance } from "./app-instance.ts";
import { addFaults, buildConsole, SWAGGER_UI } from "./console-files.ts";
import { workerPlan } from "./node-processes.ts";
import { DEFAULT_BASES } from "./ports.ts";
import { needsPostgres } from "./postgres-plans.ts";
import { onLauncherExit } from "./processes/exit-with-parent.ts";
import type { ProcessPlan } from "./processes/managed-process.ts";
import { reserveDefaultPorts } from "./reserved-ports.ts";
import { type StackOptions, serveStack } from "./stack.ts";
import type { StackPlan } from "./stack-plan.ts";
import { ownWorkerVariables, stackSummary } from "./stack-summary.ts";
import { controlUrl } from "./worker/worker-bindings.ts";
import { bundleWorker } from "./worker/worker-bundle.ts";

export interface RunStackOptions
  extends Omit<StackOptions, "worker" | "stopped" | "log" | "onReady"> {
  /** See `StackShape`. Defaults to all localhost origins. */
  readonly origins?: readonly string[];
  /** Where to write the variables for a bare `wrangler dev`. In a checkout, defaults to its own `.dev.vars`. */
  readonly devVarsPath?: string;
  /** Creates the plan for the Worker's process. By default, the bundle runs in Miniflare. */
  readonly worker?: StackOptions["worker"];
}

/** Starts a stack, and resolves once it has stopped. Sets a non-zero exit code if it cannot start. */
export async function runStack(options: RunStackOptions): Promise<void> {
  const { dataDir, isSingleDatabase } = options;
  const startedAtMs = performance.now();
  const log = (line: string) => process.stdout.write(`${line}\n`);
  // A `dev` that starts at the same moment can choose other ports, which this stack cannot.
  if (options.bases.redisPort === DEFAULT_BASES.redisPort) await reserveDefaultPorts();
  if (!(await ensureRedisServer(log))) process.exit(1);
  const devVarsPath = options.devVarsPath ?? checkoutDevVars(dataDir);
  const stopped = stopOnSignals(log);
  try {
    makeDataDir(dataDir);
    const redis = isSingleDatabase ? "one Redis" : "13 Redis servers";
    log(`Starting ${redis}${needsPostgres(dataDir) ? ", Postgres" : ""} and the Worker …`);
    // In a checkout, `wrangler dev` runs the service itself. With the installed package, it runs the user's Worker.
    const projectDir = dirname(devVarsPath ?? ".dev.vars");
    const devInstance = IS_PACKAGE ? await appInstance({ dataDir, projectDir }) : "dev";
    await serveStack({
      ...options,
      devInstance,
      origins: options.origins ?? [LOCALHOST],
      worker: options.worker ?? ((plan, ended) => bundledWorker(options, plan, ended, log)),
      ...(devVarsPath === null ? {} : { devVarsPath }),
      stopped,
      log,
      onReady: (file, hasDevVars) => {
        log(stackSummary({ file, dataDir, tookMs: performance.now() - startedAtMs }));
        const written = hasDevVars ? devVarsPath : null;
        if (IS_PACKAGE) log(ownWorkerVariables(file, { dataDir, written, instance: devInstance }));
      },
    });
  } catch (error) {
    process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
    process.exitCode = 1;
  }
  if (stopped.aborted) log("Stopped. Your data is kept.");
}

/**
 * Only a checkout's stack on the default data folder writes `.dev.vars`. With the installed package, that file belongs
 * to the user's own Worker.
 */
function checkoutDevVars(dataDir: string): string | null {
  return !IS_PACKAGE && dataDir === DATA_DIR ? join(ROOT, ".dev.vars") : null;
}

async function bundledWorker(
  { root, dataDir }: RunStackOptions,
  { stackConfig }: StackPlan,
  stopped: AbortSignal,
  log: (line: string) => void,
): Promise<ProcessPlan> {
  // Avoid `.local/console`, which wrangler rebuilds on each `dev` and `deploy`, even while this stack is running. This
  // folder is deleted on each start, so its name must not collide with a user's folder.
  const consoleDir = join(dataDir, "edge-kv-console");
  await rm(consoleDir, { recursive: true, force: true });
  if (IS_PACKAGE) {
    await cp(join(root, "console-local"), consoleDir, { recursive: true });
    const sharedSwaggerUi = join(root, "console", SWAGGER_UI);
    await cp(sharedSwaggerUi, join(consoleDir, SWAGGER_UI), { recursive: true });
  } else await buildConsole(root, { dir: consoleDir, isLocal: true });
  await addFaults(consoleDir, controlUrl(stackConfig.bases));
  if (IS_PACKAGE) return workerPlan({ stackConfig, dataDir }, join(root, "worker"), consoleDir);
  const bundle = await bundleWorker(root, dataDir, { stopped });
  log(
    bundle.isCached
      ? "The Worker has not changed: reusing the previous bundle."
      : "The Worker is bundled.",
  );
  return workerPlan({ stackConfig, dataDir }, bundle.dir, consoleDir);
}

/** Returns a signal that is aborted on Ctrl-C, when npm exits, or on an uncaught exception. */
function stopOnSignals(log: (line: string) => void): AbortSignal {
  // Writing to a closed terminal fails, and that must not prevent the shutdown.
  process.stdout.on("error", () => undefined);
  process.stderr.on("error", () => undefined);
  const stopped = new AbortController();
  const stop = onStopSignal(() => {
    log("\nStopping …");
    stopped.abort();
  });
  onLauncherExit(stop);
  process.on("uncaughtException", (error) => {
    process.stderr.write(`Unexpected error, stopping the stack: ${error.stack ?? error.message}\n`);
    process.exitCode = 1;
    stop();
  });
  return stopped.signal;
}
