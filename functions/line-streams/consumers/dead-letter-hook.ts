/**
 * @module
 * Calls a group's `onDeadLetter`, for one dead letter at a time.
 *
 * Invariants:
 * 1. A message's ID stays in the object's storage until the hook has returned or its last attempt has started, so a
 *    crash repeats a call instead of losing it.
 * 2. The hook is called only for a dead letter that Redis has. An ID can therefore be scheduled before the message has
 *    become one.
 */

import { wakeBy } from "../../../durable-objects/set-alarm.ts";
import { readRows, type Sql } from "../../../durable-objects/sql.ts";
import { groupLabel } from "../../../shared/client/patterns/line-streams/failure.ts";
import { retryDelayMs } from "../../../shared/client/patterns/line-streams/retry-delay.ts";
import { runWithTimeout } from "../../../shared/client/patterns/line-streams/watchdog.ts";
import { hideKey } from "../../../shared/client/problem.ts";
import type { Clock } from "../../../shared/kernel/time.ts";
import type { StreamsContext } from "../context.ts";
import { readLetter } from "../dead-letters.ts";
import { serializeDeadLetter } from "../http/message-json.ts";
import type { ConsumedDeadLetter } from "./handler-types.ts";
import type { ConsumedGroup } from "./schedule-wakeup.ts";
import { reportsSubrequestLimit, type SubrequestBudget } from "./subrequest-budget.ts";

const ATTEMPTS_MAX = 10;
const RETRY_MS_FIRST = 1_000;
/** Applies unless the group has a `timeoutMs`, because a call that hangs would block all later ones. */
const TIMEOUT_MS = 30_000;

const SCHEMA = `
  CREATE TABLE IF NOT EXISTS dead_letter_calls (
    id TEXT PRIMARY KEY, dueAtMs INTEGER NOT NULL, attempts INTEGER NOT NULL
  ) WITHOUT ROWID;
  CREATE INDEX IF NOT EXISTS dead_letter_calls_by_time ON dead_letter_calls (dueAtMs)
`;

type ScheduledCall = { id: string; dueAtMs: number; attempts: number };

interface HookHost {
  readonly storage: DurableObjectStorage;
  readonly budget: SubrequestBudget;
  readonly clock: Clock;
  readonly timeoutMs: number | undefined;
  createContext(): StreamsContext;
  onDeadLetter(letter: ConsumedDeadLetter, signal: AbortSignal): unknown;
}

export class DeadLetterHook {
  readonly #group: ConsumedGroup;
  readonly #host: HookHost;
  readonly #sql: Sql;
  #isRunning = false;

  constructor(group: ConsumedGroup, host: HookHost) {
    this.#group = group;
    this.#host = host;
    this.#sql = host.storage.sql;
    this.#sql.exec(SCHEMA);
  }

  /** When the hook needs the next alarm, or Infinity. During a call, the alarm only guards against a crash. */
  get dueAtMs(): number {
    return this.#isRunning ? this.#host.clock() + TIMEOUT_MS : (this.#next()?.dueAtMs ?? Infinity);
  }

  /** Schedules a call, which is skipped unless the message is a dead letter by then. */
  schedule(id: string, inMs: number): Promise<void> {
    this.#save({ id, dueAtMs: this.#host.clock() + inMs, attempts: 0 });
    return this.#setAlarm();
  }

  /** Makes the next call, if it is due. It shares the alarm's subrequests like a handler's call. */
  async callNext(): Promise<void> {
    const { budget, clock } = this.#host;
    const next = this.#next();
    if (this.#isRunning || budget.room === 0 || !next || next.dueAtMs > clock()) return;
    const call = budget.startCall();
    this.#isRunning = true;
    try {
      await this.#attempt(next.id, next.attempts + 1);
    } finally {
      call.end();
      this.#isRunning = false;
    }
    await this.#setAlarm();
  }

  async #attempt(id: string, attempts: number): Promise<void> {
    const { clock, createContext, onDeadLetter, timeoutMs = TIMEOUT_MS } = this.#host;
    const { tenant } = this.#group;
    this.#save({ id, attempts, dueAtMs: clock() + retryDelayMs(RETRY_MS_FIRST, attempts) });
    // Leaves a call that was scheduled again in the meantime.
    const remove = () =>
      this.#sql.exec("DELETE FROM dead_letter_calls WHERE id = ? AND attempts = ?", id, attempts);
    let isLast = false;
    try {
      const stored = await readLetter(createContext(), this.#group, id);
      // Never gives up while Redis is unavailable, but does if the hook keeps crashing the object.
      isLast = attempts >= ATTEMPTS_MAX;
      if (isLast) remove();
      if (stored !== null) {
        const letter: ConsumedDeadLetter = {
          ...JSON.parse(serializeDeadLetter(stored, false)),
          tenant,
        };
        await runWithTimeout((signal) => onDeadLetter(letter, signal), undefined, timeoutMs);
      }
      remove();
    } catch (error) {
      if (reportsSubrequestLimit(error)) this.#host.budget.fallBack();
      const failed = `${groupLabel(this.#group)}: onDeadLetter has failed for message ${id}`;
      if (isLast) console.error(`${failed}, and will not be called again.`, hideKey(error));
      else console.warn(`${failed}, and will be retried.`, hideKey(error));
    }
  }

  #next(): ScheduledCall | undefined {
    const query = "SELECT * FROM dead_letter_calls ORDER BY dueAtMs LIMIT 1";
    return readRows<ScheduledCall>(this.#sql, query)[0];
  }

  #save({ id, dueAtMs, attempts }: ScheduledCall): void {
    this.#sql.exec(
      "INSERT OR REPLACE INTO dead_letter_calls VALUES (?, ?, ?)",
      id,
      dueAtMs,
      attempts,
    );
  }

  async #setAlarm(): Promise<void> {
    const { dueAtMs } = this;
    if (dueAtMs < Infinity) await wakeBy(this.#host.storage, dueAtMs);
  }
}
