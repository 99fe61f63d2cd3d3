/**
 * @module
 * The one alarm that compaction, expiry and the outbox share. The earliest time wins.
 *
 * Unlike `wakeBy` in `set-alarm.ts`, it remembers the time instead of reading it, so that the alarm is saved in the same
 * commit as the work that needs it. It may therefore replace an earlier instance's alarm, which is safe because each alarm
 * sets the next.
 */
import type { Clock } from "../../shared/kernel/time.ts";
import { isAlarmLost, setAlarm } from "../set-alarm.ts";

export class StoreAlarm {
  readonly #storage: Pick<DurableObjectStorage, "setAlarm">;
  readonly #clock: Clock;
  #setForMs = Number.POSITIVE_INFINITY;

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

  get isLost(): boolean {
    return isAlarmLost(this.#setForMs, this.#clock());
  }

  /** Call it when the alarm fires, or when other code takes it over. */
  forget(): void {
    this.#setForMs = Number.POSITIVE_INFINITY;
  }

  #set(atMs: number): Promise<void> {
    this.#setForMs = atMs;
    return setAlarm(this.#storage, atMs);
  }
}
