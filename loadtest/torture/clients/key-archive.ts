/**
 * @module
 * Retires keys that the clients no longer use. Each is read once more and checked. Only enough history is retained to
 * check a final read at the end of the run, which detects lost acknowledged writes.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { forEachConcurrently } from "../../../shared/kernel/for-each-concurrently.ts";
import { checkKey, type KeyHistory, reduceHistory } from "../checks/check-key.ts";
import type { Tally } from "../run-totals.ts";
import { LiveKey } from "./live-key.ts";
import type { RetryingClient } from "./retrying-client.ts";

export interface ArchiveSettings {
  readonly reader: RetryingClient;
  readonly clock: () => number;
  readonly tally: Tally;
  /** When this signal aborts, failed reads are no longer retried. */
  readonly giveUp: AbortSignal;
}

const REREAD_PAUSE_MS = 200;
/** Maximum number of keys that are read back at the end. A longer run drops its oldest keys. */
const ARCHIVED_KEYS_MAX = 100_000;

export class KeyArchive {
  readonly #settings: ArchiveSettings;
  readonly #archived = new Map<string, KeyHistory>();
  readonly #pendingChecks = new Set<Promise<void>>();

  constructor(settings: ArchiveSettings) {
    this.#settings = settings;
  }

  /** Archives a key that clients no longer use. */
  take(key: LiveKey): void {
    const pendingCheck = this.#checkAndArchive(key).finally(() =>
      this.#pendingChecks.delete(pendingCheck),
    );
    this.#pendingChecks.add(pendingCheck);
  }

  /** Resolves when every key archived so far has been checked. */
  async settled(): Promise<void> {
    await Promise.all(this.#pendingChecks);
  }

  /** Reads every archived key once more and checks the result. */
  async readBack(readersMax: number): Promise<void> {
    const { tally, clock } = this.#settings;
    await forEachConcurrently(
      this.#archived,
      readersMax,
      async ([name, { operations, ...history }]) => {
        const key = new LiveKey(name, "plain", { clock, lateMs: 0 });
        if (!(await this.#read(key))) return;
        const all = [...operations, ...key.history().operations];
        tally.readBack(checkKey({ ...history, operations: all }));
      },
    );
  }

  async #checkAndArchive(key: LiveKey): Promise<void> {
    const { tally } = this.#settings;
    const isRead = await this.#read(key);
    const history = key.history();
    const result = checkKey(history);
    tally.judged(result, history.operations.length);
    tally.availability.forget(key.name);
    const last = history.operations.at(-1);
    if (!isRead || last === undefined || result.kind === "violation") return;
    this.#archived.set(key.name, reduceHistory(history, last));
    const [first] = this.#archived.keys();
    if (this.#archived.size > ARCHIVED_KEYS_MAX && first !== undefined)
      this.#archived.delete(first);
  }

  /** Retries a read until it succeeds. Returns false if `giveUp` aborts first. */
  async #read(key: LiveKey): Promise<boolean> {
    const { reader, giveUp, tally } = this.#settings;
    for (;;) {
      const { kind } = await reader.call(key, { kind: "read" });
      if (kind === "answered") return true;
      if (giveUp.aborted) break;
      await sleep(REREAD_PAUSE_MS);
    }
    tally.keysUnread += 1;
    return false;
  }
}
