/**
 * @module
 * Callers that use a few keys, each with its own session, and check every reply. Each key has only one writer, which
 * writes one value after another. A read must therefore return one of these values, and never one older than its
 * session has seen.
 */
import {
  type Fixture,
  type Isolate,
  newSession,
} from "../../../functions/sharding-replica/test/fixture.ts";
import { positionOf, type Value } from "./key-history.ts";

/** The number of keys, and of callers. */
export const KEYS = 3;

/** Calls back after pending events were handled: `setImmediate`. */
export type Defer = (next: () => void) => unknown;

interface Caller {
  readonly isolate: Isolate;
  isBusy: boolean;
}

/** A value expires immediately, during the test, or after it. */
const TTLS_MS = [1, 20, 60_000];

export class Callers {
  readonly #callers: readonly Caller[];
  readonly #fixture: Fixture;
  readonly #later: Defer;
  readonly #sleepers: (() => void)[] = [];
  #random: () => number = () => 0;
  #sessions = new Map<Caller, ReturnType<typeof newSession>>();
  /** The lowest position that a read may return, by caller and key. */
  #floors = new Map<string, number>();
  #keys: readonly string[] = [];
  #values: readonly Value[][] = [];
  #wrong: string | null = null;
  #written = 0;

  constructor(fixture: Fixture, later: Defer) {
    this.#fixture = fixture;
    this.#later = later;
    this.#callers = Array.from({ length: KEYS }, () => ({
      isolate: fixture.isolate(),
      isBusy: false,
    }));
  }

  begin(keys: readonly string[], random: () => number): this {
    this.#keys = keys;
    this.#values = keys.map(() => [{ text: null, ttlMs: null, startedAtMs: 0, writtenAtMs: 0 }]);
    this.#random = random;
    this.#sessions = new Map(this.#callers.map((caller) => [caller, newSession()]));
    this.#floors = new Map();
    this.#wrong = null;
    return this;
  }

  /** Sleeps until the next `turn`, however long that takes. */
  sleep(_ms: number): Promise<void> {
    return new Promise((wake) => this.#sleepers.push(wake));
  }

  /** Starts requests of some callers. Returns when each has its reply or waits for the directory. */
  async turn(starts: number): Promise<void> {
    for (const wake of this.#sleepers.splice(0)) wake();
    for (let start = 0; start < starts; start += 1) {
      const index = Math.floor(this.#random() * KEYS);
      const caller = this.#callers[index];
      if (caller === undefined || caller.isBusy) continue;
      caller.isBusy = true;
      void this.#ask(caller, index)
        .catch((error: unknown) => {
          this.#wrong ??= `a call failed: ${String(error)}`;
        })
        .finally(() => {
          caller.isBusy = false;
        });
    }
    const busy = () => this.#callers.filter(({ isBusy }) => isBusy).length;
    while (busy() > this.#sleepers.length) {
      await new Promise<void>((next) => this.#later(next));
    }
  }

  /** Finishes all requests, then reads every key with a new map. Returns the first error. */
  async end(): Promise<string | null> {
    while (this.#callers.some(({ isBusy }) => isBusy)) await this.turn(0);
    const isolate = this.#fixture.isolate();
    for (const [index, key] of this.#keys.entries()) {
      const values = this.#values[index] ?? [];
      const startedAtMs = Date.now();
      const text = await isolate.textOf(newSession(), key, "primary");
      const shown = { text, startedAtMs, endedAtMs: Date.now() };
      if (positionOf(values, values.length - 1, shown) === null) {
        this.#wrong ??= `${key} is ${text} at the end, not ${values.at(-1)?.text}`;
      }
    }
    return this.#wrong;
  }

  async #ask(caller: Caller, index: number): Promise<void> {
    const seededRandom = this.#random();
    if (seededRandom >= 0.6) await this.#read(caller, Math.floor(this.#random() * KEYS));
    else if (seededRandom < 0.2) await this.#write(caller, index, null);
    else {
      const ttlMs =
        seededRandom < 0.4 ? null : (TTLS_MS[Math.floor(seededRandom * 1_000) % 3] ?? null);
      await this.#write(caller, index, `v${++this.#written}`, ttlMs);
    }
  }

  async #write(
    caller: Caller,
    index: number,
    text: string | null,
    ttlMs: number | null = null,
  ): Promise<void> {
    const key = this.#keys[index] ?? "";
    const values = this.#values[index] ?? [];
    const session = this.#sessions.get(caller) ?? newSession();
    const value = { text, ttlMs, startedAtMs: Date.now(), writtenAtMs: Number.POSITIVE_INFINITY };
    values.push(value);
    const at = values.length - 1;
    const { isolate } = caller;
    const written = await (text === null
      ? isolate.delete(session, key)
      : isolate.put(session, key, text, { ttlMs: ttlMs ?? undefined }));
    value.writtenAtMs = Date.now();
    if (written.kind !== "decided") this.#wrong ??= `a write of ${key} was ${written.kind}`;
    this.#raise(caller, index, at);
  }

  async #read(caller: Caller, index: number): Promise<void> {
    const key = this.#keys[index] ?? "";
    const session = this.#sessions.get(caller) ?? newSession();
    const floor = this.#floors.get(this.#name(caller, index)) ?? 0;
    const from = this.#random() < 0.5 ? "replica" : "primary";
    const startedAtMs = Date.now();
    const text = await caller.isolate.textOf(session, key, from);
    const shown = { text, startedAtMs, endedAtMs: Date.now() };
    const at = positionOf(this.#values[index] ?? [], floor, shown);
    if (at === null) this.#wrong ??= `${key} shows ${text} after its write ${floor}`;
    else this.#raise(caller, index, at);
  }

  #raise(caller: Caller, index: number, at: number): void {
    const name = this.#name(caller, index);
    this.#floors.set(name, Math.max(this.#floors.get(name) ?? 0, at));
  }

  #name(caller: Caller, index: number): string {
    return `${this.#callers.indexOf(caller)} ${index}`;
  }
}
