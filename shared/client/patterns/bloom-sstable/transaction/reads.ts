/**
 * @module
 * What one attempt of a transaction has read. Each request asks for the earlier keys again, in the same snapshot as the
 * new ones, so everything that the function has seen was true at one moment: that of the latest request.
 *
 * A key that was missing, and has since been created and deleted again, counts as unchanged. That is serializable,
 * because the function would read the same now.
 */
import { fromBase64 } from "../../../../kernel/encoding/base64.ts";
import { badOption } from "../../../methods/unknown-options.ts";
import type { Content } from "../../key-value/value-codec.ts";

/** The most keys that `mget` reads from one snapshot. */
const KEYS_MAX = 100;

/** An item of `mget`. Its status is 404 if the key is missing, and 413 if only its version fit into the response. */
interface SnapshotItem {
  readonly status: number;
  readonly version?: string | undefined;
  readonly contentType?: string | undefined;
  readonly valueBase64?: string | undefined;
  readonly expiresInMs?: number | undefined;
}

export type ReadSnapshot = (keys: readonly string[]) => Promise<readonly SnapshotItem[]>;

export interface ReadEntry {
  readonly version: string;
  readonly content: Content<Uint8Array<ArrayBuffer>>;
  /** By the client's clock. */
  readonly expiresAtMs: number | undefined;
}

/** A missing key has null. */
export type ReadEntries = ReadonlyMap<string, ReadEntry | null>;

export class Reads {
  /** Set once a key is known to differ from what the function has seen. */
  changedKey: string | undefined;
  readonly entries: Map<string, ReadEntry | null> = new Map();
  readonly #readSnapshot: ReadSnapshot;
  readonly #clock: () => number;
  #wanted = new Set<string>();
  #requests: Promise<void> = Promise.resolve();

  constructor(readSnapshot: ReadSnapshot, clock: () => number) {
    this.#readSnapshot = readSnapshot;
    this.#clock = clock;
  }

  /** Adds the keys to `entries`, with one request at a time. After one has failed, it always rejects. */
  load(keys: readonly string[]): Promise<void> {
    const wanted = new Set([...this.#wanted, ...keys]);
    if (wanted.size > KEYS_MAX) {
      throw badOption(
        `A transaction can read at most ${KEYS_MAX} keys. Split it, or keep a total in a counter.`,
      );
    }
    this.#wanted = wanted;
    this.#requests = this.#requests.then(() => this.#loadWanted());
    return this.#requests;
  }

  async #loadWanted(): Promise<void> {
    const added = [...this.#wanted].filter((key) => !this.entries.has(key));
    if (added.length === 0) return;
    // New keys go first, because the last values are cut if the response is full.
    const keys = [...added, ...this.entries.keys()];
    const items = await this.#readSnapshot(keys);
    this.changedKey = keys.find(
      (key, index) =>
        index >= added.length && this.entries.get(key)?.version !== items[index]?.version,
    );
    if (this.changedKey !== undefined)
      throw new Error("A key that the transaction has read has changed, so it will run again.");
    for (const [index, key] of added.entries()) this.entries.set(key, this.#toEntry(items[index]));
  }

  #toEntry(item: SnapshotItem | undefined): ReadEntry | null {
    if (item?.status === 404) return null;
    if (item?.status !== 200)
      throw badOption("A transaction can read about 3 MiB at once. Read fewer keys at a time.");
    const { version = "", valueBase64 = "", contentType = "", expiresInMs } = item;
    return {
      version,
      content: { body: fromBase64(valueBase64), contentType },
      expiresAtMs: expiresInMs === undefined ? undefined : this.#clock() + expiresInMs,
    };
  }
}
