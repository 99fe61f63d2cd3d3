/**
 * @module
 * A consumer's in-flight messages. Their visibility timeout is extended until they are settled.
 */

import { BrandedError } from "../../kernel/isolate-wide.ts";
import type { Operations } from "../api.ts";
import type { TypedCall } from "../call-types.ts";
import { pauseHolding } from "../event-loop-lag.ts";
import type { HeartbeatThread } from "../heartbeat-thread.ts";
import { EXTENSIONS_A_TIME } from "../limits.ts";
import { newId } from "../new-id.ts";

export interface ConsumerGroup {
  readonly request: TypedCall;
  /** Milliseconds that never go back. */
  readonly clock: () => number;
  readonly path: { readonly topic: string; readonly group: string };
  /** How long a message stays with its consumer if its time is not extended. */
  readonly visibilityMs: number;
  /** Extends the time of messages while the work blocks this thread. */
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
  /** Aborted when somebody else may have the message. */
  readonly lost: AbortController;
  /** Until then nobody else gets it. */
  untilMs: number;
}

const EXTEND = "POST /line-streams/topics/{topic}/groups/{group}/extend";

/** By receipt. */
export class HeldMessages extends Map<string, HeldMessage> {
  readonly #group: ConsumerGroup;
  /** For the stand-in. Consumers of two groups may have the same name. */
  readonly #id = newId();
  /** When this thread was last blocked for so long that messages may be lost which arrived meanwhile. */
  blockedAtMs: number = -Infinity;

  constructor(group: ConsumerGroup) {
    super();
    this.#group = group;
  }

  /** Call it before the work on any of them begins, because that may block this thread. */
  add(receipts: readonly string[]): void {
    const untilMs = this.#group.clock() + this.#group.visibilityMs;
    for (const receipt of receipts) {
      this.set(receipt, { lost: new AbortController(), untilMs });
    }
    this.#notifyHeartbeatThread();
  }

  /** Extends their time again and again. When `over` is aborted, nobody does any more. */
  async keep(over: AbortSignal): Promise<void> {
    const { clock, visibilityMs } = this.#group;
    // Now, so that its thread has started when the first message arrives.
    this.#notifyHeartbeatThread();
    try {
      for (let sentAtMs = clock(); !over.aborted; ) {
        const dueAtMs = sentAtMs + visibilityMs / EXTENSIONS_A_TIME;
        const lateMs = await pauseHolding(dueAtMs - clock(), { clock, signal: over }, visibilityMs);
        sentAtMs = clock();
        if (lateMs > visibilityMs / EXTENSIONS_A_TIME) this.blockedAtMs = sentAtMs;
        if (!over.aborted) await this.extend(over);
      }
    } catch (reason) {
      if (!over.aborted) throw reason;
    } finally {
      this.clear();
      this.#notifyHeartbeatThread();
    }
  }

  /**
   * Extends their time once, and aborts the signals of those that are lost.
   *
   * @throws the reason of `signal`
   */
  async extend(signal: AbortSignal): Promise<void> {
    const { request, clock, path, visibilityMs } = this.#group;
    this.#notifyHeartbeatThread();
    if (!this.size) return;
    const untilMs = clock() + visibilityMs;
    const body = this.#extension();
    const deadlineMs = visibilityMs / EXTENSIONS_A_TIME;
    const { data, error } = await request(EXTEND, { path, body, deadlineMs, signal });
    for (const receipt of body.receipts) {
      const message = this.get(receipt);
      if (!message) continue;
      const isRefused = !error?.retryable;
      if (isOk(data, receipt)) message.untilMs = untilMs;
      else if (isRefused || message.untilMs <= clock()) message.lost.abort(new MessageLost());
    }
  }

  #extension() {
    return { receipts: [...this.keys()], visibilityMs: this.#group.visibilityMs };
  }

  #notifyHeartbeatThread(): void {
    const { heartbeatThread, storedPath, visibilityMs } = this.#group;
    const path = storedPath ?? this.#group.path;
    const heldMs = this.size && visibilityMs;
    heartbeatThread?.(this.#id, heldMs, EXTEND, { path, body: this.#extension() });
  }
}

/** Whether the call was done for this receipt. */
export function isOk(
  data: Operations[typeof EXTEND]["data"] | undefined,
  receipt: string,
): boolean {
  return data?.results.some((one) => one.receipt === receipt && one.status === "ok") ?? false;
}
