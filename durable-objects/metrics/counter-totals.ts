/**
 * @module
 * All counts, and which batches they contain. It lives in the hub's memory, and is stored as one text.
 *
 * Invariants:
 *
 * 1. A batch is added at most once. Each isolate numbers its batches and delivers them in order, so the last number
 *    says which ones were added.
 * 2. Totals and numbers are stored together. So a hub that was restarted knows exactly what its totals contain.
 */
import {
  addCounters,
  type Batch,
  type Counters,
  OTHER,
  SUBJECTS_MAX,
  type Totals,
} from "../../shared/protocols/metrics/totals.ts";
import { HealthState, type StoredWatch } from "./health-state.ts";

/** The one object of the class that a deployment uses. */
export const METRICS_HUB_NAME = "metrics";

/**
 * How long the hub remembers the batch numbers of a silent isolate. An isolate gives a batch up long
 * before (`BATCH_KEPT_MS`), so nothing that is forgotten here is ever sent again.
 */
const SOURCE_KEPT_MS = 60 * 60_000;

/** Isolates whose numbers are remembered. Beyond it, those that were silent longest are forgotten. */
export const SOURCES_MAX = 20_000;

/** An isolate: the number of its last batch, the number of the last one that is stored, and when it delivered. */
interface Source {
  readonly added: number;
  readonly stored: number;
  readonly seenAtMs: number;
}

/** Format of the stored text. */
interface Stored {
  readonly totals: Totals;
  readonly sources: readonly (readonly [source: string, added: number, seenAtMs: number])[];
  /** Earlier versions neither write nor read it. */
  readonly watch?: StoredWatch;
}

export class Ledger {
  /** Gets each batch once, and is stored with the totals. */
  readonly watch: HealthState;
  readonly #totals = new Map<string, Counters>();
  /** The one that delivered last is the last. */
  readonly #sources = new Map<string, Source>();

  /** @param text what `store` has written, or null for an empty ledger */
  constructor(text: string | null) {
    const { totals = {}, sources = [], watch } = JSON.parse(text ?? "{}") as Partial<Stored>;
    this.watch = new HealthState(watch);
    for (const [subject, counters] of Object.entries(totals)) this.#totals.set(subject, counters);
    for (const [source, added, seenAtMs] of sources) {
      this.#sources.set(source, { added, stored: added, seenAtMs });
    }
  }

  get totals(): Totals {
    return Object.fromEntries(this.#totals);
  }

  /** Adds those of the isolate's batches that it does not contain yet. Returns whether there were any. */
  add({ source, earlier = [], ...last }: Omit<Batch, "canWait">, nowMs: number): boolean {
    const { added = 0, stored = 0 } = this.#sources.get(source) ?? {};
    const news = [...earlier, last].filter((batch) => batch.sequence > added);
    for (const batch of news) {
      this.#raise(batch.delta);
      this.watch.add(batch, nowMs);
    }
    this.#sources.delete(source);
    this.#sources.set(source, { added: Math.max(added, last.sequence), stored, seenAtMs: nowMs });
    return news.length > 0;
  }

  /** Adds what an earlier version has counted, and the numbers of the batches in it. */
  takeOver(
    { totals, added }: { readonly totals: Totals; readonly added: ReadonlyMap<string, number> },
    nowMs: number,
  ): void {
    this.#raise(totals);
    for (const [source, sequence] of added) this.add({ source, sequence, delta: {} }, nowMs);
  }

  /** The number of the isolate's last batch that is stored. */
  storedOf(source: string): number {
    return this.#sources.get(source)?.stored ?? 0;
  }

  /** Gives the whole ledger to `write` as text. It counts as stored unless `write` throws. */
  store(nowMs: number, write: (text: string) => void): void {
    for (const [source, { seenAtMs }] of this.#sources) {
      const isForgotten = seenAtMs <= nowMs - SOURCE_KEPT_MS || this.#sources.size > SOURCES_MAX;
      if (isForgotten) this.#sources.delete(source);
    }
    const sources = [...this.#sources].map(
      ([source, { added, seenAtMs }]) => [source, added, seenAtMs] as const,
    );
    write(
      JSON.stringify({ totals: this.totals, sources, watch: this.watch.stored } satisfies Stored),
    );
    for (const [source, { added, seenAtMs }] of this.#sources) {
      this.#sources.set(source, { added, stored: added, seenAtMs });
    }
  }

  #raise(delta: Totals): void {
    for (const [subject, counters] of Object.entries(delta)) {
      const isKnown = this.#totals.has(subject) || this.#totals.size < SUBJECTS_MAX;
      const counted = isKnown ? subject : OTHER;
      this.#totals.set(counted, addCounters(this.#totals.get(counted) ?? {}, counters));
    }
  }
}
