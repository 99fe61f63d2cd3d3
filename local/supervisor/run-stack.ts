/**
 * @module
 * Runs a stack in the foreground of a terminal: prints what happens, and stops it at Ctrl-C.
 */
import { cp, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { LOCALHOST } from "../../shared/config/origins.ts";
import { DATA_DIR, IS_PACKAGE, makeDataDir, ROOT } from "../command/install-location.ts";
import { onStopSignal } from "../command/stop-signals.ts";
import { addFaults, buildConsole, SWAGGER_UI } from "../console/console-files.ts";
import { appInstance } from "../dev/app-instance.ts";
import { ensureRedisServer } from "../doctor/redis-server.ts";
import { workerPlan } from "./node-processes.ts";
import { whenLauncherGone } from "./processes/exit-with-parent.ts";
import type { ProcessPlan } from "./processes/managed-process.ts";
import { type StackOptions, serveStack } from "./stack.ts";
import type { StackPlan } from "./stack-plan.ts";
import { ownWorkerVariables, stackSummary } from "./stack-summary.ts";
import { controlUrl } from "./worker/worker-bindings.ts";
import { bundleWorker } from "./worker/worker-bundle.ts";

export interface RunStackOptions
  extends Omit<StackOptions, "worker" | "stopped" | "say" | "onReady"> {
  /** `StackShape`; default: all pages of this machine. */
  readonly origins?: readonly string[];
  /** Where to leave the variables for a bare `wrangler dev`; default: in a checkout its own `.dev.vars`. */
  readonly devVarsPath?: string;
  /** Makes the Worker's process; absent: the bundle in Miniflare. */
  readonly worker?: StackOptions["worker"];
}

/** Starts a stack and returns when it has been stopped. Exits non-zero when it cannot start. */
export async function runStack(options: RunStackOptions): Promise<void> {
  const { dataDir, isSingleDatabase } = options;
  const startedAtMs = performance.now();
  const say = (line: string) => process.stdout.write(`${line}\n`);
  if (!(await ensureRedisServer(say))) process.exit(1);
  makeDataDir(dataDir);
  const devVarsPath = options.devVarsPath ?? checkoutDevVars(dataDir);
  say(`Starting ${isSingleDatabase ? "one Redis" : "13 Redis servers"}, Postgres and the Worker …`);
  const stopped = stopOnSignals(say);
  try {
    // A checkout runs the service itself in `wrangler dev`, and a package runs the user's Worker there.
    const projectDir = dirname(devVarsPath ?? ".dev.vars");
    const devInstance = IS_PACKAGE ? await appInstance({ dataDir, projectDir }) : "dev";
    await serveStack({
      ...options,
      devInstance,
      origins: options.origins ?? [LOCALHOST],
      worker: options.worker ?? ((plan, ended) => bundledWorker(options, plan, ended, say)),
      ...(devVarsPath === null ? {} : { devVarsPath }),
      stopped,
      say,
      onReady: (file, hasDevVars) => {
        say(stackSummary({ file, dataDir, tookMs: performance.now() - startedAtMs }));
        const written = hasDevVars ? devVarsPath : null;
        if (IS_PACKAGE) say(ownWorkerVariables(file, { dataDir, written, instance: devInstance }));
      },
    });
  } catch (error) {
    process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
    process.exitCode = 1;
  }
  if (stopped.aborted) say("Stopped. Your data is kept.");
}

/** Only the stack on the default data folder of a checkout. A package is used in the folder of the user's own Worker. */
function checkoutDevVars(dataDir: string): string | null {
  return !IS_PACKAGE && dataDir === DATA_DIR ? join(ROOT, ".dev.vars") : null;
}

async function bundledWorker(
  { root, dataDir }: RunStackOptions,
  { around }: StackPlan,
  stopped: AbortSignal,
  say: (line: string) => void,
): Promise<ProcessPlan> {
  // Not `.local/console`: wrangler makes that anew for each `dev` and `deploy`, also while this stack runs.
  // It is deleted at each start, so its name must not be one that a user's folder may have.
  const consoleDir = join(dataDir, "edge-kv-console");
  await rm(consoleDir, { recursive: true, force: true });
  if (IS_PACKAGE) {
    await cp(join(root, "console-local"), consoleDir, { recursive: true });
    const ofBoth = join(root, "console", SWAGGER_UI);
    await cp(ofBoth, join(consoleDir, SWAGGER_UI), { recursive: true });
  } else await buildConsole(root, { dir: consoleDir, isLocal: true });
  await addFaults(consoleDir, controlUrl(around.bases));
  if (IS_PACKAGE) return workerPlan({ around, dataDir }, join(root, "worker"), consoleDir);
  const bundle = await bundleWorker(root, dataDir, { stopped });
  say(
    bundle.isCached
      ? "The Worker has not changed: reusing the previous bundle."
      : "The Worker is bundled.",
  );
  return workerPlan({ around, dataDir }, bundle.dir, consoleDir);
}

/** Fires at Ctrl-C, when npm is gone, and after an error that nobody catches. */
function stopOnSignals(say: (line: string) => void): AbortSignal {
  // If the terminal is gone, writing to it fails; the stack must stop all the same.
  process.stdout.on("error", () => undefined);
  process.stderr.on("error", () => undefined);
  const stopped = new AbortController();
  const stop = onStopSignal(() => {
    say("\nStopping …");
    stopped.abort();
  });
  whenLauncherGone(stop);
  process.on("uncaughtException", (error) => {
    process.stderr.write(`Unexpected error, stopping the stack: ${error.stack ?? error.message}\n`);
    process.exitCode = 1;
    stop();
  });
  return stopped.signal;
}
