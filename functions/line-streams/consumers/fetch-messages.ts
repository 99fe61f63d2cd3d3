/**
 * @module
 * The group of a consumer in this Worker: defines it, takes messages from it, and returns them.
 */
import type { Message } from "../../../shared/client/consumer/poll-loop.ts";
import { assert } from "../../../shared/kernel/assert.ts";
import { isUpstreamSubrequestLimit } from "../../../shared/kernel/errors.ts";
import { warnOnce } from "../../../shared/kernel/warn-once.ts";
import { NotConfigured } from "../../http/problems/not-configured.ts";
import { type Settlement, settle } from "../acknowledge.ts";
import type { StreamsAccess } from "../context.ts";
import { differences, type Group, groupText, parseGroup } from "../group-config.ts";
import { putGroup, readGroup } from "../groups.ts";
import { messageText } from "../http/message-json.ts";
import type { Receipt } from "../identifiers/receipt.ts";
import { type Delivery, lookForMessages, SLEEPS } from "../poll.ts";
import { withPlace } from "../reassignments.ts";
import { readTopic } from "../topics.ts";
import { defineTopic } from "./define-topic.ts";
import { KeyLimit } from "./key-concurrency.ts";
import { type ConsumerDefinition, topicOptionsOf } from "./registry.ts";
import type { ConsumedGroup } from "./schedule-wakeup.ts";
import { SubrequestBudget } from "./subrequest-budget.ts";

/** The name under which the object holds messages. */
export const CONSUMER = "worker";
/**
 * Messages that wait for a retry or for their key stay pending, and one consumer may hold only so many. They must not hold up
 * other messages, so the object then continues as `worker-2`, `worker-3` and so on, up to this number.
 */
const NAMES_MAX = 500;
/** Calls per alarm, unless `parallel` is higher. On the Free plan that leaves a function six subrequests. A webhook needs one. */
const FUNCTION_CALLS = 5;
const WEBHOOK_CALLS = 15;
/** How many alarms a request may wait for. Running handlers can use up the subrequests of each. */
const ALARMS_MAX = 10;
/** A message may be due and yet not delivered, because of an earlier one in an ordered group. Then wait a moment. */
const BLOCKED_MS = 250;

export interface FetchedBatch {
  readonly messages: readonly Message[];
  /** Another look may find more at once. */
  readonly hasMore: boolean;
  /** Infinity when none is known to become due. */
  readonly dueInMs: number;
  /** Once these messages are acknowledged, a fetch would find nothing before `dueInMs`. */
  readonly isDrained: boolean;
}

/** Remembers that a definition is in Redis, so that an object that was evicted does not store it again. */
interface StoredDefinition {
  /** The settings in the code. */
  readonly declaration: string;
  /** The group's configuration in Redis afterwards. */
  readonly config: string;
}

const DEFINED = "defined";

export interface SourceHost {
  readonly storage: SyncKvStorage;
  /** Each with a deadline of its own. */
  access(): StreamsAccess;
  /** Sets an immediate alarm, and resolves when it has fired. */
  nextAlarm(): Promise<void>;
}

export class MessageFetcher {
  readonly declared: ConsumerDefinition;
  readonly budget: SubrequestBudget;
  readonly #of: ConsumedGroup;
  readonly #host: SourceHost;
  readonly #deliveries = new WeakMap<Message, Delivery>();
  /** Which of the consumer names is in use, from 0. */
  #name = 0;
  /** How many names in a row could hold no more. */
  #fullNames = 0;
  /** The configuration that this run has assumed, until its first fetch has confirmed it. */
  #assumedConfig: string | undefined;
  #isOrdered = false;
  #limit: KeyLimit | null = null;

  constructor(of: ConsumedGroup, declared: ConsumerDefinition, host: SourceHost) {
    const calls = "handle" in declared ? FUNCTION_CALLS : WEBHOOK_CALLS;
    this.budget = new SubrequestBudget(Math.max(calls, declared.parallel));
    this.declared = declared;
    this.#of = of;
    this.#host = host;
  }

