/**
 * @module
 * A consumer's in-flight messages. Their visibility timeout is extended until they are settled.
 */

import { BrandedError } from "../../kernel/isolate-wide.ts";
import type { Operations } from "../api.ts";
import type { TypedCall } from "../call-types.ts";
import { sleepUntilRenewal } from "../event-loop-lag.ts";
import type { HeartbeatThread } from "../heartbeat-thread.ts";
import { EXTENSIONS_PER_TIMEOUT } from "../limits.ts";
import { newId } from "../new-id.ts";

export interface ConsumerGroup {
  readonly request: TypedCall;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
  readonly path: { readonly topic: string; readonly group: string };
  /** The visibility timeout: how long a message stays with its consumer unless it is extended. */
  readonly visibilityMs: number;
  /** Extends visibility timeouts while a handler blocks the event loop. */
  readonly heartbeatThread?: HeartbeatThread | undefined;
  /** `path` with the names as they are stored. `request` escapes names by itself, but the heartbeat thread does not. */
  readonly storedPath?: ConsumerGroup["path"] | undefined;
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

const EXTEND = "POST /line-streams/topics/{topic}/groups/{group}/extend";

/** The in-flight messages, keyed by receipt. */
export class HeldMessages extends Map<string, HeldMessage> {
  readonly #group: ConsumerGroup;
  /**
   * Identifies this consumer to the heartbeat thread. Its name is not enough, because consumers of two groups may share
   * one.
   */
  readonly #id = newId();
  /** When the event loop was last blocked for long enough that messages received in the meantime may have been lost. */
  blockedAtMs: number = -Infinity;

  constructor(group: ConsumerGroup) {
    super();
    this.#group = group;
  }

  /** Must be called before any of these messages is handled, because a handler may block the event loop. */
  add(receipts: readonly string[]): void {
    const untilMs = this.#group.clock() + this.#group.visibilityMs;
    for (const receipt of receipts) {
      this.set(receipt, { lost: new AbortController(), untilMs });
    }
    this.#notifyHeartbeatThread();
  }

  /** Whether half of the message's visibility timeout is left, as it always is while extensions succeed. */
  hasTimeToSpare(receipt: string): boolean {
    const { clock, visibilityMs } = this.#group;
    return (this.get(receipt)?.untilMs ?? 0) - clock() > visibilityMs / 2;
  }

  /** Keeps extending the visibility timeouts until `stopSignal` is aborted. */
  async keep(stopSignal: AbortSignal): Promise<void> {
    const { clock, visibilityMs } = this.#group;
    // Start the heartbeat thread now, so that it is running when the first message arrives.
    this.#notifyHeartbeatThread();
    try {
      for (let sentAtMs = clock(); !stopSignal.aborted; ) {
        const dueAtMs = sentAtMs + visibilityMs / EXTENSIONS_PER_TIMEOUT;
        const lateMs = await sleepUntilRenewal(
          dueAtMs - clock(),
          { clock, signal: stopSignal },
          visibilityMs,
        );
        sentAtMs = clock();
        if (lateMs > visibilityMs / EXTENSIONS_PER_TIMEOUT) this.blockedAtMs = sentAtMs;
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
    const { request, clock, path, visibilityMs } = this.#group;
    this.#notifyHeartbeatThread();
    if (!this.size) return;
    const untilMs = clock() + visibilityMs;
    const body = this.#buildExtendBody();
    const deadlineMs = visibilityMs / EXTENSIONS_PER_TIMEOUT;
    const { data, error } = await request(EXTEND, { path, body, deadlineMs, signal });
    for (const receipt of body.receipts) {
      const message = this.get(receipt);
      if (!message) continue;
      const isRejected = !error?.retryable;
      if (isOk(data, receipt)) message.untilMs = untilMs;
      else if (isRejected || message.untilMs <= clock()) message.lost.abort(new MessageLost());
    }
  }

  #buildExtendBody() {
    return { receipts: [...this.keys()], visibilityMs: this.#group.visibilityMs };
  }

  #notifyHeartbeatThread(): void {
    const { heartbeatThread, storedPath, visibilityMs } = this.#group;
    const path = storedPath ?? this.#group.path;
    const heldMs = this.size && visibilityMs;
    heartbeatThread?.(this.#id, heldMs, EXTEND, { path, body: this.#buildExtendBody() });
  }
}

/** Whether an `ack` or `extend` succeeded for this receipt. */
export function isOk(
  data: Operations[typeof EXTEND]["data"] | undefined,
  receipt: string,
): boolean {
  return (
    data?.results.some((result) => result.receipt === receipt && result.status === "ok") ?? false
  );
}
