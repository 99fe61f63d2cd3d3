/**
 * @module
 * The list of the stack's active faults. Two processes apply them: the gateway for all Redis nodes, and neon-http for
 * Postgres.
 *
 * 1. A fault is active when `add` resolves or, if its process is down, as soon as that process is back.
 * 2. The list survives a restart of either process, which then counts each fault's hits from zero.
 * 3. A fault that has hit `count` times is removed when the list is read or full, and before a requested restart of a
 *    process, so that it does not start hitting again.
 * 4. A fault with the target `*` goes to both processes, and each counts its own hits.
 */
import type { FaultEngine, FaultTarget } from "../../faults/engine.ts";
import { FAULTS_MAX, type Fault } from "../../faults/fault.ts";
import type { ManagedProcess } from "../processes/managed-process.ts";

/** A process that applies faults. */
export type FaultHost = Pick<ManagedProcess, "sendRequest">;

const EVERY_TARGET = "*";
const POSTGRES = "postgres";

export class ActiveFaults {
  readonly #targets: readonly FaultTarget[];
  readonly #gateway: FaultHost;
  readonly #postgres: FaultHost | null;
  #validator: FaultEngine | null = null;
  #faults: readonly Fault[] = [];

  constructor(
    redisTargets: readonly FaultTarget[],
    processes: { readonly gateway: FaultHost; readonly postgres: FaultHost | null },
  ) {
    this.#targets = processes.postgres
      ? [...redisTargets, { id: POSTGRES, canLag: false }]
      : redisTargets;
    this.#gateway = processes.gateway;
    this.#postgres = processes.postgres;
  }

  /** Throws `FaultSpecError` if the fault is not valid for this stack. */
  async add(spec: unknown): Promise<Fault> {
    if (this.#faults.length >= FAULTS_MAX) await this.forgetExhausted();
    const fault = (await this.#loadValidator()).add(spec);
    this.#faults = [...this.#faults, fault];
    await this.#pushAll();
    return fault;
  }

  /** Lists the active faults with their current hit counts. */
  async list(): Promise<readonly Fault[]> {
    const replies = await Promise.all(
      [this.#gateway, this.#postgres].map((process) =>
        process?.sendRequest({ type: "list-faults" }).catch(() => null),
      ),
    );
    const listed = this.#faults.map((fault) => {
      const hostReplies = replies.filter((_, index) => this.#isAppliedBy(fault, index === 1));
      const isExhausted = hostReplies.every((reply) => reply?.exhausted.includes(fault.id));
      const hits = hostReplies
        .flatMap((reply) => reply?.faults ?? [])
        .filter(({ id }) => id === fault.id)
        .reduce((sum, live) => sum + live.hits, 0);
      return { fault: { ...fault, hits }, isExhausted };
    });
    for (const { fault, isExhausted } of listed) if (isExhausted) this.#forget(fault.id);
    return listed.filter(({ isExhausted }) => !isExhausted).map(({ fault }) => fault);
  }

  /**
   * Removes the faults that have reached their `count`. Those of a process that is down or unresponsive stay on the
   * list.
   */
  async forgetExhausted(): Promise<void> {
    await this.list();
  }

  /** Removes a fault, and returns whether it existed. */
  async remove(id: string): Promise<boolean> {
    if (!this.#faults.some((fault) => fault.id === id)) return false;
    this.#forget(id);
    await this.#pushAll();
    return true;
  }

  /** Removes all faults, and returns how many there were. */
  async clear(): Promise<number> {
    const removedCount = this.#faults.length;
    for (const { id } of this.#faults) this.#forget(id);
    await this.#pushAll();
    return removedCount;
  }

  /** Sends the faults to a process that has just started. Does nothing for a process that does not apply faults. */
  async push(process: FaultHost): Promise<void> {
    if (process !== this.#gateway && process !== this.#postgres) return;
    const faults = this.#faults.filter((fault) =>
      this.#isAppliedBy(fault, process === this.#postgres),
    );
    await process.sendRequest({ type: "faults", faults });
  }

  async #pushAll(): Promise<void> {
    // A process that is down gets the list when it is back.
    await Promise.allSettled([
      this.push(this.#gateway),
      this.#postgres && this.push(this.#postgres),
    ]);
  }

  #isAppliedBy({ target }: Fault, isPostgres: boolean): boolean {
    return target === EVERY_TARGET || (target === POSTGRES) === isPostgres;
  }

  #forget(id: string): void {
    this.#validator?.remove(id);
    this.#faults = this.#faults.filter((fault) => fault.id !== id);
  }

  /** Loads the engine on the first fault, so that a stack without faults does not hold the schema in memory. */
  async #loadValidator(): Promise<FaultEngine> {
    const { FaultEngine } = await import("../../faults/engine.ts");
    this.#validator ??= new FaultEngine({ targets: this.#targets });
    return this.#validator;
  }
}
