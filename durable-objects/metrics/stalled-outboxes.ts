/**
 * @module
 * Keeps the alert `outbox_stalled` on between the retries of a stuck outbox, which are further apart than an alert lasts.
 * A lane counts as stalled until it reports a send, or misses its next retry, as it does if its store was destroyed.
 */

import type {
  OngoingFailure,
  OutboxSignal,
} from "../../shared/protocols/metrics/health-signals.ts";
import { RETRY_MS_MAX } from "../../shared/protocols/outbox/topic-sender.ts";

const STALLED_FOR_MS = RETRY_MS_MAX + 2 * 60_000;
const LANES_MAX = 100;
/** Stands for the lanes beyond `LANES_MAX`. No send ends it. */
const OTHER_LANES = "";

/** When each stalled lane first and last failed. */
export type StalledLanes = Map<string, { readonly firstMs: number; readonly lastMs: number }>;

export function noteOutbox(lanes: StalledLanes, signal: OutboxSignal, nowMs: number): void {
  const name = `${signal.of}/${signal.laneId}`;
  dropExpired(lanes, nowMs);
  if (!signal.isStalled) {
    lanes.delete(name);
    return;
  }
  const key = lanes.has(name) || lanes.size < LANES_MAX ? name : OTHER_LANES;
  lanes.set(key, { firstMs: lanes.get(key)?.firstMs ?? nowMs, lastMs: nowMs });
}

/** Adds the alert to the failures while a lane is stalled. */
export function withStalledOutboxes(
  failing: readonly OngoingFailure[],
  lanes: StalledLanes,
  nowMs: number,
): readonly OngoingFailure[] {
  dropExpired(lanes, nowMs);
  if (lanes.size === 0) return failing;
  const cause = "outbox_stalled";
  const forMs = nowMs - Math.min(...[...lanes.values()].map(({ firstMs }) => firstMs));
  const others = failing.filter((failure) => failure.cause !== cause);
  return [...others, { pattern: "bloom-sstable", cause, forMs, isAlarm: true }];
}

function dropExpired(lanes: StalledLanes, nowMs: number): void {
  for (const [name, { lastMs }] of lanes) if (nowMs - lastMs >= STALLED_FOR_MS) lanes.delete(name);
}
