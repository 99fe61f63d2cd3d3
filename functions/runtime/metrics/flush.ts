/**
 * @module
 * Schedules the delivery of an isolate's counts to the hub: at most once every `FLUSH_INTERVAL_MS`, after a response has
 * been sent.
 *
 * The first request that counts something schedules a flush in its own `waitUntil`, and later requests do nothing until
 * that flush runs. The hub may hold the counts in memory while traffic continues. If no request follows for
 * `FLUSH_INTERVAL_MS`, a final flush makes the hub store them, before it is evicted after 10 s without a call.
 */

import { exponentialDelayMs } from "../../../shared/kernel/backoff.ts";
import type { Clock, Sleep } from "../../../shared/kernel/time.ts";
import type { Batch } from "../../../shared/protocols/metrics/totals.ts";
import type { DeliveryQueue } from "./delivery.ts";

/**
 * The interval between flushes. It must be well below the 10 s after which an idle hub is evicted, so that the final
 * flush arrives in time.
 */
const FLUSH_INTERVAL_MS = 5_000;

/** The maximum backoff after failures. The platform cancels background work 30 s after the response. */
const FLUSH_INTERVAL_MS_MAX = 15_000;

/**
 * A scheduled flush never runs if the platform cancels its request. Once a flush is overdue by this long, another can
 * be scheduled.
 */
const OVERDUE_GRACE_MS = 5_000;

/** The part of the hub that a flush needs. */
export interface BatchSink {
  /** Returns the sequence number up to which batches are stored. */
  add(batch: Batch): Promise<number>;
}

export interface MetricsFlush {
  /** Schedules a flush unless one is already scheduled. Call this after counting. */
  plan(waitUntil: (work: Promise<unknown>) => void): void;
  /** Delivers all counts immediately. Errors from the hub are rethrown. */
  now(): Promise<void>;
}

export interface FlushParts {
  readonly delivery: DeliveryQueue;
  /** Returns a fresh stub for each flush, because a stub that has thrown may stay broken. */
  readonly sink: () => BatchSink;
  readonly clock: Clock;
  readonly sleep: Sleep;
}

export function metricsFlush({ delivery, sink, clock, sleep }: FlushParts): MetricsFlush {
  let scheduledUntilMs = 0;
  let latestScheduleId = 0;
  let failures = 0;

  const send = async (isLast: boolean) => {
    const batch = delivery.next(clock());
    if (batch === null) return;
    const stored = await sink().add(isLast ? { ...batch, canWait: false } : batch);
    delivery.stored(stored);
  };

  const trySend = async (isLast: boolean) => {
    try {
      await send(isLast);
      failures = 0;
    } catch {
      failures += 1;
    }
  };

  const flushAfterDelay = async (delayMs: number, scheduleId: number) => {
    await sleep(delayMs);
    scheduledUntilMs = 0;
    await trySend(false);
    if (delivery.isAllStored) return;
    await sleep(FLUSH_INTERVAL_MS);
    if (latestScheduleId === scheduleId) await trySend(true);
  };

  return {
    now: () => send(false),
    plan(waitUntil) {
      const nowMs = clock();
      if (nowMs < scheduledUntilMs) return;
      const delayMs = exponentialDelayMs(failures, {
        firstMs: FLUSH_INTERVAL_MS,
        maxMs: FLUSH_INTERVAL_MS_MAX,
      });
      scheduledUntilMs = nowMs + delayMs + OVERDUE_GRACE_MS;
      latestScheduleId += 1;
      waitUntil(flushAfterDelay(delayMs, latestScheduleId));
    },
  };
}
