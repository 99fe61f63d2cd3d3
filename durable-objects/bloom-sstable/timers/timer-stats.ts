/** @module Describes a store's timers for its stats, from a bounded number of rows. */
import { textOfKey } from "../table/byte-key.ts";
import type { TimerRow, TimerRows } from "./timer-rows.ts";

/** A timer keeps repeating once it was sent this often, which takes 105 minutes. */
export const REPEATING_SENDS = 4;
/** Each count ends here, because every row that it reads is billed. */
const COUNT_MAX = 1_000;
const MOST_SENT_MAX = 10;

interface ListedTimer {
  readonly key: string;
  readonly topic: string;
  readonly at: number;
  readonly sends: number;
  /** When it is sent next. */
  readonly sendAt: number;
}

export interface TimerStats {
  readonly count: number;
  readonly overdue: number;
  /** How long the earliest overdue timer has waited. */
  readonly overdueMs: number;
  /** Those that were sent, and are still set. */
  readonly sent: number;
  readonly repeating: number;
  readonly next: ListedTimer | null;
  readonly mostSent: readonly ListedTimer[];
  /** Whether an import holds them back. */
  readonly isHeld: boolean;
}

export function timerStats(rows: TimerRows, nowMs: number): Omit<TimerStats, "isHeld"> {
  const isSet = ({ isIntact, untilMs }: TimerRow) => isIntact && untilMs > nowMs;
  const earliest = rows.earliest();
  const overdue: TimerRow[] = [];
  for (const { topic, nextMs } of earliest) {
    if (nextMs <= nowMs) overdue.push(...rows.due(topic, nowMs, COUNT_MAX - overdue.length));
  }
  const [next] = earliest.filter(isSet).sort((a, b) => a.nextMs - b.nextMs);
  const sent = rows.mostSent(COUNT_MAX).filter(isSet);
  return {
    count: rows.from("", COUNT_MAX).filter(({ untilMs }) => untilMs > nowMs).length,
    overdue: overdue.filter(isSet).length,
    overdueMs: Math.max(0, nowMs - (next?.nextMs ?? nowMs)),
    sent: sent.length,
    repeating: sent.filter(({ sends }) => sends >= REPEATING_SENDS).length,
    next: next === undefined ? null : toListed(next),
    mostSent: sent.slice(0, MOST_SENT_MAX).map(toListed),
  };
}

function toListed({ key, topic, atMs, sends, nextMs }: TimerRow): ListedTimer {
  return { key: textOfKey(key), topic, at: atMs, sends, sendAt: nextMs };
}
