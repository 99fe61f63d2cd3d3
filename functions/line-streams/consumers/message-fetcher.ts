/**
 * @module
 * The consumer group behind a push consumer: stores its definition, fetches its messages and settles them.
 */

import { type Failure, groupLabel, isFinal } from "../../../shared/client/consumer/failure.ts";
import type { Message } from "../../../shared/client/consumer/poll-loop.ts";
import { partitionsWarning } from "../../../shared/client/patterns/topic-definition.ts";
import type { TopicOptions } from "../../../shared/config/webhooks.ts";
import { assert } from "../../../shared/kernel/assert.ts";
import { isUpstreamSubrequestLimit } from "../../../shared/kernel/errors.ts";
import { tenantNote } from "../../../shared/kernel/tenant-names.ts";
import { type TracedResult, traced } from "../../../shared/kernel/trace-hook.ts";
import { warnOnce } from "../../../shared/kernel/warnings.ts";
import {
  encodeGroup,
  findDifferences,
  type Group,
  parseGroup,
} from "../../../shared/protocols/line-streams/group-config.ts";
import { CONSUMER_NAME } from "../../../shared/protocols/line-streams/push-consumers.ts";
import { limitDifferences } from "../../../shared/protocols/line-streams/topic-config.ts";
import { NotConfigured } from "../../http/problems/not-configured.ts";
import { type Settlement, settle } from "../acknowledge.ts";
import { getTopicKeys, type StreamsContext } from "../context.ts";
import { putGroup, readGroup } from "../groups.ts";
import { serializeMessage } from "../http/message-json.ts";
import type { Receipt } from "../identifiers/receipt.ts";
import { type Delivery, fetchMessages, REPORT_NEXT_DUE } from "../poll.ts";
import { withConsumerSlot } from "../reassignments.ts";
import { putTopic, readTopic } from "../topics.ts";
import type { CrashIsolation } from "./crash-isolation.ts";
import { KeyLimit } from "./key-concurrency.ts";
import { type ConsumerDefinition, getTopicOptions } from "./registry.ts";
import type { ConsumedGroup } from "./schedule-wakeup.ts";
import { SubrequestBudget } from "./subrequest-budget.ts";

/**
 * Maximum number of consumer names. Messages that wait for a retry or for their key stay pending, and a consumer's
 * pending messages are limited. To keep them from blocking other messages, the object then continues as `worker-2`,
 * `worker-3` and so on.
 */
const CONSUMER_NAMES_MAX = 500;
/**
 * Handler calls per alarm on the Free plan, unless `parallel` is higher. This leaves six subrequests for each function
 * call. A webhook call needs only one.
 */
const FUNCTION_CALLS_PER_ALARM = 5;
const WEBHOOK_CALLS_PER_ALARM = 15;
/**
 * Maximum number of alarms that a Redis request waits for when no subrequests are left. Each alarm resets the
 * subrequest count, but running handlers can use it up again.
 */
export const ALARM_WAITS_MAX = 10;
/** Pause before fetching again when a message in an ordered group is due but blocked by an earlier message. */
const BLOCKED_REFETCH_MS = 250;
/** By this time, a `nack` has taken effect or expired. */
const NACK_MS_MAX = 15_000;

export interface FetchedBatch {
  readonly messages: readonly Message[];
  /** Whether another fetch may find more messages immediately. */
  readonly hasMore: boolean;
  /** Time until the next message is due, or Infinity if none is known. */
  readonly dueInMs: number;
  /** Whether a fetch would find nothing before `dueInMs`, once these messages are acknowledged. */
  readonly isDrained: boolean;
}

/** Records that a definition is stored in Redis, so that the object does not store it again after an eviction. */
interface StoredDefinition {
  /** The settings declared in the code. */
  readonly declaration: string;
  /** The resulting group configuration in Redis. */
  readonly config: string;
}

export const DEFINITION_STORAGE_KEY = "defined";

export interface FetcherHost {
  readonly storage: SyncKvStorage;
  readonly isolation: CrashIsolation | null;
  readonly subrequestLimit: number;
  /** Creates a context with a fresh deadline. */
  createContext(): StreamsContext;
  /** Sets an immediate alarm, and resolves when it has fired. */
  nextAlarm(): Promise<void>;
  /** Records that this message may be a dead letter in `inMs`. */
  expectDeadLetter(id: string, inMs: number): void;
}

