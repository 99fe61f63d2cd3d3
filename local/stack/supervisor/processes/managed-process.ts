/**
 * @module
 * Manages one process of the stack: starts, stops, pauses and kills it, and restarts it when it dies.
 *
 * 1. A process that dies is restarted: immediately the first time, then with a delay that grows to
 *    `RESTART_DELAY_MAX_MS` while it keeps dying soon after starting. Only `stop`, or `kill` with `isHeld`, ends the
 *    restarts.
 * 2. The very first start is not retried: a stack that cannot start reports the reason and stops.
 * 3. Operations on a process run one at a time. None blocks the others while waiting for a start to succeed, so a
 *    process that never becomes ready can still be stopped.
 * 4. `stop` is final: nothing starts the process afterwards.
 */

import { exponentialDelayMs } from "../../../../shared/kernel/backoff.ts";
import type { NodeMove } from "../worker/node-move.ts";
import type { ReplyTo, SupervisorRequest } from "./ipc-channel.ts";
import { type Launch, RunningProcess } from "./running-process.ts";

const RESTART_DELAY_MIN_MS = 50;
const RESTART_DELAY_MAX_MS = 1000;
/** A process that ran for longer than this has recovered, so its next restart is immediate again. */
const STABLE_AFTER_MS = 10_000;
/** A Node child exits within 1 s (`ipc-child.ts`). The rest is a safety margin. */
const STOP_GRACE_MS = 1500;

export type ProcessKind = "redis" | "gateway" | "postgres" | "postgres-server" | "worker";
export type ProcessState = "starting" | "up" | "paused" | "restarting" | "held" | "stopped";

export interface ProcessPlan {
  readonly id: string;
  readonly kind: ProcessKind;
  /** The ID of the process that this one belongs to. Control actions on that process are applied to this one first. */
  readonly partOf?: string;
  /**
   * Called before each start to prepare it and describe the command. `stopped` is aborted when the start is no longer
   * needed.
   */
  readonly launch: (stopped: AbortSignal) => Launch | Promise<Launch>;
  /** How long the process may take to stop gracefully before it is killed. Default: 1.5 s. */
  readonly stopGraceMs?: number;
  /** Removes the process's data while it is down. Absent if it has no data that can be wiped. */
  readonly wipe?: () => Promise<void>;
  /**
   * Changes a node's address from the next start on; `null` restores it. Absent if the process's bindings are fixed.
   */
  readonly moveNode?: (move: NodeMove | null) => void;
}

export type ProcessEvent =
  | { readonly kind: "spawned" }
  /** For a restart, `afterMs` is measured from when the process died. */
  | { readonly kind: "ready"; readonly afterMs: number; readonly isRestart: boolean }
  | { readonly kind: "died"; readonly cause: string }
  /** The process is still running, but its workerd has been replaced. */
  | { readonly kind: "worker-replaced" };

export interface ProcessSnapshot {
  readonly id: string;
  readonly kind: ProcessKind;
  readonly state: ProcessState;
  /** The last known pid while the process is down, and 0 before the first start. */
  readonly pid: number;
  /** The pid of the process that does the work: a child of `pid` (workerd), or `pid` itself. */
  readonly workerPid: number;
  readonly restarts: number;
  /** When the process last became ready, in Unix milliseconds, and 0 before that. */
  readonly readyAt: number;
}

export class ManagedProcess {
  readonly plan: ProcessPlan;
  readonly #onEvent: (process: ManagedProcess, event: ProcessEvent) => void;
  readonly #stopped = new AbortController();
  #state: ProcessState = "stopped";
  #shouldRun = false;
  #currentRun: RunningProcess | null = null;
  #pid = 0;
  #workerPid = 0;
  #startCount = 0;
  #readyAt = 0;
  #consecutiveCrashes = 0;
  #diedAtMs: number | null = null;
  #ready: Promise<void> = Promise.resolve();
  #queueTail: Promise<unknown> = Promise.resolve();

  constructor(plan: ProcessPlan, onEvent: (process: ManagedProcess, event: ProcessEvent) => void) {
    this.plan = plan;
    this.#onEvent = onEvent;
  }

