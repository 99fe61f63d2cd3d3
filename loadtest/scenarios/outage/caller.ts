/** @module Calls one pattern at a steady rate, and keeps track of the writes that it acknowledged. */

import { setTimeout as sleep } from "node:timers/promises";
import { createClient } from "../../../shared/client/browser.ts";
import { KvError } from "../../../shared/client/problem.ts";
import { forEachConcurrently } from "../../../shared/kernel/for-each-concurrently.ts";
import { seededRandom } from "../../../shared/kernel/seeded-random.ts";
import type { OutageSeries } from "./record.ts";
import { FAILED_OPEN, type Subject, type Workload } from "./workloads.ts";

export interface Schedule {
  /** The time of the first call, on the clock of `performance.now()`. */
  readonly startMs: number;
  readonly perSecond: number;
  readonly hasMore: () => boolean;
}

export interface CallerSettings {
  readonly url: string;
  readonly key: string;
  readonly seed: number;
  readonly signal: AbortSignal;
}

type Timings = Pick<OutageSeries, "ms" | "failed" | "lateMs">;
type Findings = Pick<
  OutageSeries,
  "wrongResults" | "failedOpen" | "checkedWrites" | "lostWrites" | "unreadableWrites"
>;

const READ_BACK_CONCURRENCY = 16;

export class Caller {
  readonly #workload: Workload;
  readonly #random: () => number;
  readonly #signal: AbortSignal;
  /** A write whose outcome is unknown is not listed, so it counts neither as kept nor as lost. */
  readonly #acknowledged: string[] = [];
  #writes = 0;
  #wrongResults = 0;
  #failedOpen = 0;

  constructor(subject: Subject, { url, key, seed, signal }: CallerSettings) {
    const reportWrongResult = () => {
      this.#wrongResults += 1;
    };
    const kv = createClient({ url, key });
    this.#workload = subject.createWorkload({ kv, url, key, signal, reportWrongResult });
    this.#random = seededRandom(seed);
    this.#signal = signal;
  }

  /** Stores the first data and reads it, which also warms up the Worker and fills the cache. */
  async warmUp(writes: number): Promise<void> {
    for (let done = 0; done < writes; done += 1) await this.#write();
    for (const id of this.#acknowledged) await this.#read(id);
  }

  /** An open loop: each call starts on schedule, however many earlier ones are waiting. Resolves when all have ended. */
  async measure({ startMs, perSecond, hasMore }: Schedule): Promise<Timings> {
    const failed: Timings["failed"] = {};
    const durations: Promise<number>[] = [];
    let lateMs = 0;
    for (let index = 0; hasMore(); index += 1) {
      const dueMs = startMs + (index * 1_000) / perSecond;
      const elapsedMs = () => Math.round((performance.now() - dueMs) * 10) / 10;
      // A timer may fire slightly early.
      while (performance.now() < dueMs) await sleep(Math.max(1, dueMs - performance.now()));
      this.#signal.throwIfAborted();
      lateMs = Math.max(lateMs, elapsedMs());
      const ended = this.#call().catch((error: Error) => {
        const code = error instanceof KvError ? error.code : error.name;
        failed[code] ??= [];
        failed[code].push(index);
      });
      durations.push(ended.then(elapsedMs));
    }
    return { ms: await Promise.all(durations), failed, lateMs };
  }

  async readBack(): Promise<Findings> {
    const { read, listStored } = this.#workload;
    const ids = read || listStored ? this.#acknowledged : [];
    let lostWrites = 0;
    let unreadableWrites = 0;
    if (listStored) {
      const stored = await listStored().catch(() => null);
      if (stored === null) unreadableWrites = ids.length;
      else lostWrites = ids.filter((id) => !stored.has(id)).length;
    } else if (read) {
      // A fixed rate would overload a busy machine, and leave the writes unchecked.
      await forEachConcurrently(ids, READ_BACK_CONCURRENCY, async (id) => {
        const isStored = await read(id).catch(() => null);
        if (isStored === null) unreadableWrites += 1;
        else if (!isStored) lostWrites += 1;
      });
    }
    const counts = { wrongResults: this.#wrongResults, failedOpen: this.#failedOpen };
    return { ...counts, checkedWrites: ids.length, lostWrites, unreadableWrites };
  }

  #call(): Promise<void> {
    const isWrite = this.#random() < this.#workload.writeShare;
    const id = this.#acknowledged[Math.floor(this.#random() * this.#acknowledged.length)];
    return isWrite || id === undefined ? this.#write() : this.#read(id);
  }

  async #write(): Promise<void> {
    this.#writes += 1;
    const id = `id-${this.#writes}`;
    try {
      if ((await this.#workload.write(id)) === FAILED_OPEN) this.#failedOpen += 1;
      else this.#acknowledged.push(id);
    } catch (error) {
      if (error instanceof KvError && error.outcome === "applied") this.#acknowledged.push(id);
      throw error;
    }
  }

  async #read(id: string): Promise<void> {
    if ((await this.#workload.read?.(id)) === false) this.#wrongResults += 1;
  }
}
