/**
 * @module
 * Runs the real `update` in simulated time, against one versioned key that applies each write once.
 */
import { Simulation } from "../../../../../testing/simulation/simulation.ts";
import type { WriteInDoubt } from "../../../../call/write-in-doubt.ts";
import { onAbort } from "../../../../platform/abortable.ts";
import { KvError } from "../../../../problem.ts";
import { decodeCopy, encodeJson, JSON_OR_BYTES } from "../../value-codec.ts";
import type { ConditionalWrite, StoredEntry } from "../round.ts";
import { type Update, type UpdateRuntime, updateValue } from "../update-value.ts";

export const CONFLICT = { status: 412, outcome: "not_applied", neverApplied: true };
export const UNKNOWN = { status: 504, outcome: "unknown" };

export const outOfSubrequests = (outcome: "not_applied" | "applied" | "unknown") =>
  new KvError({ code: "subrequests", detail: "", status: 503, retryable: true, outcome });

export interface CallOptions extends Partial<Pick<Update, "sharing" | "signal" | "waitMsMax">> {
  readonly isolate?: number;
  /** Once true, none of the request's timers and responses arrive, as if even `waitUntil` had ended. */
  readonly hasVanished?: () => boolean;
  /** Runs when one of this caller's reads reaches the store. */
  readonly onRead?: () => undefined;
  /** Runs in place of each of this caller's writes, when it reaches the store. */
  readonly onWrite?: (apply: () => void) => void;
}

let keys = 0;

export class SimulatedKey<Value> {
  readonly world: Simulation;
  readonly counts = { reads: 0, writes: 0, polls: 0 };
  /** Time in which the isolates computed, so that every timer is late. */
  computedMs = 0;
  oneWayMs = () => 50;
  readonly #name = keys++;
  readonly #applied = new Set<WriteInDoubt>();
  #stored: StoredEntry | null = null;
  #ids = 0;

  constructor(seed = 1) {
    this.world = new Simulation(seed, setImmediate);
  }

  get value(): Value | null {
    return this.#stored && (decodeCopy(this.#stored.content, JSON_OR_BYTES) as Value);
  }

  set(value: Value): void {
    this.#stored = { content: encodeJson(value), version: `${this.#ids++}` };
  }

  update(change: (value: Value | null) => Value | Promise<Value>, options: CallOptions = {}) {
    const { isolate = 0, sharing = [], signal, waitMsMax = 10_000 } = options;
    const { hasVanished, onRead, onWrite = (apply) => apply() } = options;
    const { world, counts } = this;
    const inRequest = <Result>(work: Promise<Result>, abort?: AbortSignal) =>
      new Promise<Result>((resolve, reject) => {
        const unlisten = onAbort(abort, () => reject(abort?.reason));
        work.then(resolve, reject).finally(unlisten);
      }).finally(() => hasVanished?.() && new Promise(() => {}));
    const roundTrip = <Result>(atStore: () => Result) =>
      world
        .sleep(this.oneWayMs())
        .then(atStore)
        .finally(() => world.sleep(this.oneWayMs()));
    const runtime: UpdateRuntime = {
      clock: () => world.clock() + this.computedMs,
      random: world.random,
      keepAlive: (work) => work,
      isOwnLimit: ({ code }) => String(code) === "subrequests",
      pause(ms, abort) {
        counts.polls += 1;
        return inRequest(world.sleep(ms), abort).catch(() => {});
      },
    };
    const changeCopy: Update["change"] = async (content) => {
      const value = await change(content ? (decodeCopy(content, JSON_OR_BYTES) as Value) : null);
      return { value, content: encodeJson(value) };
    };
    return updateValue(runtime, {
      name: `${this.#name} ${isolate}`,
      sharing,
      signal,
      waitMsMax,
      read: () => {
        counts.reads += 1;
        return inRequest(
          roundTrip(() => onRead?.() ?? this.#stored),
          signal,
        );
      },
      change: (content) => inRequest(changeCopy(content)),
      write: (write, abort) => {
        counts.writes += 1;
        return inRequest(
          roundTrip(() => onWrite(() => this.#apply(write))),
          abort,
        );
      },
    });
  }

  /** Runs the calls to their end, and returns the value or error of each. */
  results(calls: readonly Promise<unknown>[]): Promise<unknown[]> {
    return this.world.run(Promise.all(calls.map((call) => call.catch((error) => error))));
  }

  #apply({ content, version, writeInDoubt }: ConditionalWrite): void {
    if (this.#applied.has(writeInDoubt)) return;
    if (version !== this.#stored?.version) throw CONFLICT;
    this.#applied.add(writeInDoubt);
    this.#stored = { content, version: `${this.#ids++}` };
  }
}
