/**
 * @module
 * Limits concurrent handler calls per message key, without blocking other keys.
 *
 * A message whose key is busy is parked: it is returned to Redis with a delay, and the delivery does not count. Only
 * its id is kept in memory. When a call ends, the next parked message of its key is made due. If this object is lost,
 * parked messages are redelivered when their delay expires.
 */

import type { Settlement } from "../acknowledge.ts";
import { type MessagePosition, messageId } from "../identifiers/message-id.ts";
import type { Receipt } from "../identifiers/receipt.ts";
import { type Delivery, POLL_MAX } from "../poll.ts";

const PARK_DELAY_MS = 60_000;
/**
 * Additional delay for each message that is already parked. Without it, a large backlog would come due and be parked
 * again so often that the consumer could do nothing else.
 */
const PARK_DELAY_MS_PER_MESSAGE = 20;
/**
 * Maximum number of parked messages that are tracked. Further messages are redelivered only when their delay expires.
 */
const PARKED_MESSAGES_MAX = 50_000;
/** The nonce of a message that was returned (`acknowledge.lua`). */
const RETURNED_NONCE = "-";

type Settle = (receipts: readonly Receipt[], settlement: Settlement) => Promise<unknown>;

export class KeyLimit {
  readonly #settle: Settle;
  readonly #perKey: number;
  readonly #runningCallsByKey = new Map<string, number>();
  /** Parked messages by key and id, oldest first. */
  readonly #parked = new Map<string, Map<string, MessagePosition>>();
  #parkedCount = 0;
  /** The key of each call that has ended since the last fetch. */
  readonly #freedKeys: string[] = [];
  /** Whether the last fetch left capacity unused because its messages were parked. */
  #isSkippingBusyKeys = false;

  constructor(perKey: number, settle: Settle) {
    this.#settle = settle;
    this.#perKey = perKey;
  }

  /**
   * Registers a running call for this key, and returns a function that unregisters it. Messages without a key have no
   * limit.
   */
  enter(key: string | null): () => void {
    if (key === null) return () => {};
    this.#runningCallsByKey.set(key, (this.#runningCallsByKey.get(key) ?? 0) + 1);
    return () => {
      const remainingCalls = (this.#runningCallsByKey.get(key) ?? 0) - 1;
      if (remainingCalls > 0) this.#runningCallsByKey.set(key, remainingCalls);
      else this.#runningCallsByKey.delete(key);
      this.#freedKeys.push(key);
    };
  }

  /**
   * Call before a fetch. Makes parked messages due if their key has capacity, and returns how many messages to fetch.
   */
  async prepare(capacity: number): Promise<number> {
    const receipts = this.#freedKeys.splice(0).flatMap((key) => {
      const [first] = this.#parked.get(key)?.values() ?? [];
      if (first === undefined) return [];
      this.#untrack(key, first);
      return [{ ...first, nonce: RETURNED_NONCE }];
    });
    if (receipts.length > 0) {
      await this.#settle(receipts, { kind: "extend", visibilityMs: 0 });
    }
    return this.#isSkippingBusyKeys ? POLL_MAX : capacity;
  }

  /**
   * Call after a fetch. Returns the messages whose calls may start. Parks the messages of busy keys, and gives any
   * surplus back to the group.
   */
  async admit(
    fetchedMessages: readonly Delivery[],
    capacity: number,
  ): Promise<readonly Delivery[]> {
    const calls = new Map(this.#runningCallsByKey);
    const [admitted, parked, surplus]: [Delivery[], Delivery[], Delivery[]] = [[], [], []];
    for (const message of fetchedMessages) {
      const { key } = message;
      if (key !== null) this.#untrack(key, message);
      if (key !== null && (calls.get(key) ?? 0) >= this.#perKey) {
        parked.push(message);
        this.#track(key, message);
      } else if (admitted.length < capacity) {
        admitted.push(message);
        if (key !== null) calls.set(key, (calls.get(key) ?? 0) + 1);
      } else surplus.push(message);
    }
    this.#isSkippingBusyKeys = parked.length > 0 && admitted.length < capacity;
    const returnToGroup = (messages: readonly Delivery[], delayMs: number) =>
      messages.length > 0 && this.#settle(messages, { kind: "return", delayMs });
    const parkDelayMs = PARK_DELAY_MS + PARK_DELAY_MS_PER_MESSAGE * this.#parkedCount;
    await Promise.all([returnToGroup(parked, parkDelayMs), returnToGroup(surplus, 0)]);
    return admitted;
  }

  #track(key: string, { partition, streamId }: MessagePosition): void {
    if (this.#parkedCount >= PARKED_MESSAGES_MAX) return;
    const position = { partition, streamId };
    this.#parked.set(key, (this.#parked.get(key) ?? new Map()).set(messageId(position), position));
    this.#parkedCount += 1;
  }

  #untrack(key: string, position: MessagePosition): void {
    const parkedForKey = this.#parked.get(key);
    if (parkedForKey?.delete(messageId(position))) this.#parkedCount -= 1;
    if (parkedForKey?.size === 0) this.#parked.delete(key);
  }
}
