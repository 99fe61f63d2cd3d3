/**
 * @module
 * The messages that a consumer has. Their time is extended until it is done with them.
 */

import type { Operations } from "../api.ts";
import { pauseHolding } from "../blocking.ts";
import { EXTENSIONS_A_TIME } from "../bounds.ts";
import { newId } from "../new-id.ts";
import type { StandIn } from "../stand-in.ts";
import type { TypedCall } from "../typed-call.ts";

export interface ConsumerGroup {
  readonly request: TypedCall;
  /** Milliseconds that never go back. */
  readonly clock: () => number;
  readonly path: { readonly topic: string; readonly group: string };
  /** How long a message stays with its consumer if its time is not extended. */
  readonly visibilityMs: number;
  /** Extends the time of messages while the work blocks this thread. */
  readonly standIn?: StandIn | undefined;
}

/** The message's time is over, and somebody else may have it. */
export class MessageLost extends Error {
  override readonly name = "MessageLost";

  constructor() {
    super("The message is lost: its time is over, and it is delivered again.");
  }
}

interface HeldMessage {
  /** Aborted when the message is lost. */
  readonly lost: AbortController;
  /** Until then nobody else gets it. */
  untilMs: number;
}

const EXTEND = "POST /line-streams/topics/{topic}/groups/{group}/extend";

export class HeldMessages {
  /** By receipt. */
  readonly #messages = new Map<string, HeldMessage>();
  readonly #group: ConsumerGroup;
  /** For the stand-in. Consumers of two groups may have the same name. */
  readonly #id = newId();
  #blockedAtMs = -Infinity;

  constructor(group: ConsumerGroup) {
    this.#group = group;
  }

  get size(): number {
    return this.#messages.size;
  }

  /** Call it before the work on any of them begins, because that may block this thread. */
  add(receipts: readonly string[]): void {
    const untilMs = this.#group.clock() + this.#group.visibilityMs;
    for (const receipt of receipts) {
      this.#messages.set(receipt, { lost: new AbortController(), untilMs });
    }
    this.#tellStandIn();
  }

  /** Aborted when somebody else may have the message. */
  signalOf(receipt: string): AbortSignal | undefined {
    return this.#messages.get(receipt)?.lost.signal;
  }

  delete(receipt: string): void {
    this.#messages.delete(receipt);
  }

  /** Whether this thread was blocked after `atMs`, for so long that messages may be lost which arrived meanwhile. */
  wasBlockedSince(atMs: number): boolean {
    return this.#blockedAtMs >= atMs;
  }

  /** Extends their time again and again. When `over` is aborted, nobody does any more. */
  async keep(over: AbortSignal): Promise<void> {
    const { clock, visibilityMs } = this.#group;
    // Now, so that its thread has started when the first message arrives.
    this.#tellStandIn();
    try {
      for (let sentAtMs = clock(); !over.aborted; ) {
        const dueAtMs = sentAtMs + visibilityMs / EXTENSIONS_A_TIME;
        const lateMs = await pauseHolding(dueAtMs - clock(), { clock, signal: over }, visibilityMs);
        sentAtMs = clock();
        if (lateMs > visibilityMs / EXTENSIONS_A_TIME) this.#blockedAtMs = sentAtMs;
        if (!over.aborted) await this.extend(over);
      }
    } catch (reason) {
      if (!over.aborted) throw reason;
    } finally {
      this.#messages.clear();
      this.#tellStandIn();
    }
  }

  /**
   * Extends their time once, and aborts the signals of those that are lost.
   *
   * @throws the reason of `signal`
   */
  async extend(signal: AbortSignal): Promise<void> {
    const { request, clock, path, visibilityMs } = this.#group;
    this.#tellStandIn();
    if (!this.size) return;
    const untilMs = clock() + visibilityMs;
    const body = this.#extension();
    const deadlineMs = visibilityMs / EXTENSIONS_A_TIME;
    const { data, error } = await request(EXTEND, { path, body, deadlineMs, signal });
    for (const receipt of body.receipts) {
      const message = this.#messages.get(receipt);
      if (!message) continue;
      const isRefused = !error?.retryable;
      if (isOk(data, receipt)) message.untilMs = untilMs;
      else if (isRefused || message.untilMs <= clock()) message.lost.abort(new MessageLost());
    }
  }

  #extension() {
    return { receipts: [...this.#messages.keys()], visibilityMs: this.#group.visibilityMs };
  }

  #tellStandIn(): void {
    const { standIn, path, visibilityMs } = this.#group;
    const heldMs = this.size && visibilityMs;
    standIn?.(this.#id, heldMs, EXTEND, { path, body: this.#extension() });
  }
}

/** Whether the call was done for this receipt. */
export function isOk(
  data: Operations[typeof EXTEND]["data"] | undefined,
  receipt: string,
): boolean {
  return data?.results.some((one) => one.receipt === receipt && one.status === "ok") ?? false;
}
