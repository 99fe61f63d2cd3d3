/**
 * @module
 * A simulated network. Requests and responses may be lost, delayed, duplicated or reordered. Links may be cut, nodes
 * may be down, and callers may be paused.
 *
 * As with a store behind HTTP, a call ends with a response, or with an `UpstreamError` if it times out or the node is
 * down. The callee does its work atomically, like a script in Redis.
 */
import { UpstreamError, type UpstreamFault } from "../../kernel/errors.ts";
import type { Simulation } from "./simulation.ts";

/** The probability of each fault per message, and the message latency. */
export interface NetworkConditions {
  readonly lostRequest: number;
  readonly lostResponse: number;
  /** Probability that a duplicate of the request arrives up to `lateMs` later. */
  readonly duplicated: number;
  /** Probability that the request is delayed by up to `lateMs`, possibly until long after its caller has given up. */
  readonly late: number;
  readonly travelMs: readonly [min: number, max: number];
  readonly lateMs: number;
}

export const RELIABLE_NETWORK: NetworkConditions = {
  lostRequest: 0,
  lostResponse: 0,
  duplicated: 0,
  late: 0,
  travelMs: [1, 5],
  lateMs: 0,
};

export interface Call<Reply> {
  readonly from: string;
  readonly to: string;
  readonly timeoutMs: number;
  /** Extra travel time in each direction. */
  readonly delayMs?: { readonly request: number; readonly response: number };
  /** The callee's request handler. It runs zero, one or two times. */
  readonly action: () => Reply;
}

export class Network {
  conditions: NetworkConditions = RELIABLE_NETWORK;
  readonly #simulation: Simulation;
  readonly #down = new Set<string>();
  readonly #cuts = new Set<string>();
  readonly #pausedUntilMs = new Map<string, number>();
  readonly #slowMs = new Map<string, number>();

  constructor(simulation: Simulation) {
    this.#simulation = simulation;
  }

  /** Makes requests to this node fail immediately, until `start` is called. */
  stop(node: string): void {
    this.#down.add(node);
  }

  start(node: string): void {
    this.#down.delete(node);
  }

  isDown(node: string): boolean {
    return this.#down.has(node);
  }

  /** Drops all messages between `a` and `b`, in both directions, until `heal` is called. */
  cut(a: string, b: string): void {
    this.#cuts.add(linkKey(a, b));
  }

  heal(a: string, b: string): void {
    this.#cuts.delete(linkKey(a, b));
  }

  /** Pauses a node or caller. It handles the messages that arrive in the meantime when the pause ends. */
  pause(party: string, ms: number): void {
    const until = this.#simulation.clock() + ms;
    this.#pausedUntilMs.set(party, Math.max(until, this.#pausedUntilMs.get(party) ?? 0));
  }

  /** Delays every request to this node by `ms`. Pass 0 to remove the delay. */
  slow(node: string, ms: number): void {
    this.#slowMs.set(node, ms);
  }

  call<Reply>({
    from,
    to,
    timeoutMs,
    action,
    delayMs = { request: 0, response: 0 },
  }: Call<Reply>): Promise<Reply> {
    const simulation = this.#simulation;
    const { conditions } = this;
    return new Promise((resolve, reject) => {
      const fail = (fault: UpstreamFault, ms: number) =>
        this.#deliver(from, ms, () => reject(failure(fault)));
      const respond = (reply: Reply) => {
        if (!simulation.chance(conditions.lostResponse) && !this.#cuts.has(linkKey(from, to))) {
          this.#deliver(from, this.#travelMs() + delayMs.response, () => resolve(reply));
        }
      };
      const arrive = (isFirst: boolean) => {
        if (this.#cuts.has(linkKey(from, to))) return;
        if (this.#down.has(to)) {
          if (isFirst) fail("unreachable", this.#travelMs());
          return;
        }
        const reply = action();
        if (isFirst) respond(reply);
      };
      fail("timeout", timeoutMs);
      if (simulation.chance(conditions.lostRequest)) return;
      const isLate = simulation.chance(conditions.late);
      const ms =
        this.#travelMs() + delayMs.request + (isLate ? simulation.random() * conditions.lateMs : 0);
      this.#deliver(to, ms + (this.#slowMs.get(to) ?? 0), () => arrive(true));
      if (simulation.chance(conditions.duplicated)) {
        this.#deliver(to, ms + simulation.random() * conditions.lateMs, () => arrive(false));
      }
    });
  }

  #travelMs(): number {
    const [min, max] = this.conditions.travelMs;
    return min + this.#simulation.random() * (max - min);
  }

  /** Runs `action` at a node or caller after `ms`, or when its pause ends if that is later. */
  #deliver(party: string, ms: number, action: () => void): void {
    this.#simulation.after(ms, () => {
      const pausedMs = (this.#pausedUntilMs.get(party) ?? 0) - this.#simulation.clock();
      if (pausedMs > 0) this.#deliver(party, pausedMs, action);
      else action();
    });
  }
}

function linkKey(a: string, b: string): string {
  return a < b ? `${a} ${b}` : `${b} ${a}`;
}

function failure(fault: UpstreamFault): UpstreamError {
  return new UpstreamError({ dependency: "redis", fault, outcome: "unknown" });
}