export class MessageFetcher {
  readonly declared: ConsumerDefinition;
  readonly budget: SubrequestBudget;
  readonly #group: ConsumedGroup;
  readonly #host: FetcherHost;
  readonly #deliveries = new WeakMap<Message, Delivery>();
  /** Index of the consumer name in use. */
  #consumerIndex = 0;
  /** Number of consecutive consumer names that were at their limit of pending messages. */
  #fullConsumerCount = 0;
  /** The group configuration that this run assumes. Cleared once the first fetch has confirmed it. */
  #assumedConfig: string | undefined;
  /** When the group of the last run was created. */
  #groupCreatedAtMs = Infinity;
  /** Counts the fetches, so that the partitions take turns in a backlog. */
  #turn = 0;
  #hasBacklog = false;
  #isOrdered = false;
  /** The stored setting, which can differ from the declared one. */
  #maxDeliveries = Infinity;
  #keyLimit: KeyLimit | null = null;

  constructor(consumedGroup: ConsumedGroup, declared: ConsumerDefinition, host: FetcherHost) {
    const { subrequestLimit } = host;
    this.budget = new SubrequestBudget({
      freeCalls: "handle" in declared ? FUNCTION_CALLS_PER_ALARM : WEBHOOK_CALLS_PER_ALARM,
      parallel: declared.parallel,
      subrequestLimit,
      onFallback: () =>
        console.warn(
          `${groupLabel(consumedGroup)} ran out of subrequests although SUBREQUEST_LIMIT is ${subrequestLimit}, and now ignores that setting. Lower it, or remove it on the Workers Free plan.`,
        ),
    });
    this.declared = declared;
    this.#group = consumedGroup;
    this.#host = host;
  }

