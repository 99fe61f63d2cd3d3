/**
 * @module
 * The lifecycle of a local stack: lock the data folder, start all processes, write `stack.json`, wait, then tear
 * everything down.
 *
 * 1. Nothing starts until the stack has locked the data folder and found all of its ports free.
 * 2. `stack.json` exists from the moment all processes are ready until the stack stops.
 * 3. The stack can be stopped at any time, even while starting. Stopping takes at most 5 s and leaves no process
 *    behind.
 */
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { commandText, DATA_DIR, RESULTS_DIR } from "../../command-support/install-location.ts";
import type { Invocation } from "../../command-support/suggest-command.ts";
import { findMiniflare } from "../dependencies/packages.ts";
import { removeStackFile, type StackFile, writeStackFile } from "../stack-file.ts";
import { controlRoutes } from "./control/control-routes.ts";
import { startControlServer } from "./control/control-server.ts";
import { controlOrigins } from "./control/cors.ts";
import { checkDataFolder } from "./data-folder.ts";
import { startHostForwarder } from "./host-forwarding.ts";
import {
  controlPort,
  type PortBases,
  takenPorts,
  takenPortsMessage,
  validatePortBases,
} from "./ports.ts";
import { needsPostgres, postgresPlans } from "./postgres-plans.ts";
import { lockDataFolder } from "./processes/folder-lock.ts";
import type { ProcessPlan } from "./processes/managed-process.ts";
import { stopLeftovers } from "./processes/orphans.ts";
import { isReplicaInSync } from "./redis-process.ts";
import { applyLocalSchema } from "./schema.ts";
import { describeStack, planStack, type StackPlan } from "./stack-plan.ts";
import { StackProcesses } from "./stack-processes.ts";
import { portUses } from "./topology.ts";
import { addDevVars, removeDevVars } from "./worker/dev-vars.ts";
import {
  databaseUrl,
  devVarsFile,
  type StackConfig,
  sqlUrl,
  workerBindings,
  workerUrl,
} from "./worker/worker-bindings.ts";

const REPLICA_SYNC_TIMEOUT_MS = 3000;
const REPLICA_SYNC_POLL_MS = 50;
const STOPPED_EARLY = "The stack was stopped while starting.";

/** A Worker that the stack neither starts nor controls. */
export interface ExternalWorker {
  readonly url: string;
  readonly pid: number;
}

export interface StackOptions {
  /** The root of the project whose Worker is run. */
  readonly root: string;
  /** The data folder, which must exist. */
  readonly dataDir: string;
  readonly bases: PortBases;
  readonly isSingleDatabase: boolean;
  /** See `StackShape`. By default the Worker has a single isolate. */
  readonly isolatesAheadMs?: readonly number[];
  /** See `StackShape`. By default no origin is allowed. */
  readonly origins?: readonly string[];
  /** The value of `--host`. By default the stack serves only this machine. */
  readonly host?: string | null;
  /** An extra file in which to write the Worker's bindings, for a bare `wrangler dev`. */
  readonly devVarsPath?: string;
  /** The `INSTANCE` in those bindings. Default: `dev`. If null it is omitted, so the Worker keeps its own. */
  readonly devInstance?: string | null;
  /**
   * Creates the plan for the Worker's process while the stores start. `ended` is aborted when the plan is no longer
   * needed. With an external Worker, only the stores start, and `bases.port` is not used.
   */
  readonly worker: ((plan: StackPlan, ended: AbortSignal) => Promise<ProcessPlan>) | ExternalWorker;
  /** The command that the user typed, for suggestions in error messages. */
  readonly typed?: Invocation;
  readonly stopped: AbortSignal;
  /** Receives messages for the user. */
  readonly log: (line: string) => void;
  /** Called once, when all processes are ready. `hasDevVars` is true if the bindings were written to `devVarsPath`. */
  readonly onReady: (file: StackFile, hasDevVars: boolean) => void;
}

/**
 * Runs a stack until `stopped` is aborted. Rejects with a user-facing error if it cannot start. Either way, no process
 * is left running.
 */
