/**
 * @module
 * Sends steps to the nodes in batches, so that a space with a hundred busy locks needs no more connections than a space
 * with one. Each node has a `NodeBatcher`, and the `BatchScheduler` that they share decides when to send.
 */

import { UpstreamError } from "../../shared/kernel/errors.ts";
import { TIMEOUT_MAX_MS } from "../../shared/kernel/store-calls/round-trip-time.ts";
import type { After, Clock } from "../../shared/kernel/time.ts";
import { fullError } from "../../shared/redis/even-if-full.ts";
import {
  type LockNode,
  NODE_RETRY_TIMEOUT_MS,
  NODE_TIMEOUT_MS,
  type SendSteps,
  type Step,
  type StepResult,
} from "./lock-node.ts";

/** The longest time that a step waits for its batch to be sent. */
const BATCH_DELAY_MS_MAX = 10;

/**
 * Schedules batches of pending steps, and sends them to all nodes simultaneously. Steps that arrive while requests are
 * in flight wait briefly for those requests to finish and are then sent together, so a busy space needs few requests.
 *
 * Sending simultaneously matters for other Redlock clients: after a split vote, some of them hold on to the single node
 * that they won, and then never acquire the other nodes.
 */
export class BatchScheduler {
  readonly #after: After;
  readonly #senders: (() => void)[] = [];
  #inFlightCount = 0;
  #hasUrgent = false;
  #timer: ReturnType<After> | null = null;

  constructor(after: After) {
    this.#after = after;
  }

  /** Registers a node. `send` sends the node's pending steps. */
  join(send: () => void): void {
    this.#senders.push(send);
  }

  /** Schedules a send for a new pending step. A step is not urgent if only other Redlock clients depend on it. */
  wait(isUrgent: boolean): void {
    const isBeingSent = this.#hasUrgent && this.#inFlightCount === 0;
    if (isBeingSent) return;
    this.#hasUrgent ||= isUrgent;
    // Deferred by a microtask, so that the same step is first queued for the other nodes.
    if (isUrgent && this.#inFlightCount === 0) queueMicrotask(() => this.#send());
    else this.#timer ??= this.#after(BATCH_DELAY_MS_MAX, () => this.#send());
  }

  began(): void {
    this.#inFlightCount += 1;
  }

  ended(): void {
    this.#inFlightCount -= 1;
    if (this.#inFlightCount === 0 && this.#hasUrgent) this.#send();
  }

  #send(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#hasUrgent = false;
    for (const send of this.#senders) send();
  }
}

/**
 * Maximum number of concurrent requests to one node. The platform allows a Durable Object six connections, and there
 * are three nodes.
 */
const REQUEST_CONCURRENCY = 2;
const STEPS_PER_REQUEST_MAX = 100;
/** When this many steps are queued, new steps fail without being sent. */
const STEPS_WAITING_MAX = 20_000;

interface PendingStep {
  readonly step: Step;
  readonly queuedAtMs: number;
  readonly resolve: (stepResults: StepResult) => void;
  readonly reject: (error: unknown) => void;
}

export class NodeBatcher implements LockNode {
  readonly id: string;
  readonly #clock: Clock;
  readonly #send: SendSteps;
  readonly #scheduler: BatchScheduler | null;
  #waiting: PendingStep[] = [];
  #openRequestCount = 0;
  /** Whether steps are overdue because too many requests were in flight when their batch was due. */
  #isBehind = false;
  #hasFailed = false;

  /** @param scheduler shared by all nodes of a space. If null, steps are sent immediately */
  constructor(id: string, clock: Clock, send: SendSteps, scheduler: BatchScheduler | null = null) {
    this.id = id;
    this.#clock = clock;
    this.#send = send;
    this.#scheduler = scheduler;
    scheduler?.join(() => this.#sendPending());
  }

  readonly runStep = (step: Step): Promise<StepResult> =>
    new Promise((resolve, reject) => {
      if (this.#waiting.length >= STEPS_WAITING_MAX) return reject(notSentError());
      this.#waiting.push({ step, queuedAtMs: this.#clock(), resolve, reject });
      if (this.#scheduler === null) this.#sendPending();
      else this.#scheduler.wait(step.verb !== "release");
    });

  #sendPending(): void {
    while (this.#openRequestCount < REQUEST_CONCURRENCY && this.#waiting.length > 0) {
      const batch = this.#waiting.slice(0, STEPS_PER_REQUEST_MAX);
      this.#waiting = this.#waiting.slice(STEPS_PER_REQUEST_MAX);
      void this.#request(batch);
    }
    this.#isBehind = this.#waiting.length > 0;
  }

  /**
   * Fails the steps that have waited too long for a connection, so that a hanging or overloaded node builds up no
   * backlog. Age alone is no reason to drop a step, because the delay may be a stall of this machine.
   */
  #shedBacklog(): void {
    const cutoffMs = this.#clock() - (this.#hasFailed ? NODE_TIMEOUT_MS : TIMEOUT_MAX_MS);
    const count = this.#waiting.findLastIndex(({ queuedAtMs }) => queuedAtMs <= cutoffMs) + 1;
    for (const { reject } of this.#waiting.splice(0, count)) reject(notSentError());
  }

  async #request(batch: readonly PendingStep[]): Promise<void> {
    this.#openRequestCount += 1;
    this.#scheduler?.began();
    const timeoutMs = this.#hasFailed ? NODE_RETRY_TIMEOUT_MS : NODE_TIMEOUT_MS;
    try {
      const steps = batch.map(({ step }) => step);
      const stepResults = await this.#send(steps, timeoutMs);
      this.#hasFailed = false;
      batch.forEach(({ resolve, reject }, index) => {
        const result = stepResults[index];
        if (result) resolve(result);
        else reject(fullError("unknown"));
      });
    } catch (error) {
      this.#hasFailed = true;
      for (const { reject } of batch) reject(error);
    } finally {
      this.#openRequestCount -= 1;
      if (this.#isBehind) {
        this.#shedBacklog();
        this.#sendPending();
      }
      this.#scheduler?.ended();
    }
  }
}

function notSentError(): UpstreamError {
  return new UpstreamError({ dependency: "redis", fault: "timeout", outcome: "not_applied" });
}