  /**
   * Stores the group's definition, unless this object has already done so. Returns false if the topic does not exist
   * and the tenant has reached its topic limit.
   *
   * In two cases, the group is checked in Redis even if it was stored before. A deleted group that starts from `latest`
   * would skip the message if it were recreated only after the send. And if the topic declares its number of
   * partitions, a send must not create it with the default.
   */
  async define(): Promise<boolean> {
    const { from } = this.declared;
    const mustPrecedeSend =
      from === "latest" || getTopicOptions(this.declared)?.partitions !== undefined;
    const { topic, group } = this.#group;
    const config = this.#getStoredConfig();
    const isStored =
      config !== undefined &&
      (!mustPrecedeSend ||
        (await readGroup(this.#host.createContext(), topic, group))?.text === config);
    return isStored || (await this.#storeDefinition()) !== null;
  }

  /**
   * Starts a run. Returns the group as this object last saw it, which the first `take` verifies, or null if the topic
   * does not exist.
   */
  async begin(): Promise<Group | null> {
    const config = this.#getStoredConfig();
    if (
      config === undefined &&
      (await readTopic(this.#host.createContext(), this.#group.topic)) === null
    )
      return null;
    const group = config === undefined ? await this.#storeDefinition() : parseGroup(config);
    if (group === null) return null;
    this.#assumedConfig = group.text;
    this.#groupCreatedAtMs = group.createdAtMs;
    const { perKey } = this.declared;
    this.#isOrdered = group.ordered;
    this.#maxDeliveries = group.maxDeliveries;
    // Reused across runs, so that it still tracks the parked messages after a pause.
    if (perKey === undefined || group.ordered) this.#keyLimit = null;
    else this.#keyLimit ??= new KeyLimit(perKey, this.#settleAll);
    return group;
  }

  async #storeDefinition(): Promise<Group | null> {
    const { topic, group: name } = this.#group;
    const { revision } = this.declared;
    const options = getTopicOptions(this.declared);
    if (options && !(await defineTopic(this.#host.createContext(), topic, options))) return null;
    const putResult = await putGroup(
      this.#host.createContext(),
      topic,
      name,
      this.declared,
      revision,
      { countsMessages: this.declared.from === "earliest" },
    );
    if (putResult.kind === "too_many_topics") return null;
    if (!("group" in putResult))
      throw new NotConfigured(
        `The group ${groupLabel(this.#group)} cannot be created: ${putResult.kind}. Delete an unused group of the topic.`,
      );
    // The stored settings win if their revision is equal or higher, as after a rollback.
    if (findDifferences(putResult.group, this.declared).length > 0) {
      const advice =
        putResult.kind === "differs"
          ? `Set from to ${putResult.group.from}`
          : `Raise revision above ${putResult.group.definitionRevision}`;
      warnOnce(`${groupLabel(this.#group)} keeps its stored settings. ${advice} to change them.`);
    }
    if (putResult.messageCount > 0) this.#warnOfOldMessages(putResult.messageCount);
    const stored = { declaration: this.#serializeDeclaration(), config: putResult.group.text };
    this.#host.storage.put(DEFINITION_STORAGE_KEY, stored satisfies StoredDefinition);
    return putResult.group;
  }

  /** Nobody may expect a new group to handle them: older code recreates a group that was deleted. */
  #warnOfOldMessages(count: number): void {
    const context = this.#host.createContext();
    const key = getTopicKeys(context, this.#group.topic).topic;
    const topic = context.topics.get(key, context.attempts.clock());
    // If the topic was recreated too, its messages are new.
    if (topic !== undefined && topic.createdAtMs > this.#groupCreatedAtMs) return;
    console.warn(
      `${groupLabel(this.#group)}: the group was created on a topic that already holds messages (${count}), and will handle all of them. If it was deleted and older code has recreated it, they are repeats: deploy without it, and only then delete it. To skip existing messages, give a new group from: "latest".`,
    );
  }

  #serializeDeclaration(): string {
    const { declared } = this;
    const { partitions, maxLength, retentionMs, revision } = getTopicOptions(declared) ?? {};
    return [
      encodeGroup(declared),
      declared.revision,
      partitions,
      maxLength,
      retentionMs,
      revision,
    ].join();
  }

  /**
   * Returns the group's configuration, or undefined if this object has not stored the currently declared definition.
   */
  #getStoredConfig(): string | undefined {
    const stored = this.#host.storage.get<StoredDefinition>(DEFINITION_STORAGE_KEY);
    return stored?.declaration === this.#serializeDeclaration() ? stored.config : undefined;
  }

  /**
   * Fetches at most `capacity` messages. Returns `changed` if the group differs from what `begin` returned, in which case
   * the run must restart.
   */
  async take(capacity: number, holdsNoMessages: boolean): Promise<FetchedBatch | "changed"> {
    const { topic, group } = this.#group;
    const max = (await this.#keyLimit?.prepare(capacity)) ?? capacity;
    const consumer =
      this.#consumerIndex === 0 ? CONSUMER_NAME : `${CONSUMER_NAME}-${this.#consumerIndex + 1}`;
    this.#turn += 1;
    const fetchOptions = {
      topic,
      group,
      consumer,
      max,
      waitMs: REPORT_NEXT_DUE,
      config: this.#assumedConfig,
      backlogTurn: this.#hasBacklog ? this.#turn : undefined,
      alertOnDeadLetters: this.declared.alertOnDeadLetters ?? false,
      onDeadLetter: (id: string) => {
        this.#host.isolation?.forget(id);
        this.#host.expectDeadLetter(id, 0);
      },
    };
    const result = await this.#send("line-streams.poll", (context) =>
      withConsumerSlot(context, fetchOptions, context.attempts, () =>
        fetchMessages(context, fetchOptions, context.attempts),
      ),
    );
    if (result.kind === "no_such_group" && fetchOptions.config !== undefined) {
      this.#host.storage.delete(DEFINITION_STORAGE_KEY);
      return "changed";
    }
    this.#assumedConfig = undefined;
    if (result.kind === "too_many_pending" && this.#fullConsumerCount < CONSUMER_NAMES_MAX) {
      this.#consumerIndex = (this.#consumerIndex + 1) % CONSUMER_NAMES_MAX;
      this.#fullConsumerCount += 1;
      return { messages: [], hasMore: true, dueInMs: Infinity, isDrained: false };
    }
    this.#fullConsumerCount = 0;
    if (result.kind !== "messages")
      throw new NotConfigured(
        `The group ${groupLabel(this.#group)} cannot fetch messages: ${result.kind}. It will retry.`,
      );
    this.#hasBacklog = result.hasMore;
    const admitted = await this.#admit(result.messages, capacity);
    // Messages that are blocked by a running handler are fetched when that handler finishes.
    const blockedMs = this.#isOrdered && !holdsNoMessages ? Infinity : BLOCKED_REFETCH_MS;
    return {
      messages: admitted.map((delivery) => this.#toMessage(delivery)),
      hasMore: result.hasMore || admitted.length < result.messages.length,
      dueInMs: result.dueInMs === 0 ? blockedMs : (result.dueInMs ?? Infinity),
      isDrained: result.isDrained === true && result.dueInMs !== 0,
    };
  }

  /** Returns the messages whose calls may start. The others go back to the group, and their delivery does not count. */
  async #admit(fetched: readonly Delivery[], capacity: number): Promise<readonly Delivery[]> {
    const allowed = (await this.#keyLimit?.admit(fetched, capacity)) ?? fetched;
    const giveBack = (others: readonly Delivery[]) => this.#settleAll(others, { kind: "return" });
    const { visibilityMs } = this.declared;
    return (await this.#host.isolation?.admit(allowed, visibilityMs, giveBack)) ?? allowed;
  }

  #toMessage(delivery: Delivery): Message {
    const message: Message = JSON.parse(serializeMessage(delivery));
    this.#deliveries.set(message, delivery);
    return message;
  }

  getDelivery(message: Message): Delivery {
    const delivery = this.#deliveries.get(message);
    assert(delivery !== undefined, "each message was taken here");
    return delivery;
  }

  /** Registers a running call against the `perKey` limit, and returns a function that unregisters it. */
  enter(key: string | null): () => void {
    return this.#keyLimit?.enter(key) ?? (() => {});
  }

  /** Whether this failure makes the message a dead letter. */
  isFinal(message: Message, failure: Failure | undefined): boolean {
    return failure !== undefined && isFinal(failure, message, this.#maxDeliveries);
  }

  async settle(message: Message, settlement: Settlement): Promise<void> {
    await this.#send(`line-streams.${settlement.kind}`, (context) =>
      this.#settleOne(context, message, settlement),
    );
  }

  /** Like `settle`, but throws if no subrequests are left, instead of waiting for the next alarm. */
  async settleOnce(message: Message, settlement: Settlement): Promise<void> {
    await traced(`line-streams.${settlement.kind}`, () =>
      this.#settleOne(this.#host.createContext(), message, settlement),
    );
  }

  /** Records a final `nack` before it is sent, so that neither a crash nor a lost response hides the dead letter. */
  async #settleOne(context: StreamsContext, message: Message, settlement: Settlement) {
    const isFinalNack = settlement.kind === "nack" && this.isFinal(message, settlement.failure);
    if (isFinalNack) this.#host.expectDeadLetter(message.id, NACK_MS_MAX);
    const result = await settle(context, this.#group, [this.getDelivery(message)], settlement);
    const hasDied = result.kind === "settled" && result.deadLetters.length > 0;
    if (isFinalNack || hasDied) this.#host.expectDeadLetter(message.id, 0);
    return result;
  }

  readonly #settleAll = (receipts: readonly Receipt[], settlement: Settlement) =>
    this.#send(`line-streams.${settlement.kind}`, (context) =>
      settle(context, this.#group, receipts, settlement),
    );

  /**
   * Sends a Redis request for the run. If the handlers have used up the subrequests, retries it after the next alarm.
   */
  #send<Reply extends TracedResult>(
    operation: string,
    request: (context: StreamsContext) => Promise<Reply>,
  ): Promise<Reply> {
    return traced(operation, () => this.#sendAcrossAlarms(request));
  }

  async #sendAcrossAlarms<Reply>(
    request: (context: StreamsContext) => Promise<Reply>,
  ): Promise<Reply> {
    for (let attempt = 1; ; attempt += 1) {
      const context = this.#host.createContext();
      try {
        return await request(context);
      } catch (error) {
        if (!isUpstreamSubrequestLimit(error) || attempt === ALARM_WAITS_MAX) throw error;
      } finally {
        this.budget.spend(context.sent());
      }
      this.budget.fallBack();
      await this.#host.nextAlarm();
    }
  }
}

/**
 * Stores the topic definition of a push consumer. A conflict is logged, and never stops delivery. Returns false if the
 * topic does not exist and the tenant has reached its topic limit.
 */
async function defineTopic(
  context: StreamsContext,
  name: string,
  { partitions, maxLength, retentionMs, revision }: TopicOptions,
): Promise<boolean> {
  const limits = { maxLength: maxLength ?? null, retentionMs: retentionMs ?? null };
  let putResult = await putTopic(context, name, { ...limits, partitions }, revision);
  if (putResult.kind === "differs") {
    warnOnce(partitionsWarning({ ...context.space, topic: name }, partitions));
    putResult = await putTopic(context, name, limits, revision);
  }
  if (putResult.kind === "too_many_topics") return false;
  // The stored limits win if their revision is equal or higher, as after a rollback.
  if (limitDifferences(putResult.topic, limits).length > 0) {
    warnOnce(
      `The topic "${name}"${tenantNote(context.space.tenant)} keeps its stored limits. Raise its revision above ${putResult.topic.definitionRevision} to change them.`,
    );
  }
  return true;
}
