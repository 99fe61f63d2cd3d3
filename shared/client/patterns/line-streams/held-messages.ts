/**
 * @module
 * A consumer's in-flight messages. Their visibility timeout is extended until they are settled.
 */

import { BrandedError } from "../../../kernel/isolate-wide.ts";
import { EXTENSIONS_PER_TIMEOUT } from "../../limits.ts";
import { sleepUntilRenewal } from "../../platform/event-loop-lag.ts";
import { isUnavailable } from "../../problem.ts";
import { isOk, type MessageSource } from "./message-source.ts";

export interface Reservation {
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
  /** The visibility timeout: how long a message stays with its consumer unless it is extended. */
  readonly visibilityMs: number;
}

/** The message's visibility timeout has expired, and another consumer may have received it. */
export class MessageLost extends BrandedError {
  protected static override readonly brand = "MessageLost@1";
  override readonly name = "MessageLost";

  constructor() {
    super(
      "The message is lost: its visibility timeout expired, so it will be redelivered. If this recurs, raise visibilityMs.",
    );
  }
}

interface HeldMessage {
  /** Aborted when another consumer may have received the message. */
  readonly lost: AbortController;
  /** When the message's visibility timeout expires. */
  untilMs: number;
}

type Extender = Pick<MessageSource, "extend" | "extendInBackground">;

/** The in-flight messages, keyed by receipt. */
export class HeldMessages extends Map<string, HeldMessage> {
  readonly #source: Extender;
  readonly #reservation: Reservation;
  /** When the event loop was last blocked for long enough that messages received in the meantime may have been lost. */
  blockedAtMs: number = -Infinity;

  constructor(source: Extender, reservation: Reservation) {
    super();
    this.#source = source;
    this.#reservation = reservation;
  }

  /** Must be called before any of these messages is handled, because a handler may block the event loop. */
  add(receipts: readonly string[]): void {
    const untilMs = this.#reservation.clock() + this.#reservation.visibilityMs;
    for (const receipt of receipts) {
      this.set(receipt, { lost: new AbortController(), untilMs });
    }
    this.#notifyHeartbeatThread();
  }

  /** Whether half of the message's visibility timeout is left, as it always is while extensions succeed. */
  hasTimeToSpare(receipt: string): boolean {
    const { clock, visibilityMs } = this.#reservation;
    return (this.get(receipt)?.untilMs ?? 0) - clock() > visibilityMs / 2;
  }

  /** Keeps extending the visibility timeouts until `stopSignal` is aborted. */
  async keep(stopSignal: AbortSignal): Promise<void> {
    const { clock, visibilityMs } = this.#reservation;
    // Start the heartbeat thread now, so that it is running when the first message arrives.
    this.#notifyHeartbeatThread();
    try {
      for (let sentAtMs = clock(); !stopSignal.aborted;) {
        const dueAtMs = sentAtMs + visibilityMs / EXTENSIONS_PER_TIMEOUT;
        await sleepUntilRenewal(dueAtMs - clock(), { clock, signal: stopSignal }, visibilityMs);
        sentAtMs = clock();
        if (sentAtMs - dueAtMs > visibilityMs / EXTENSIONS_PER_TIMEOUT) this.blockedAtMs = sentAtMs;
        if (!stopSignal.aborted) await this.extend(stopSignal);
      }
    } catch (reason) {
      if (!stopSignal.aborted) throw reason;
    } finally {
      this.clear();
      this.#notifyHeartbeatThread();
    }
  }

  /**
   * Extends all visibility timeouts once, and aborts the signals of lost messages.
   *
   * @throws the reason of `signal`
   */
  async extend(signal: AbortSignal): Promise<void> {
    const { clock, visibilityMs } = this.#reservation;
    this.#notifyHeartbeatThread();
    if (!this.size) return;
    const untilMs = clock() + visibilityMs;
    const receipts = [...this.keys()];
    const deadlineMs = visibilityMs / EXTENSIONS_PER_TIMEOUT;
    const { data, error } = await this.#source.extend(receipts, { deadlineMs, signal });
    for (const receipt of receipts) {
      const message = this.get(receipt);
      if (!message) continue;
      const isRejected = !error || !isUnavailable(error);
      if (isOk(data, receipt)) message.untilMs = untilMs;
      else if (isRejected || message.untilMs <= clock()) message.lost.abort(new MessageLost());
    }
  }

  #notifyHeartbeatThread(): void {
    this.#source.extendInBackground?.([...this.keys()]);
  }
}
