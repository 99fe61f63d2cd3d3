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
import { isAlarmLost, setAlarm } from "../set-alarm.ts";

export class StoreAlarm {
  readonly #storage: Pick<DurableObjectStorage, "setAlarm">;
  readonly #clock: Clock;
  #setForMs = Number.POSITIVE_INFINITY;
  #latestWrite: Promise<void> = Promise.resolve();
  #hasFailed = false;

  constructor(storage: Pick<DurableObjectStorage, "setAlarm">, clock: Clock) {
    this.#storage = storage;
    this.#clock = clock;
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
      throw error;
    });
    return this.#latestWrite;
  }
}
