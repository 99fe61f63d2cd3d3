/** @module Sends a topic's timers for `drain`, and notices one that its handler has left in place. */
import { isDeepStrictEqual } from "node:util";
import type { Invoke } from "../../../shared/client/methods/invoke.ts";
import { type PendingTimer, STORE } from "./store-backlog.ts";

export class EarlyTimers {
  readonly #invoke: Invoke;
  readonly #topic: string;
  /** The timers that had already been sent when they were last to be sent. */
  #sentBefore: readonly PendingTimer[] = [];

  /** `invoke` takes stored names, and `topic` is one. */
  constructor(invoke: Invoke, topic: string) {
    this.#invoke = invoke;
    this.#topic = topic;
  }

  /**
   * Sends those of `timers` that have the earliest time. Returns one that had been sent before the last call too: if the
   * topic was idle in between, its message has been handled.
   */
  async sendSoonest(timers: readonly PendingTimer[]): Promise<PendingTimer | undefined> {
    const soonest = timers.filter(({ at }) => at === timers[0]?.at);
    const results = await Promise.all(
      Array.from(new Map(soonest.map(({ store, at }) => [store, at])), ([store, until]) =>
        this.#invoke(`POST ${STORE}/timers/send`, {
          path: { store },
          body: { topic: this.#topic, until },
        }),
      ),
    );
    const earlier = this.#sentBefore;
    this.#sentBefore = results.some(({ sent, isHeld }) => sent > 0 || isHeld) ? [] : soonest;
    return this.#sentBefore.find((timer) => earlier.some((each) => isDeepStrictEqual(each, timer)));
  }
}
