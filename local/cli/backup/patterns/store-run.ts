/** @module One run of an import into one store. It keeps the store's marker up to date (see `import-marker.ts`). */
import { randomUUID } from "node:crypto";
import {
  type ImportMode,
  KEPT_KEYS_MAX,
} from "../../../../shared/protocols/records/store-import.ts";
import { sequenceAt } from "../../../../shared/protocols/records/store-sequence.ts";
import { ServiceFailed, type ServiceResult } from "../pattern-adapter.ts";
import type { TargetClient } from "../target-client.ts";

/** What a store's marker says about its latest import. */
export type EarlierImport = NonNullable<Awaited<ReturnType<StoreRun["beginIfNew"]>>["earlier"]>;

interface RunOptions {
  readonly store: string;
  /** A hash that identifies what is imported. */
  readonly source: string;
  readonly mode: ImportMode;
}

interface Resumed {
  readonly startedAtMs: number;
  readonly lines: number;
  readonly keptKeys: readonly string[];
}

/** Its methods throw `ServiceFailed`. */
export class StoreRun {
  /** The keys of the file that the store already had. */
  readonly keptKeys = new Set<string>();
  /** Those of them that were written after the import began. */
  readonly racedKeys = new Set<string>();
  readonly source: string;
  /** False as long as the target has rejected every request to begin. */
  mayHaveBegun = false;
  readonly #client: TargetClient;
  readonly #options: RunOptions;
  readonly #id = randomUUID();
  #firstVersion = 0;

  constructor(client: TargetClient, options: RunOptions) {
    this.#client = client;
    this.#options = options;
    this.source = options.source;
  }

  /** Begins only if the target has never had the store, and otherwise says what it knows about it. */
  beginIfNew() {
    return this.#begin({ ifNew: true });
  }

  /** Begins whatever the store holds. */
  async begin(resumed?: Resumed): Promise<void> {
    for (const key of resumed?.keptKeys ?? []) this.racedKeys.add(key);
    const fields = resumed && { startedAtMs: resumed.startedAtMs, lines: resumed.lines };
    if ((await this.#begin({ ...fields })).kind !== "begun")
      throw new Error("The store was just erased, and rejects writes for two minutes.");
  }

  /** @param version the live value's version, if it is known */
  noteKept(key: string, version = Infinity): void {
    this.keptKeys.add(key);
    // Other modes begin in an empty store.
    const isOlder = this.#options.mode === "merge" && version < this.#firstVersion;
    if (!isOlder) this.racedKeys.add(key);
  }

  /** Returns what a batch carries that completes the first `lines` lines. */
  progressAt(lines: number) {
    return {
      run: this.#id,
      lines,
      keptKeys: this.racedKeys.values().take(KEPT_KEYS_MAX).toArray(),
    };
  }

  /** Resumes the store's timers. */
  complete(): Promise<void> {
    return endImport(this.#client, this.#options.store, { run: this.#id });
  }

  async #begin(fields: { ifNew?: boolean; startedAtMs?: number; lines?: number }) {
    const { store, source, mode } = this.#options;
    const { data, error } = await this.#client.request("PUT /bloom-sstable/stores/{store}/import", {
      path: { store },
      body: { ...this.progressAt(0), source, mode, ...fields },
    });
    this.mayHaveBegun ||= data !== undefined || error.outcome === "unknown";
    if (data === undefined) throw toFailure(error);
    this.#firstVersion = sequenceAt(data.startedAtMs ?? 0, 0);
    return data;
  }
}

/** Resumes the timers of a store that is known to be whole. @throws ServiceFailed */
export const endAnyImport = (client: TargetClient, store: string): Promise<void> =>
  endImport(client, store, {});

async function endImport(client: TargetClient, store: string, query: { run?: string }) {
  const { error } = await client.request("DELETE /bloom-sstable/stores/{store}/import", {
    path: { store },
    query,
  });
  if (error !== undefined) throw toFailure(error);
}

/** For the routes that only `export` and `import` call. */
export function toFailure(error: ServiceResult["error"]): ServiceFailed {
  if (error?.code !== "no_such_endpoint") return new ServiceFailed(error);
  const detail = "The target runs an older version than this command. Deploy this version first.";
  return new ServiceFailed({ ...error, detail });
}