  snapshot(): ProcessSnapshot {
    return {
      id: this.plan.id,
      kind: this.plan.kind,
      state: this.#state,
      pid: this.#pid,
      workerPid: this.#workerPid === 0 ? this.#pid : this.#workerPid,
      restarts: Math.max(0, this.#startCount - 1),
      readyAt: this.#readyAt,
    };
  }

  get isUp(): boolean {
    return this.#state === "up";
  }

  /**
   * Starts the process unless it is running. Resolves when it is ready, and rejects with the cause if it dies first.
   */
  async start(): Promise<void> {
    await this.#enqueue(() => this.#ensureRunning());
    await this.#ready;
  }

  /** Stops the process permanently: gracefully at first, and by force if that takes too long. */
  stop(): Promise<void> {
    this.#stopped.abort(new Error(`${this.plan.id} was stopped`));
    return this.#enqueue(async () => {
      await this.#stopGracefully();
      this.#state = "stopped";
    });
  }

  /** Sends SIGKILL, and resolves once the process has exited. It is restarted unless `isHeld`. */
  kill({ isHeld }: { readonly isHeld: boolean }): Promise<void> {
    return this.#enqueue(async () => {
      if (isHeld) this.#shouldRun = false;
      await this.#currentRun?.kill();
      if (isHeld) this.#state = "held";
    });
  }

  /** Returns false if the process is not up. */
  pause(): boolean {
    return this.#transition("paused", "SIGSTOP", "up");
  }

  /** Returns false if the process is not paused. */
  resume(): boolean {
    return this.#transition("up", "SIGCONT", "paused");
  }

  /** Stops the process gracefully and starts it again. Resolves when it is ready. */
  async restart(): Promise<void> {
    await this.#enqueue(async () => {
      await this.#stopGracefully();
      await this.#ensureRunning();
    });
    await this.#ready;
  }

  /** Kills the process, removes its data and starts it again. Resolves when it is ready. */
  async wipe(): Promise<void> {
    await this.#enqueue(async () => {
      this.#shouldRun = false;
      await this.#currentRun?.kill();
      await this.plan.wipe?.();
      await this.#ensureRunning();
    });
    await this.#ready;
  }

  /** Sends a request over the IPC channel. Rejects if the process is not running or does not reply in time. */
  sendRequest<Request extends SupervisorRequest>(request: Request): Promise<ReplyTo<Request>> {
    const reply = this.#currentRun?.channel?.sendRequest(request);
    return reply ?? Promise.reject(new Error(`${this.plan.id} is not running. Start it first.`));
  }

  async #ensureRunning(): Promise<void> {
    this.#stopped.signal.throwIfAborted();
    this.#shouldRun = true;
    if (this.#currentRun !== null) return;
    this.#diedAtMs = null;
    await this.#spawn();
  }

  async #stopGracefully(): Promise<void> {
    this.#shouldRun = false;
    await this.#currentRun?.stop(this.plan.stopGraceMs ?? STOP_GRACE_MS);
  }

  #transition(state: ProcessState, name: NodeJS.Signals, from: ProcessState): boolean {
    if (this.#currentRun === null || this.#state !== from) return false;
    this.#currentRun.signalGroup(name);
    this.#state = state;
    return true;
  }

  async #spawn(): Promise<void> {
    this.#state = "starting";
    this.#startCount += 1;
    try {
      this.#watch(await this.plan.launch(this.#stopped.signal));
    } catch (error) {
      this.#onExit(error instanceof Error ? error.message : String(error), 0);
      throw error;
    }
  }

  #watch(launch: Launch): void {
    const run = new RunningProcess(launch, (pid) => {
      const isReplaced = this.#workerPid !== 0 && this.#workerPid !== pid;
      this.#workerPid = pid;
      if (isReplaced) this.#onEvent(this, { kind: "worker-replaced" });
    });
    this.#currentRun = run;
    if (run.pid !== 0) this.#pid = run.pid;
    this.#workerPid = 0;
    this.#ready = run.ready.then(
      () => this.#onReady(run),
      (error: Error) => {
        throw new Error(`${this.plan.id} did not start: ${error.message}`);
      },
    );
    this.#ready.catch(() => undefined);
    void run.exited.then((cause) => this.#onExit(cause, performance.now() - run.startedAtMs));
    this.#onEvent(this, { kind: "spawned" });
  }

  #onReady(run: RunningProcess): void {
    this.#state = "up";
    this.#readyAt = Date.now();
    const isRestart = this.#startCount > 1;
    const afterMs = performance.now() - (this.#diedAtMs ?? run.startedAtMs);
    this.#onEvent(this, { kind: "ready", afterMs, isRestart });
  }

  #onExit(cause: string, uptimeMs: number): void {
    const hasServed = this.#state === "up" || this.#state === "paused";
    this.#currentRun = null;
    this.#diedAtMs = performance.now();
    if (!this.#shouldRun || this.#stopped.signal.aborted) return;
    this.#onEvent(this, { kind: "died", cause });
    if (this.#startCount === 1 && !hasServed) {
      this.#shouldRun = false;
      this.#state = "stopped";
      return;
    }
    this.#state = "restarting";
    this.#consecutiveCrashes = uptimeMs < STABLE_AFTER_MS ? this.#consecutiveCrashes + 1 : 0;
    const restart = async () => {
      if (this.#shouldRun && this.#currentRun === null) await this.#spawn();
    };
    // A failed restart is handled like any other crash.
    setTimeout(
      () => this.#enqueue(restart).catch(() => undefined),
      restartDelayMs(this.#consecutiveCrashes),
    );
  }

  #enqueue<Result>(operation: () => Promise<Result>): Promise<Result> {
    const queued = this.#queueTail.then(operation, operation);
    this.#queueTail = queued.catch(() => undefined);
    return queued;
  }
}

/**
 * Returns the delay before the next start.
 *
 * @param consecutiveCrashes how many times in a row the process died within 10 s of starting
 */
export function restartDelayMs(consecutiveCrashes: number): number {
  if (consecutiveCrashes <= 1) return 0;
  return exponentialDelayMs(consecutiveCrashes - 2, {
    firstMs: RESTART_DELAY_MIN_MS,
    maxMs: RESTART_DELAY_MAX_MS,
  });
}
