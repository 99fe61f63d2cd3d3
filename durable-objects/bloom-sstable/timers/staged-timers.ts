/**
 * @module
 * What a group of writes does to timers. A write that does not mention a timer keeps the key's. That is read from the
 * index, because a batch does not look up the keys that it overwrites.
 */
import { Corrupt } from "../corruption.ts";
import { textOfKey } from "../table/byte-key.ts";
import type { KeyTimer } from "../table/entry.ts";
import type { BatchOperation, CannotSend, NewContent } from "../write-types.ts";
import {
  indexedTimer,
  type TimerChange,
  type TimerOwner,
  type TimerRow,
  type TimerRows,
} from "./timer-rows.ts";

export class StagedTimers {
  readonly changes: TimerChange[] = [];
  /** Set once a write has set a timer. */
  owner: TimerOwner | undefined;
  hasMetDamage = false;
  readonly #rows: TimerRows;
  readonly #nowMs: number;
  /** The row of each key that the group has touched, with its changes so far. */
  readonly #latest = new Map<string, TimerRow | null>();
  readonly #topics = new Set<string>();

  constructor(rows: TimerRows, nowMs: number) {
    this.#rows = rows;
    this.#nowMs = nowMs;
  }

  /** Returns why these operations cannot be staged, or null if they can. */
  rejection(operations: readonly BatchOperation[]): Corrupt | CannotSend | null {
    let topics: Set<string> | undefined;
    for (const { key, content } of operations) {
      if (content?.timer) {
        topics ??= new Set(this.#topics);
        topics.add(content.timer.topic);
      } else if (content && content.timer === undefined && this.#find(key)?.isIntact === false) {
        this.hasMetDamage = true;
        const detail = `the index of timers is damaged at ${textOfKey(key)}, and is being rebuilt`;
        return new Corrupt({ table: "timers", block: null, detail });
      }
    }
    const topic = topics === undefined ? null : this.#rows.admit(topics);
    return topic === null ? null : { kind: "outbox_full", topic };
  }

  /** Stages a write, and returns the timer that its key has afterwards. */
  add(key: string, content: NewContent | null, untilMs: number | undefined): KeyTimer | undefined {
    const row = this.#find(key);
    const given = content?.timer;
    if (row === null && !given) return undefined;
    const before = row?.isIntact && row.untilMs > this.#nowMs ? row : null;
    const source = content !== null && given === undefined ? before : given;
    const timer = source ? { topic: source.topic, atMs: source.atMs } : undefined;
    if (given) {
      this.owner = given.owner;
      this.#topics.add(given.topic);
    }
    const after = indexedTimer(key, { timer, ...(untilMs !== undefined && { untilMs }) }, before);
    if (after !== row) {
      this.changes.push({ key, timer: after });
      this.#latest.set(key, after && { ...after, isIntact: true });
    }
    return timer;
  }

  #find(key: string): TimerRow | null {
    const known = this.#latest.get(key);
    if (known !== undefined || !this.#rows.exists) return known ?? null;
    const row = this.#rows.find(key);
    this.#latest.set(key, row);
    return row;
  }
}
