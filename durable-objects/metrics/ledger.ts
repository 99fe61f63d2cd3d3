/**
 * @module
 * The ledger: all counter totals, and which batches they include. It lives in the hub's memory, and is stored as one
 * string.
 *
 * Invariants:
 * 1. A batch is added at most once. Each isolate numbers its batches and delivers them in order, so the latest sequence
 *    number identifies all batches that were added.
 * 2. Totals and sequence numbers are stored together, so after a restart it is known exactly which batches the totals
 *    include.
 */
import {
  addCounters,
  type Batch,
  type Counters,
  OVERFLOW_LABEL,
  SUBJECTS_MAX,
  type Totals,
} from "../../shared/protocols/metrics/totals.ts";
import { HealthState, type StoredHealthState } from "./health-state.ts";

/** The name of a deployment's only `MetricsHub` instance. */
export const METRICS_HUB_NAME = "metrics";

/**
 * How long the hub retains the sequence numbers of an inactive isolate. An isolate drops a batch much earlier
 * (`BATCH_RETENTION_MS`), so a batch is never resent after its number has been evicted.
 */
const SOURCE_RETENTION_MS = 60 * 60_000;

/** Maximum number of isolates to track. Beyond this, the least recently active isolates are evicted. */
export const SOURCES_MAX = 20_000;

/**
 * An isolate's progress: the sequence numbers of its last added batch and its last stored batch, and the time of its
 * last delivery.
 */
interface IsolateProgress {
  readonly added: number;
  readonly stored: number;
  readonly seenAtMs: number;
}

/** Format of the stored text. */
interface StoredLedger {
  readonly totals: Totals;
  readonly sources: readonly (readonly [source: string, added: number, seenAtMs: number])[];
  /** The health state, which a stored ledger may lack. */
  readonly watch?: StoredHealthState;
}

export class Ledger {
  /** The health state. It receives each batch exactly once, and is stored with the totals. */
  readonly watch: HealthState;
  readonly #totals = new Map<string, Counters>();
  /** Ordered from least to most recently active. */
  readonly #sources = new Map<string, IsolateProgress>();

  /** @param text the output of `store`, or null for an empty ledger */
  constructor(text: string | null) {
    const { totals = {}, sources = [], watch } = JSON.parse(text ?? "{}") as Partial<StoredLedger>;
    this.watch = new HealthState(watch);
    for (const [operation, counters] of Object.entries(totals))
      this.#totals.set(operation, counters);
    for (const [source, added, seenAtMs] of sources) {
      this.#sources.set(source, { added, stored: added, seenAtMs });
    }
  }

  get totals(): Totals {
    return Object.fromEntries(this.#totals);
  }

  /** Adds the batches that the ledger does not include yet, and returns whether there were any. */
  add({ source, earlier = [], ...last }: Omit<Batch, "canWait">, nowMs: number): boolean {
    const { added = 0, stored = 0 } = this.#sources.get(source) ?? {};
    const newBatches = [...earlier, last].filter((batch) => batch.sequence > added);
    for (const batch of newBatches) {
      this.addToTotals(batch.delta);
      this.watch.add(batch, nowMs);
    }
    this.#sources.delete(source);
    this.#sources.set(source, { added: Math.max(added, last.sequence), stored, seenAtMs: nowMs });
    return newBatches.length > 0;
  }

  /** Returns the sequence number of the isolate's last stored batch. */
  lastStoredSequence(source: string): number {
    return this.#sources.get(source)?.stored ?? 0;
  }

  /** Serializes the ledger and passes it to `write`. The ledger counts as stored unless `write` throws. */
  store(nowMs: number, write: (text: string) => void): void {
    for (const [source, { seenAtMs }] of this.#sources) {
      const isEvicted = seenAtMs <= nowMs - SOURCE_RETENTION_MS || this.#sources.size > SOURCES_MAX;
      if (isEvicted) this.#sources.delete(source);
    }
    const sources = [...this.#sources].map(
      ([source, { added, seenAtMs }]) => [source, added, seenAtMs] as const,
    );
    write(
      JSON.stringify({
        totals: this.totals,
        sources,
        watch: this.watch.stored,
      } satisfies StoredLedger),
    );
    for (const [source, { added, seenAtMs }] of this.#sources) {
      this.#sources.set(source, { added, stored: added, seenAtMs });
    }
  }

  addToTotals(delta: Totals): void {
    for (const [operation, counters] of Object.entries(delta)) {
      const isTrackable = this.#totals.has(operation) || this.#totals.size < SUBJECTS_MAX;
      const totalsKey = isTrackable ? operation : OVERFLOW_LABEL;
      this.#totals.set(totalsKey, addCounters(this.#totals.get(totalsKey) ?? {}, counters));
    }
  }
}