  /**
   * Stores the definition of the group, unless this object has done so. A group from `latest` is checked: if it was deleted,
   * and recreated only after the send, it would skip the message. So is one whose topic has a number of partitions, which the
   * send would otherwise decide. False when there is no topic, and no place for one.
   */
  async define(): Promise<boolean> {
    const { from } = this.declared;
    const mustPrecedeSend =
      from === "latest" || topicOptionsOf(this.declared)?.partitions !== undefined;
    const { topic, group } = this.#of;
    const config = this.#definedConfig();
    const isStored =
      config !== undefined &&
      (!mustPrecedeSend || (await readGroup(this.#host.access(), topic, group))?.text === config);
    return isStored || (await this.#put()) !== null;
  }

  /** Begins a run. Returns the group as this object last saw it; the first `take` verifies that. Null without a topic. */
  async begin(): Promise<Group | null> {
    const config = this.#definedConfig();
    if (config === undefined && (await readTopic(this.#host.access(), this.#of.topic)) === null)
      return null;
    const group = config === undefined ? await this.#put() : parseGroup(config);
    if (group === null) return null;
    this.#assumedConfig = group.text;
    const { perKey } = this.declared;
    this.#isOrdered = group.ordered;
    // Retained between runs: after a pause it still knows which messages wait for their key.
    if (perKey === undefined || group.ordered) this.#limit = null;
    else this.#limit ??= new KeyLimit(perKey, this.#settleAll);
    return group;
  }

  async #put(): Promise<Group | null> {
    const { topic, group: name } = this.#of;
    const { revision } = this.declared;
    const options = topicOptionsOf(this.declared);
    if (options && !(await defineTopic(this.#host.access(), topic, options))) return null;
    const put = await putGroup(this.#host.access(), topic, name, this.declared, revision);
    if (put.kind === "too_many_topics") return null;
    if (!("group" in put))
      throw new NotConfigured(
        `The group ${topic}.${name} cannot be created: ${put.kind}. Delete an unused group of the topic.`,
      );
    // The stored revision may be equal, or higher, as after a rollback.
    if (differences(put.group, this.declared).length > 0) {
      const advice =
        put.kind === "differs"
          ? `Set from to ${put.group.from}`
          : `Raise revision above ${put.group.definitionRevision}`;
      warnOnce(`${topic}.${name} keeps its stored settings. ${advice} to change them.`);
    }
    const stored = { declaration: this.#declaration(), config: put.group.text };
    this.#host.storage.put(DEFINED, stored satisfies StoredDefinition);
    return put.group;
  }

  #declaration(): string {
    const { declared } = this;
    const { partitions, maxLength, retentionMs, revision } = topicOptionsOf(declared) ?? {};
    return [
      groupText(declared),
      declared.revision,
      partitions,
      maxLength,
      retentionMs,
      revision,
    ].join();
  }

  /** Undefined if this object has not stored the definition that the code has now. */
  #definedConfig(): string | undefined {
    const stored = this.#host.storage.get<StoredDefinition>(DEFINED);
    return stored?.declaration === this.#declaration() ? stored.config : undefined;
  }

  /** Fetches at most `room` messages. `changed`: the group is not as `begin` returned it, so the run must start again. */
  async take(room: number, isEmptyHanded: boolean): Promise<FetchedBatch | "changed"> {
    const { topic, group } = this.#of;
    const max = (await this.#limit?.prepare(room)) ?? room;
    const consumer = this.#name === 0 ? CONSUMER : `${CONSUMER}-${this.#name + 1}`;
    const look = { topic, group, consumer, max, waitMs: SLEEPS, config: this.#assumedConfig };
    const found = await this.#send((access) =>
      withPlace(access, look, access.attempts, () =>
        lookForMessages(access, look, access.attempts),
      ),
    );
    if (found.kind === "no_such_group" && look.config !== undefined) {
      this.#host.storage.delete(DEFINED);
      return "changed";
    }
    this.#assumedConfig = undefined;
    if (found.kind === "too_many_pending" && this.#fullNames < NAMES_MAX) {
      this.#name = (this.#name + 1) % NAMES_MAX;
      this.#fullNames += 1;
      return { messages: [], hasMore: true, dueInMs: Infinity, isDrained: false };
    }
    this.#fullNames = 0;
    if (found.kind !== "messages")
      throw new NotConfigured(
        `The group ${topic}.${group} cannot fetch messages: ${found.kind}. It will retry.`,
      );
    const admitted = (await this.#limit?.admit(found.messages, room)) ?? found.messages;
    // Those behind a message that is being worked on come when it is done.
    const blockedMs = this.#isOrdered && !isEmptyHanded ? Infinity : BLOCKED_MS;
    return {
      messages: admitted.map((delivery) => this.#messageOf(delivery)),
      hasMore: found.hasMore || admitted.length < found.messages.length,
      dueInMs: found.dueInMs === 0 ? blockedMs : (found.dueInMs ?? Infinity),
      isDrained: found.isDrained === true && found.dueInMs !== 0,
    };
  }

  #messageOf(delivery: Delivery): Message {
    const message: Message = JSON.parse(messageText(delivery));
    this.#deliveries.set(message, delivery);
    return message;
  }

  deliveryOf(message: Message): Delivery {
    const delivery = this.#deliveries.get(message);
    assert(delivery !== undefined, "each message was taken here");
    return delivery;
  }

  /** Counts a call against `perKey` until the returned function is called. */
  enter(key: string | null): () => void {
    return this.#limit?.enter(key) ?? (() => {});
  }

  async settle(message: Message, settlement: Settlement): Promise<void> {
    await this.#settleAll([this.deliveryOf(message)], settlement);
  }

  /** Like `settle`, but fails if no subrequest is left. */
  async settleOnce(message: Message, settlement: Settlement): Promise<void> {
    await settle(this.#host.access(), this.#of, [this.deliveryOf(message)], settlement);
  }

  readonly #settleAll = (receipts: readonly Receipt[], settlement: Settlement) =>
    this.#send((access) => settle(access, this.#of, receipts, settlement));

  /** Sends a request of the run. If the handlers have used up the subrequests, it is sent again after an alarm. */
  async #send<Reply>(request: (access: StreamsAccess) => Promise<Reply>): Promise<Reply> {
    for (let attempt = 1; ; attempt += 1) {
      const access = this.#host.access();
      try {
        return await request(access);
      } catch (error) {
        if (!isUpstreamSubrequestLimit(error) || attempt === ALARMS_MAX) throw error;
      } finally {
        this.budget.spend(access.sent());
      }
      await this.#host.nextAlarm();
    }
  }
}