export async function serveStack(options: StackOptions): Promise<void> {
  const { dataDir, bases, isSingleDatabase, isolatesAheadMs = [], origins = [], log } = options;
  const { typed = { usage: commandText("start"), argv: [] } } = options;
  const portError = validatePortBases(bases);
  if (portError !== null) throw new Error(portError);
  if (dataDir !== DATA_DIR) checkDataFolder(dataDir);
  const external = typeof options.worker === "function" ? null : options.worker;
  // Fail with one line now, rather than with the log of the Worker's process.
  if (external === null) findMiniflare();
  await using _lock = await lockDataFolder(
    dataDir,
    external === null ? workerUrl(bases) : `started by wrangler dev at ${external.url}`,
  );
  removeStackFile(dataDir);
  const leftovers = await stopLeftovers(dataDir);
  if (leftovers.length > 0)
    log(`Stopped processes left over from a killed stack: ${leftovers.join(", ")}`);
  const uses = portUses(bases, isSingleDatabase, isolatesAheadMs.length).filter(
    ({ option }) => external === null || option !== "--port",
  );
  const taken = await takenPorts(uses);
  if (taken.length > 0) throw new Error(await takenPortsMessage(taken, bases, typed));
  if (options.stopped.aborted) throw new Error(STOPPED_EARLY);
  const ports = uses.map(({ port }) => port);
  using cleanup = new DisposableStack();
  const host = cleanup.adopt(await startHostForwarder(options.host ?? null, ports), (one) =>
    one.close(),
  );
  if (host.notice !== null) log(host.notice);
  const lacksPostgres = !needsPostgres(dataDir);
  const shape = { isSingleDatabase, isolatesAheadMs, origins, lacksPostgres };
  const plan = planStack(dataDir, bases, shape);
  await serve(plan, { ...plan.stackConfig, host: host.name }, options);
}

/** `advertised` is the configuration with the host name that users see. */
async function serve(
  plan: StackPlan,
  advertised: StackConfig,
  options: StackOptions,
): Promise<void> {
  const { root, dataDir, devVarsPath, worker, stopped, log } = options;
  const { stackConfig } = plan;
  const untilStopped = once(stopped, "abort");
  const postgres = stackConfig.lacksPostgres ? null : postgresPlans({ stackConfig, dataDir });
  const processes = new StackProcesses(plan, postgres, dataDir);
  const applySchema = () =>
    applyLocalSchema(root, { url: databaseUrl(stackConfig), sqlUrl: sqlUrl(stackConfig.bases) });
  let control: { readonly close: () => Promise<void> } | null = null;
  try {
    const starting = Promise.all([
      processes.startRedis(),
      postgres && processes.startPostgres().then(applySchema),
      typeof worker === "function" &&
        worker(plan, processes.ended).then((planned) => processes.startWorker(planned)),
    ]).then(() => waitForReplicas(stackConfig, processes.ended));
    await Promise.race([starting, untilStopped]);
    if (stopped.aborted) throw new Error(STOPPED_EARLY);
    control = await startControlServer({
      port: controlPort(stackConfig.bases.redisPort),
      key: stackConfig.secrets.key,
      origins: controlOrigins(stackConfig),
      resultsDir: RESULTS_DIR,
      handle: controlRoutes({
        processes: processes.byId,
        faults: processes.faults,
        topology: stackConfig.topology,
        afterWipe: async ({ plan: { kind } }) => {
          if (kind === "postgres" || kind === "postgres-server") await applySchema();
        },
      }),
    });
    const isWritten = writeDevVars(advertised, options);
    const publishStackFile = () => {
      const address =
        typeof worker === "function"
          ? {
              url: workerUrl(advertised.bases, advertised.host),
              pid: processes.snapshot("worker").workerPid,
            }
          : worker;
      const file = describeStack(advertised, address, (id) => processes.snapshot(id));
      writeStackFile(dataDir, file);
      return file;
    };
    processes.watch({ log, onNewPid: publishStackFile });
    options.onReady(publishStackFile(), isWritten);
    await untilStopped;
  } finally {
    // Begin stopping before removing stack.json, because a process that restarts now would write it again.
    const stopping = processes.stop();
    removeStackFile(dataDir);
    for (const path of [devVarsFile(dataDir), ...(devVarsPath === undefined ? [] : [devVarsPath])])
      for (const note of removeDevVars(path, devBindings(advertised, options))) log(note);
    await Promise.all([control?.close(), stopping]);
  }
}

/** Resolves when every replica is following its primary, or after 3 s, because the stack is usable without replicas. */
async function waitForReplicas(
  { topology, secrets }: StackConfig,
  ended: AbortSignal,
): Promise<void> {
  const deadline = AbortSignal.any([ended, AbortSignal.timeout(REPLICA_SYNC_TIMEOUT_MS)]);
  const replicas = topology.shards.flatMap((shard) => shard.replicas);
  for (const { id, respPort } of replicas) {
    while (
      !deadline.aborted &&
      !(await isReplicaInSync(respPort, secrets.tokens[id] ?? "", deadline))
    ) {
      await sleep(REPLICA_SYNC_POLL_MS);
    }
  }
}

function devBindings(stackConfig: StackConfig, { devInstance = "dev" }: StackOptions) {
  return workerBindings(stackConfig, devInstance);
}

function writeDevVars(stackConfig: StackConfig, options: StackOptions): boolean {
  const { dataDir, devVarsPath, log } = options;
  const bindings = devBindings(stackConfig, options);
  const add = (path: string) => {
    const { isWritten, notes } = addDevVars(path, bindings);
    for (const note of notes) log(note);
    return isWritten;
  };
  add(devVarsFile(dataDir));
  return devVarsPath !== undefined && add(devVarsPath);
}
