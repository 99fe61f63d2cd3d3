/**
 * @module
 * When an isolate sends its counts to the hub: at most once in `FLUSH_EVERY_MS`, after a reply has left.
 *
 * The first request that counts something plans a flush in its own `waitUntil`. Requests until then do nothing. The hub may
 * keep the counts in memory while requests go on. If none follows for `FLUSH_EVERY_MS`, a last flush makes the hub store
 * them, before it is removed from memory after 10 s without a call.
 */

import { exponentialDelayMs } from "../../../shared/kernel/backoff.ts";
import type { Clock, Sleep } from "../../../shared/kernel/time.ts";
import type { Batch } from "../../../shared/protocols/metrics/totals.ts";
import type { Delivery } from "./delivery.ts";

/** The last flush must come well within 10 s after the one before it. */
const FLUSH_EVERY_MS = 5_000;

/** After failures. The platform ends work after a reply at 30 s. */
const FLUSH_EVERY_MS_MAX = 15_000;

/** A flush whose request was cut off by the platform never runs; after this long another one is planned. */
const PLAN_KEPT_MS = 5_000;

/** The part of the hub that a flush needs. */
export interface BatchSink {
  /** Returns up to which number the batches are stored. A hub of an earlier version returns nothing: all are. */
  add(batch: Batch): Promise<number | undefined>;
}

export interface MetricsFlush {
  /** Plans a flush unless one is planned. Call it after counting. */
  plan(waitUntil: (work: Promise<unknown>) => void): void;
  /** Delivers now what has been counted until now. @throws whatever the hub threw */
  now(): Promise<void>;
}

export interface FlushParts {
  readonly delivery: Delivery;
  /** A fresh stub for each flush: one that threw may stay broken. */
  readonly sink: () => BatchSink;
  readonly clock: Clock;
  readonly sleep: Sleep;
}

export function metricsFlush({ delivery, sink, clock, sleep }: FlushParts): MetricsFlush {
  let plannedUntilMs = 0;
  let plans = 0;
  let failures = 0;

  const send = async (isLast: boolean) => {
    const batch = delivery.next(clock());
    if (batch === null) return;
    const stored = await sink().add(isLast ? { ...batch, canWait: false } : batch);
    delivery.stored(stored ?? batch.sequence);
  };

  const attempt = async (isLast: boolean) => {
    try {
      await send(isLast);
      failures = 0;
    } catch {
      failures += 1;
    }
  };

  const later = async (delayMs: number, plan: number) => {
    await sleep(delayMs);
    plannedUntilMs = 0;
    await attempt(false);
    if (delivery.isAllStored) return;
    await sleep(FLUSH_EVERY_MS);
    if (plans === plan) await attempt(true);
  };

  return {
    now: () => send(false),
    plan(waitUntil) {
      const nowMs = clock();
      if (nowMs < plannedUntilMs) return;
      const delayMs = exponentialDelayMs(failures, {
        firstMs: FLUSH_EVERY_MS,
        maxMs: FLUSH_EVERY_MS_MAX,
      });
      plannedUntilMs = nowMs + delayMs + PLAN_KEPT_MS;
      plans += 1;
      waitUntil(later(delayMs, plans));
    },
  };
}
