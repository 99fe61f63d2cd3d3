/**
 * @module
 * What the Durable Object of a push consumer remembers between runs.
 */
import { CONSUMER_STATE_KEY } from "../../../shared/protocols/line-streams/push-consumers.ts";
import type { GroupWatch } from "./lost-group.ts";
import type { ConsumedGroup } from "./schedule-wakeup.ts";

interface StoredState extends GroupWatch {
  readonly of: ConsumedGroup;
  /** The time until which announced sends may still append messages. */
  readonly expectedUntilMs: number;
  /** Number of consecutive runs that ended in failure. */
  readonly failures: number;
  /** The time until which a group that the code does not declare is not logged. */
  readonly quietUntilMs?: number;
}

export class ConsumerState {
  readonly #kv: SyncKvStorage;

  constructor(kv: SyncKvStorage) {
    this.#kv = kv;
  }

  /** Returns undefined in the object of a topic, and before a group's first message. */
  load(): StoredState | undefined {
    return this.#kv.get(CONSUMER_STATE_KEY);
  }

  save(state: StoredState): void {
    this.#kv.put(CONSUMER_STATE_KEY, state);
  }

  /** Returns the time until which announced sends may still append messages, or Infinity if that is not after `atMs`. */
  announcedUntilMs(atMs: number): number {
    const { expectedUntilMs = 0 } = this.load() ?? {};
    return expectedUntilMs > atMs ? expectedUntilMs : Infinity;
  }
}
