/**
 * @module
 * A Worker or a Durable Object in the simulation. It has its own clock, and can be paused or killed between any two
 * steps.
 */
import type { Attempts } from "../../../kernel/attempts.ts";
import { deadlineAfter } from "../../../kernel/deadline.ts";
import type { After } from "../../../kernel/time.ts";
import type { Network } from "../../../testing/simulation/network.ts";
import type { Simulation } from "../../../testing/simulation/simulation.ts";
import { VoterHealth } from "../voter-health.ts";

export class Process {
  readonly name: string;
  readonly peers = new VoterHealth();
  /** Added to each of its round trips. */
  distanceMs = 0;
  /** Added to each of its accepts, as if the value were large. */
  uploadMs = 0;
  readonly #world: Simulation;
  readonly #network: Network;
  #aheadMs = 0;
  #pausedUntilMs = 0;
  #isDead = false;

  constructor(name: string, world: Simulation, network: Network) {
    this.name = name;
    this.#world = world;
    this.#network = network;
  }

  get isDead(): boolean {
    return this.#isDead;
  }

  readonly clock = (): number => this.#world.clock() + this.#aheadMs;

  readonly sleep = async (ms: number): Promise<void> => {
    await this.#world.sleep(ms);
    while (this.#pausedUntilMs > this.#world.clock()) {
      await this.#world.sleep(this.#pausedUntilMs - this.#world.clock());
    }
    if (this.#isDead) await new Promise(() => {});
  };

  readonly after: After = (ms, work) => {
    let isStopped = false;
    void this.sleep(ms).then(() => {
      if (!isStopped) work();
    });
    return {
      cancel() {
        isStopped = true;
      },
    };
  };

  /** Skews the process's clock by this much. */
  setClock(aheadMs: number): void {
    this.#aheadMs = aheadMs;
  }

  pause(ms: number): void {
    this.#pausedUntilMs = Math.max(this.#pausedUntilMs, this.#world.clock() + ms);
    this.#network.pause(this.name, ms);
  }

  /** Kills the process. Messages that it has sent still arrive. */
  die(): void {
    this.#isDead = true;
    this.#network.pause(this.name, Number.MAX_SAFE_INTEGER);
  }

  attempts(deadlineMs: number): Attempts {
    const { clock, sleep } = this;
    return { clock, sleep, random: this.#world.random, deadline: deadlineAfter(clock, deadlineMs) };
  }
}
