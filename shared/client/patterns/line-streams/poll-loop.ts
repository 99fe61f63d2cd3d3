/**
 * @module
 * The consumer loop: polls while it has free slots, and runs the handler on each message.
 *
 * The next poll starts as soon as a handler returns, so that it overlaps the acknowledgement. Invariants:
 * 1. A slot's next handler starts only when that acknowledgement has returned or failed. A crash therefore repeats the
 *    work of at most `parallel` messages.
 * 2. No poll starts while a message waits for its slot, so at most `parallel` more are held.
 */

import { endOfTick } from "../../../kernel/batching/tick.ts";
import { traced } from "../../../kernel/trace-hook.ts";
import { PARTITIONS_MAX } from "../../../protocols/line-streams/limits.ts";
import { PARALLEL_MAX, POLL_GRACE_MS } from "../../limits.ts";
import { onAbort, pause } from "../../platform/abortable.ts";
import { sleptMs } from "../../platform/platform.ts";
import { type Acknowledge, acknowledger } from "./acknowledge.ts";
import { HeldMessages, type Reservation } from "./held-messages.ts";
import type { Message, MessageSource } from "./message-source.ts";
import { skippedRetriesMs } from "./retry-delay.ts";
import { sendWhileReserved } from "./settle-retries.ts";

export type Work = (message: Message, signal: AbortSignal) => Promise<unknown>;

export interface ConsumerOptions extends Reservation {
  readonly parallel: number;
  readonly isOrdered: boolean;
  /**
   * Whether polls return at most one message per partition of an ordered group, so that no message waits behind
   * another.
   */
  readonly isOnePerPartition?: boolean;
  readonly work: Work;
  /** Receives the error of a message that could not be settled. */
  readonly onError: (error: unknown, message: Message) => void;
  /** Called when a message is no longer held, whether it succeeded, failed or was lost. */
  readonly onReleased?: (message: Message) => void;
}

export class Consumer {
  /** False if the service may have missed the `ack` or `nack` of a message. */
  #hasSettledAll = true;
  readonly #heldMessages: HeldMessages;
  /**
   * The running lanes. A lane processes the messages of one partition in sequence, or a single message in an unordered
   * group.
   */
  readonly #lanes = new Set<Promise<void>>();
  /** Slots that hold no message, but are paused because of an outage. */
  #pausedSlots = 0;
  /** Lanes that only wait for an acknowledgement. The next poll may take messages for their slots. */
  #finishingLanes = 0;
  /** Resumes the loop while it waits for a lane. */
  #onLaneChange = () => {};
  /** Errors that stopped the consumer, such as those thrown by `onError`. */
  readonly #fatalErrors: unknown[] = [];
  /** Aborted to prevent further polls. */
  readonly #stopPolling = new AbortController();
  /** Aborted to cancel the poll that is in flight. */
  readonly #abortPoll = new AbortController();
  readonly #acknowledge: Acknowledge;
  readonly #source: MessageSource;
  readonly #options: ConsumerOptions;

  constructor(source: MessageSource, options: ConsumerOptions) {
    this.#heldMessages = new HeldMessages(source, options);
    this.#acknowledge = acknowledger((receipts) =>
      sendWhileReserved(() => source.ack(receipts), options, this.#stopPolling.signal),
    );
    this.#source = source;
    this.#options = options;
  }

  /** Whether it holds no message, and no slot is paused. */
  get isIdle(): boolean {
    return this.#heldMessages.size + this.#pausedSlots === 0;
  }

