/**
 * @module
 * Queues an isolate's counts and health signals (the `signs` field of a batch) for delivery to the hub, and retains
 * them until the hub has stored them.
 *
 * Invariants:
 * 1. Each count belongs to one batch with one sequence number. Every delivery contains all batches that are not yet
 *    confirmed as stored, and the hub ignores duplicates. A delivery may therefore be lost or arrive twice, and a
 *    restarted hub misses nothing.
 * 2. A batch that is still unconfirmed after `BATCH_RETENTION_MS` is dropped and counted as lost, because by then the
 *    hub may have forgotten which sequence numbers it has seen. Counts may be lost, but never doubled.
 */
import type { Batch, CounterBatch } from "../../../shared/protocols/metrics/totals.ts";
import type { MetricsRegistry } from "./registry.ts";

/**
 * How long an unconfirmed batch is resent. This is well below the time for which the hub remembers sequence numbers
 * (`SOURCE_RETENTION_MS`).
 */
export const BATCH_RETENTION_MS = 10 * 60_000;

/**
 * The maximum number of unconfirmed batches. At this limit, a delivery sets `canWait` to false, which makes the hub
 * write the batches to storage before it responds. Meanwhile, new counts stay in the registry.
 */
export const BATCHES_MAX = 30;

/** The subject (the name that counts are grouped by) for counts that belong to no operation. */
const METRICS_SUBJECT = "metrics";

export interface DeliveryQueue {
  /** Returns the next delivery, or null if there are no new counts and everything is stored. */
  next(nowMs: number): Batch | null;
  /** Records that the hub has stored all batches up to this sequence number. */
  stored(sequence: number): void;
  readonly isAllStored: boolean;
}

export function createDeliveryQueue(source: string, registry: MetricsRegistry): DeliveryQueue {
  let sequence = 0;
  let pendingBatches: { readonly batch: CounterBatch; readonly sinceMs: number }[] = [];
  let isFull = false;
  return {
    next(nowMs) {
      const retained = pendingBatches.filter(({ sinceMs }) => nowMs - sinceMs < BATCH_RETENTION_MS);
      const lostCount = pendingBatches.length - retained.length;
      if (lostCount > 0) registry.countEvent(METRICS_SUBJECT, "batches_lost", lostCount);
      pendingBatches = retained;
      isFull = pendingBatches.length >= BATCHES_MAX;
      const delta = isFull ? null : registry.drain();
      const healthSignals = isFull ? [] : registry.drainSigns();
      if (delta !== null || healthSignals.length > 0) {
        sequence += 1;
        const batch = {
          sequence,
          delta: delta ?? {},
          ...(healthSignals.length > 0 ? { signs: healthSignals } : {}),
        };
        pendingBatches.push({ batch, sinceMs: nowMs });
      }
      const batches = pendingBatches.map(({ batch }) => batch);
      const last = batches.pop();
      if (last === undefined) return null;
      return { source, ...last, earlier: batches, canWait: pendingBatches.length < BATCHES_MAX };
    },
    stored(lastStoredSequence) {
      pendingBatches = pendingBatches.filter(({ batch }) => batch.sequence > lastStoredSequence);
    },
    get isAllStored() {
      // If the last delivery was full, more counts may be waiting in the registry.
      return pendingBatches.length === 0 && !isFull;
    },
  };
}
