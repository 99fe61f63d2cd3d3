/**
 * @module
 * The one alarm that compaction, expiry and the outbox share. The earliest time wins.
 *
 * Unlike `wakeBy` in `set-alarm.ts`, it remembers the time instead of reading it, so that the alarm is saved in the same
 * commit as the work that needs it. It may therefore replace an earlier instance's alarm, which is safe because each alarm
 * sets the next.
 *
 * Cloudflare rejects `setAlarm` at an account's limits, and retries an alarm only if its handler throws.
 */
import type { Clock } from "../../shared/kernel/time.ts";
import { throttledWarning } from "../../shared/kernel/warnings.ts";
import { isAlarmLost, setAlarm } from "../set-alarm.ts";

export class StoreAlarm {
  readonly #storage: Pick<DurableObjectStorage, "setAlarm">;
  readonly #clock: Clock;
  readonly #label: string;
  readonly #warn: (message: string) => void;
  #setForMs = Number.POSITIVE_INFINITY;
  #latestWrite: Promise<void> = Promise.resolve();
  #hasFailed = false;

  /** @param label names the store in the log */
  constructor(storage: Pick<DurableObjectStorage, "setAlarm">, clock: Clock, label: string) {
    this.#storage = storage;
    this.#clock = clock;
    this.#label = label;
    this.#warn = throttledWarning(clock);
  }

  wakeNow(): Promise<void> {
    return this.#set(this.#clock());
  }

  /** Sets the alarm before its first await, unless it is set to fire earlier. */
  async wakeBy(atMs: number): Promise<void> {
    if (this.isLost) await this.wakeNow();
    else if (atMs < this.#setForMs) await this.#set(atMs);
  }

  /** Rejects if the latest attempt to set the alarm has failed, even if its caller did not wait for it. */
  saved(): Promise<void> {
    return this.#latestWrite;
  }

  get isLost(): boolean {
    return this.#hasFailed || isAlarmLost(this.#setForMs, this.#clock());
  }

  /** Call it when the alarm fires, or when other code takes it over. */
  forget(): void {
    this.#setForMs = Number.POSITIVE_INFINITY;
    this.#latestWrite = Promise.resolve();
    this.#hasFailed = false;
  }

  #set(atMs: number): Promise<void> {
    this.#setForMs = atMs;
    this.#hasFailed = false;
    this.#latestWrite = setAlarm(this.#storage, atMs).catch((error: unknown) => {
      this.#hasFailed = true;
      this.#warn(
        `${this.#label} could not set its alarm (${error}), so unsent messages and compaction may wait for its next call. Follow "Resume after a spending limit" in docs/recovery.md, whose export calls every store.`,
      );
      throw error;
    });
    return this.#latestWrite;
  }
}
