/**
 * @module
 * The list of the stack's active faults. Two processes carry them out: the gateway for every Redis, neon-http for
 * Postgres.
 *
 * 1. A fault is active when `add` resolves. If its process is down, it is active as soon as that process is back.
 * 2. The list survives a restart of either process, which then counts the hits of each fault from zero.
 * 3. A fault that has hit `count` times is removed when the list is read or full, and before a process is restarted on
 *    request, so that it does not start to hit again.
 * 4. A fault with the target `*` goes to both processes, and each counts its own hits.
 */
import type { FaultEngine, FaultTarget } from "../../faults/engine.ts";
import { FAULTS_MAX, type Fault } from "../../faults/fault.ts";
import type { ManagedProcess } from "../processes/managed-process.ts";

/** A process that carries faults out. */
export type FaultCarrier = Pick<ManagedProcess, "ask">;

const EVERY_TARGET = "*";
const POSTGRES = "postgres";

export class ActiveFaults {
  readonly #targets: readonly FaultTarget[];
  readonly #gateway: FaultCarrier;
  readonly #postgres: FaultCarrier | null;
  #rules: FaultEngine | null = null;
  #faults: readonly Fault[] = [];

  constructor(
    redisTargets: readonly FaultTarget[],
    processes: { readonly gateway: FaultCarrier; readonly postgres: FaultCarrier | null },
  ) {
    this.#targets = [...redisTargets, { id: POSTGRES, canLag: false }];
    this.#gateway = processes.gateway;
    this.#postgres = processes.postgres;
  }

  /** Throws `FaultSpecError` if the fault is not valid for this stack. */
  async add(spec: unknown): Promise<Fault> {
    if (this.#faults.length >= FAULTS_MAX) await this.forgetExhausted();
    const fault = (await this.#engine()).add(spec);
    this.#faults = [...this.#faults, fault];
    await this.#pushAll();
    return fault;
  }

  /** With the hits so far. */
  async list(): Promise<readonly Fault[]> {
    const told = await Promise.all(
      [this.#gateway, this.#postgres].map((process) =>
        process?.ask({ type: "list-faults" }).catch(() => null),
      ),
    );
    const listed = this.#faults.map((fault) => {
      const carriers = told.filter((_, index) => this.#isCarriedBy(fault, index === 1));
      const isExhausted = carriers.every((answer) => answer?.exhausted.includes(fault.id));
      const hits = carriers
        .flatMap((answer) => answer?.faults ?? [])
        .filter(({ id }) => id === fault.id)
        .reduce((sum, live) => sum + live.hits, 0);
      return { fault: { ...fault, hits }, isExhausted };
    });
    for (const { fault, isExhausted } of listed) if (isExhausted) this.#forget(fault.id);
    return listed.filter(({ isExhausted }) => !isExhausted).map(({ fault }) => fault);
  }

  /** The faults of a process that is down or does not answer stay on the list. */
  async forgetExhausted(): Promise<void> {
    await this.list();
  }

  /** Returns whether there was a fault with this id. */
  async remove(id: string): Promise<boolean> {
    if (!this.#faults.some((fault) => fault.id === id)) return false;
    this.#forget(id);
    await this.#pushAll();
    return true;
  }

  /** Returns how many ended. */
  async clear(): Promise<number> {
    const ended = this.#faults.length;
    for (const { id } of this.#faults) this.#forget(id);
    await this.#pushAll();
    return ended;
  }

  /** Sends the faults to a process that has just started. Does nothing for a process that carries out none. */
  async push(process: FaultCarrier): Promise<void> {
    if (process !== this.#gateway && process !== this.#postgres) return;
    const faults = this.#faults.filter((fault) =>
      this.#isCarriedBy(fault, process === this.#postgres),
    );
    await process.ask({ type: "faults", faults });
  }

  async #pushAll(): Promise<void> {
    // One that is down is brought up to date when it is back.
    await Promise.allSettled([
      this.push(this.#gateway),
      this.#postgres && this.push(this.#postgres),
    ]);
  }

  #isCarriedBy({ target }: Fault, isPostgres: boolean): boolean {
    return target === EVERY_TARGET || (target === POSTGRES) === isPostgres;
  }

  #forget(id: string): void {
    this.#rules?.remove(id);
    this.#faults = this.#faults.filter((fault) => fault.id !== id);
  }

  /** Loaded with the first fault: a stack without faults need not hold the schema in memory. */
  async #engine(): Promise<FaultEngine> {
    const { FaultEngine } = await import("../../faults/engine.ts");
    this.#rules ??= new FaultEngine({ targets: this.#targets });
    return this.#rules;
  }
}
