/**
 * @module
 * All processes of one stack: the order in which they start and stop, and what happens when one is restarted.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { ActiveFaults } from "./control/active-faults.ts";
import type { PostgresPlans } from "./postgres-plans.ts";
import {
  ManagedProcess,
  type ProcessEvent,
  type ProcessKind,
  type ProcessPlan,
  type ProcessSnapshot,
} from "./processes/managed-process.ts";
import { type RecordedProcess, removeRecord, writeRecord } from "./processes/orphans.ts";
import { identify } from "./processes/process-identity.ts";
import type { StackPlan } from "./stack-plan.ts";
import { allRedis } from "./topology.ts";

/** How long neon-http waits for a restarting Postgres server. Control calls for neon-http block in the meantime. */
const DEPENDENCY_WAIT_MS = 10_000;
const POLL_MS = 10;

interface Watcher {
  /** Receives messages for the user. */
  readonly log: (line: string) => void;
  readonly onNewPid: () => void;
}

export class StackProcesses {
  readonly faults: ActiveFaults;
  readonly #dataDir: string;
  readonly #byId = new Map<string, ManagedProcess>();
  /** Keyed by process ID. Each start time is read only once, because outside Linux every lookup runs `ps`. */
  readonly #recorded = new Map<string, RecordedProcess>();
  readonly #ended = new AbortController();
  #watcher: Watcher | null = null;

  /** Starts nothing. `postgres` is null for a stack without Postgres. */
  constructor(
    { stackConfig, gateway, redis }: StackPlan,
    postgres: PostgresPlans | null,
    dataDir: string,
  ) {
    this.#dataDir = dataDir;
    const server = postgres?.server && this.#add(postgres.server);
    this.faults = new ActiveFaults(
      allRedis(stackConfig.topology).map(({ id, replication }) => ({
        id,
        canLag: replication !== null,
      })),
      {
        gateway: this.#add(gateway),
        postgres: postgres && this.#add(launchAfter(server ?? null, postgres.neonHttp)),
      },
    );
    for (const plan of redis) this.#add(plan);
  }

  get byId(): ReadonlyMap<string, ManagedProcess> {
    return this.#byId;
  }

  /** Aborted when `stop` is called. */
  get ended(): AbortSignal {
    return this.#ended.signal;
  }

  snapshot(id: string): ProcessSnapshot {
    const process = this.#byId.get(id);
    if (process === undefined)
      throw new Error(
        `There is no process ${id}. GET /processes on the control endpoint lists them.`,
      );
    return process.snapshot();
  }

  async startRedis(): Promise<void> {
    await this.#runOnKinds("start", "gateway", "redis");
  }

  /**
   * Starts the server before neon-http, so that no client reaches it while it migrates PGlite's data.
   */
  async startPostgres(): Promise<void> {
    await this.#runOnKinds("start", "postgres-server");
    await this.#runOnKinds("start", "postgres");
  }

  async startWorker(plan: ProcessPlan): Promise<void> {
    this.ended.throwIfAborted();
    await this.#add(plan).start();
  }

  /** Notifies `watcher` of crashes and restarts until `stop` is called. */
  watch(watcher: Watcher): void {
    this.#watcher = watcher;
  }

  async stop(): Promise<void> {
    this.#ended.abort();
    this.#watcher = null;
    // Stop the Worker first, because its in-flight requests need the stores.
    await this.#runOnKinds("stop", "worker");
    await Promise.all([
      this.#runOnKinds("stop", "gateway", "redis"),
      // Stop the server first, so that it can notify its clients of the shutdown.
      this.#runOnKinds("stop", "postgres-server").then(() => this.#runOnKinds("stop", "postgres")),
    ]);
    removeRecord(this.#dataDir);
  }

  #runOnKinds(action: "start" | "stop", ...kinds: readonly ProcessKind[]): Promise<unknown> {
    const matching = [...this.#byId.values()].filter(({ plan }) => kinds.includes(plan.kind));
    return Promise.all(matching.map((child) => child[action]()));
  }

  #add(plan: ProcessPlan): ManagedProcess {
    const managed = new ManagedProcess(plan, (process, event) => this.#onEvent(process, event));
    this.#byId.set(plan.id, managed);
    return managed;
  }

  #onEvent(process: ManagedProcess, event: ProcessEvent): void {
    const { id, kind, pid, workerPid } = process.snapshot();
    const name = kind === "redis" || kind === "gateway" ? `Redis ${id}` : id;
    const log = (line: string) => this.#watcher?.log(line);
    switch (event.kind) {
      case "died":
        // Rewrite only the first line. The cause may continue with the tail of the process's log.
        log(
          event.cause.replace(
            /.*/,
            (firstLine) => `${name} stopped unexpectedly (${firstLine}). Restarting it …`,
          ),
        );
        return;
      case "spawned":
        this.#record(id, pid);
        // Push the faults right away, so that they are active before the process serves requests. They are pushed again
        // when it is ready, in case this attempt timed out.
        this.faults.push(process).catch(() => undefined);
        break;
      case "ready":
        if (workerPid !== pid) this.#record(`${id} (workerd)`, workerPid);
        this.faults
          .push(process)
          .catch((error) => log(`${id}: the injected faults could not be restored: ${error}`));
        if (event.isRestart)
          log(`${name} is running again after ${Math.round(event.afterMs)} ms (pid ${pid})`);
        break;
      case "worker-replaced":
        this.#record(`${id} (workerd)`, workerPid);
        log(`${id}: workerd stopped unexpectedly and was restarted (pid ${workerPid})`);
        break;
    }
    this.#watcher?.onNewPid();
  }

  #record(id: string, pid: number): void {
    const identity = identify(pid);
    if (identity === null) return;
    this.#recorded.set(id, { id, ...identity });
    writeRecord(this.#dataDir, [...this.#recorded.values()]);
  }
}

/** Delays the launch of `plan` while `dependency` is starting, because queries must work as soon as neon-http is up. */
function launchAfter(dependency: ManagedProcess | null, plan: ProcessPlan): ProcessPlan {
  const isStarting = () => ["starting", "restarting"].includes(dependency?.snapshot().state ?? "");
  return {
    ...plan,
    launch: async (stopped) => {
      const deadlineMs = performance.now() + DEPENDENCY_WAIT_MS;
      while (isStarting() && performance.now() < deadlineMs)
        await sleep(POLL_MS, undefined, { signal: stopped });
      return plan.launch(stopped);
    },
  };
}