  /** Resolves when `signal` is aborted and the last message is finished. */
  async run(signal: AbortSignal | undefined): Promise<void> {
    const finished = new AbortController();
    const unlisten = onAbort(signal, () => {
      this.#stopPolling.abort();
      void pause(POLL_GRACE_MS, finished.signal).then(() => this.#abortPoll.abort());
    });
    const extending = this.#heldMessages.keep(finished.signal).catch((error) => this.#fail(error));
    try {
      while (!this.#stopPolling.signal.aborted) {
        const capacity = this.#pollCapacity();
        if (capacity > 0) await this.#startLanes(await this.#poll(capacity));
        else await this.#nextLaneChange();
        // Handlers that return together share the next poll. Wait two ticks: their acknowledgements take one, and must
        // be sent first.
        await endOfTick().then(endOfTick);
      }
    } catch (error) {
      if (error !== this.#abortPoll.signal.reason) throw error;
    } finally {
      await Promise.all(this.#lanes);
      finished.abort();
      await extending;
      unlisten();
      await this.#source.leave?.(this.#hasSettledAll);
    }
    if (this.#fatalErrors.length > 0) throw this.#fatalErrors[0];
  }

  #nextLaneChange(): Promise<void> {
    return new Promise((resolve) => {
      this.#onLaneChange = resolve;
    });
  }

  /** How many messages the next poll may take. One `extend` request must cover all held ones (`PARALLEL_MAX`). */
  #pollCapacity(): number {
    const { parallel, isOrdered, isOnePerPartition } = this.#options;
    const room = PARALLEL_MAX - this.#heldMessages.size;
    if (!isOrdered || isOnePerPartition)
      return Math.min(parallel - this.#lanes.size + this.#finishingLanes, room);
    // Each lane occupies one slot however many messages it has queued, so a slow partition does not block the others.
    // This poll leaves room for one message per remaining free slot. It does not overlap an acknowledgement, because
    // that would find the partition still blocked, and wait.
    const freeSlots = Math.min(parallel, PARTITIONS_MAX) - this.#lanes.size;
    return Math.min(freeSlots, room - (freeSlots - 1));
  }

  /** @throws what the source throws, and the reason of `#abortPoll` */
  async #poll(max: number): Promise<readonly Message[]> {
    const signal = this.#abortPoll.signal;
    const sentAtMs = this.#options.clock();
    const sleptBeforeMs = sleptMs();
    const messages = await this.#source.poll(max, { signal, stopSignal: this.#stopPolling.signal });
    this.#heldMessages.add(messages.map(({ receipt }) => receipt));
    // The event loop was blocked or the device slept during the poll, so another consumer may already have these messages.
    if (this.#heldMessages.blockedAtMs >= sentAtMs || sleptMs() > sleptBeforeMs)
      await this.#heldMessages.extend(signal);
    return messages;
  }

  /** Resolves when each message has a slot. */
  async #startLanes(polled: readonly Message[]): Promise<void> {
    const { isOrdered, parallel } = this.#options;
    const lanes = new Map<unknown, Message[]>();
    for (const message of polled) {
      const lane = isOrdered ? message.partition : message.id;
      lanes.set(lane, [...(lanes.get(lane) ?? []), message]);
    }
    for (const messages of lanes.values()) {
      while (this.#lanes.size >= parallel) await this.#nextLaneChange();
      const lane = this.#runLane(messages)
        .catch((error: unknown) => this.#fail(error))
        .finally(() => {
          this.#lanes.delete(lane);
          this.#onLaneChange();
        });
      this.#lanes.add(lane);
    }
  }

  /** Ends the consumer with this error, as soon as its other messages are finished. */
  #fail(error: unknown): void {
    this.#fatalErrors.push(error);
    this.#hasSettledAll = false;
    this.#stopPolling.abort();
    this.#abortPoll.abort();
  }

  async #runLane(messages: readonly Message[]): Promise<void> {
    let isInOrder = true;
    for (const message of messages) {
      // After a `nack`, the service also takes back the partition's later messages, so that they cannot overtake the
      // failed one.
      if (isInOrder) isInOrder = await this.#processMessage(message);
      this.#heldMessages.delete(message.receipt);
      this.#options.onReleased?.(message);
    }
  }

  /** Leaves the slot of a failed message unused, so that an outage does not run through the whole backlog. */
  async #pauseSlot({ receipt }: Message, ms: number): Promise<void> {
    this.#heldMessages.delete(receipt);
    this.#pausedSlots += 1;
    await pause(ms, this.#stopPolling.signal);
    this.#pausedSlots -= 1;
  }

  /** Handles and settles one message. Returns false if it will be redelivered. */
  async #processMessage(message: Message): Promise<boolean> {
    const { work, clock } = this.#options;
    const signal = this.#heldMessages.get(message.receipt)?.lost.signal;
    if (!signal || signal.aborted) return false;
    const startedAtMs = clock();
    try {
      await traced("line-streams.deliver", async () => void (await work(message, signal)));
    } catch (error) {
      const failure = await this.#source.nack(message, error, this.#stopPolling.signal);
      if (failure) this.#reportUnsettled(failure, message);
      // The handler may have spent the time on retries already. A clock that was set back must not add to it.
      const pauseMs = skippedRetriesMs(error) - Math.max(0, clock() - startedAtMs);
      if (pauseMs > 0) await this.#pauseSlot(message, pauseMs);
      return false;
    }
    const failure = await this.#finish(message);
    if (failure) this.#reportUnsettled(failure, message);
    return !failure;
  }

  #reportUnsettled(error: Error, message: Message): void {
    this.#hasSettledAll = false;
    this.#options.onError(error, message);
  }

  /** Acknowledges a message, and lets the next poll start meanwhile, unless that could find the message overdue. */
  async #finish({ receipt }: Message): Promise<Error | null> {
    const acknowledged = this.#acknowledge(receipt);
    if (!this.#heldMessages.hasTimeToSpare(receipt)) return await acknowledged;
    this.#finishingLanes += 1;
    this.#onLaneChange();
    try {
      return await acknowledged;
    } finally {
      this.#finishingLanes -= 1;
    }
  }
}
