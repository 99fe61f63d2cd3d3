/**
 * @module
 * A simulated link between a pattern and a real store, with fault injection and virtual time. Each fault surfaces
 * exactly as it does in the real adapters, which `shared/redis/upstash.redis.test.ts` verifies.
 *
 * Faults are injected only during `run`. The Worker's clock is then frozen while a request is in flight, and jumps to
 * the next timer when none is. Timeouts therefore take no real time, and machine load cannot change the order of
 * events. The store keeps its real clock.
 */
import { setImmediate as turn } from "node:timers/promises";
import type { Attempts } from "../../../shared/kernel/attempts.ts";
import { deadlineAfter } from "../../../shared/kernel/deadline.ts";
import {
  type Dependency,
  UpstreamError,
  type UpstreamFault,
} from "../../../shared/kernel/errors.ts";
import { seededRandom } from "../../../shared/kernel/seeded-random.ts";
import { type After, after, type Clock, type Sleep } from "../../../shared/kernel/time.ts";
import type { PostgresPort } from "../../../shared/postgres/port.ts";
import type { RedisPort } from "../../../shared/redis/port.ts";
import { FaultEngine, type FaultPlan } from "../../stack/faults/engine.ts";

/** The default timeout of a request. */
export const TIMEOUT_MS = 500;

interface Timer {
  readonly dueAtMs: number;
  readonly work: () => void;
}

interface RequestOptions {
  readonly timeoutMs?: number | undefined;
  /** Marks a read-only script, which is exempt from faults. */
  readonly isRead?: boolean;
}

export class FaultyLink {
  /** Add faults with the target `*`. */
  readonly faults = new FaultEngine();
  /** The cost of the last `run`. Concurrent requests count as one round trip. */
  spent = { roundTrips: 0, requests: 0 };
  /** The duration of the last `run`, by the Worker's clock. */
  tookMs = 0;
  /** The virtual time, or null outside of `run`. */
  #nowMs: number | null = null;
  #endedAtMs = 0;
  #roundTripsDone = 0;
  readonly #timers = new Set<Timer>();
  readonly #inFlight = new Set<Promise<unknown>>();
  readonly #late: Timer[] = [];

  readonly clock: Clock = () => this.#nowMs ?? Date.now();
  readonly random = seededRandom(1);
  readonly sleep: Sleep = (ms) => new Promise((resolve) => this.after(ms, resolve));
  readonly after: After = (ms, work) => {
    if (this.#nowMs === null) return after(ms, work);
    const timer = { dueAtMs: this.#nowMs + Math.ceil(ms), work };
    this.#timers.add(timer);
    return { cancel: () => void this.#timers.delete(timer) };
  };

  attempts(deadlineMs: number): Attempts {
    const { clock, random, sleep } = this;
    return { deadline: deadlineAfter(clock, deadlineMs), clock, random, sleep };
  }

  redis(port: RedisPort): RedisPort {
    return {
      command: (args, options) => this.carry("redis", () => port.command(args), options),
      script: (script, keys, args, options) =>
        this.carry("redis", () => port.script(script, keys, args), {
          ...options,
          isRead: script.isReadOnly,
        }),
    };
  }

  postgres(port: PostgresPort): PostgresPort {
    return {
      query: (text, parameters, options) =>
        this.carry("postgres", () => port.query(text, parameters), options),
    };
  }

  /** Sends one request across the link. `send` is called once for each copy that reaches the store. */
  async carry<Reply>(
    dependency: Dependency,
    send: () => Promise<Reply>,
    { timeoutMs = TIMEOUT_MS, isRead = false }: RequestOptions = {},
  ): Promise<Reply> {
    if (this.#nowMs === null) return await this.#tracked(send());
    const roundTrip = this.#roundTripsDone + 1;
    this.spent = { roundTrips: roundTrip, requests: this.spent.requests + 1 };
    const plan = isRead ? null : this.faults.decide("store", "");
    const lost = (fault: UpstreamFault) =>
      new UpstreamError({ dependency, fault, outcome: "unknown" });
    const reply = await new Promise<Reply>((resolve, reject) => {
      const timer = this.after(timeoutMs, () => reject(lost("timeout")));
      const delivery =
        plan === null ? this.#tracked(send()) : this.#sendWithFault(plan, send, lost);
      delivery.then(resolve, reject).finally(timer.cancel);
    });
    this.#roundTripsDone = Math.max(this.#roundTripsDone, roundTrip);
    return reply;
  }

  /** Runs one call with faults enabled. Copies that are still delayed when it ends are held until `deliverLate`. */
  async run<Result>(call: () => Promise<Result>): Promise<Result> {
    const startedAtMs = Date.now();
    this.#nowMs = startedAtMs;
    this.#roundTripsDone = 0;
    this.spent = { roundTrips: 0, requests: 0 };
    let isOver = false;
    const result = call().finally(() => {
      isOver = true;
    });
    result.catch(() => {});
    for (await this.#waitUntilIdle(); !isOver; await this.#waitUntilIdle()) {
      const [next] = [...this.#timers].sort((a, b) => a.dueAtMs - b.dueAtMs);
      if (next === undefined) continue;
      this.#timers.delete(next);
      this.#nowMs = next.dueAtMs;
      next.work();
    }
    this.#late.push(...this.#timers);
    this.#timers.clear();
    this.tookMs = this.#nowMs - startedAtMs;
    // The store's clock advanced while requests were in flight, and the caller may have adjusted an expiry to match it.
    this.#endedAtMs = Date.now() + this.tookMs;
    this.#nowMs = null;
    return await result;
  }

  /** Delivers the delayed copies now. By the store's clock, they may not have expired yet. */
  async deliverLate(): Promise<void> {
    await this.#deliver(this.#late.splice(0));
  }

  /**
   * Sets the delayed copies aside. The returned function delivers them once the last call has also ended by the store's
   * clock.
   */
  holdLate(): () => Promise<void> {
    const [held, endedAtMs] = [this.#late.splice(0), this.#endedAtMs];
    return async () => {
      while (Date.now() <= endedAtMs) await this.sleep(endedAtMs + 1 - Date.now());
      await this.#deliver(held);
    };
  }

  async #deliver(timers: readonly Timer[]): Promise<void> {
    for (const { work } of timers) work();
    await this.#waitUntilIdle();
  }

  async #sendWithFault<Reply>(
    plan: FaultPlan,
    send: () => Promise<Reply>,
    lost: (fault: UpstreamFault) => UpstreamError,
  ): Promise<Reply> {
    if (plan.delayMs > 0) await this.sleep(plan.delayMs);
    if (plan.fate.kind !== "apply") throw lost("unreachable");
    const reply = await this.#tracked(send());
    if (plan.duplicateAfterMs !== null) {
      const again = () => void this.#tracked(send());
      if (this.#nowMs === null) again();
      else this.after(plan.duplicateAfterMs, again);
    }
    if (plan.delayResponseMs > 0 && this.#nowMs !== null) await this.sleep(plan.delayResponseMs);
    if (plan.reply !== "send") throw lost(plan.reply === "drop" ? "unreachable" : "garbage");
    return reply;
  }

  #tracked<Reply>(request: Promise<Reply>): Promise<Reply> {
    this.#inFlight.add(request);
    const done = () => this.#inFlight.delete(request);
    request.then(done, done);
    return request;
  }

  /** Waits until no request is in flight and all callers have processed their replies. */
  async #waitUntilIdle(): Promise<void> {
    for (await turn(); this.#inFlight.size > 0; await turn()) {
      await Promise.allSettled(this.#inFlight);
    }
  }
}
