/**
 * @module
 * Stores the definition of a push consumer's group and its topic in Redis, and remembers that it has.
 */
import { groupLabel } from "../../../shared/client/patterns/line-streams/failure.ts";
import { partitionsWarning } from "../../../shared/client/patterns/line-streams/topic-definition.ts";
import type { TopicOptions } from "../../../shared/config/webhooks.ts";
import { tenantNote } from "../../../shared/kernel/tenant-names.ts";
import { warnOnce } from "../../../shared/kernel/warnings.ts";
import {
  encodeGroup,
  findDifferences,
  type Group,
  parseGroup,
} from "../../../shared/protocols/line-streams/group-config.ts";
import { limitDifferences } from "../../../shared/protocols/line-streams/topic-config.ts";
import { NotConfigured } from "../../http/problems/not-configured.ts";
import { getTopicKeys, type StreamsContext } from "../context.ts";
import { putGroup, readGroup } from "../groups.ts";
import { putTopic, readTopic } from "../topics.ts";
import { type ConsumerDefinition, getTopicOptions } from "./registry.ts";
import type { ConsumedGroup } from "./schedule-wakeup.ts";

/** Records that a definition is stored in Redis, so that the object does not store it again after an eviction. */
interface StoredDefinition {
  /** The settings declared in the code. */
  readonly declaration: string;
  /** The resulting group configuration in Redis. */
  readonly config: string;
}

export const DEFINITION_STORAGE_KEY = "defined";

export interface DefinitionHost {
  readonly storage: SyncKvStorage;
  /** Creates a context with a fresh deadline. */
  createContext(): StreamsContext;
}

export class DeclaredGroup {
  readonly #group: ConsumedGroup;
  readonly #declared: ConsumerDefinition;
  readonly #host: DefinitionHost;
  /** When the group of the last run was created. */
  #groupCreatedAtMs = Infinity;
  #revision: string | null | undefined;

  constructor(consumedGroup: ConsumedGroup, declared: ConsumerDefinition, host: DefinitionHost) {
    this.#group = consumedGroup;
    this.#declared = declared;
    this.#host = host;
  }

  /** Identifies the group that this instance last saw. Null if the topic did not exist, and undefined at first. */
  get revision(): string | null | undefined {
    return this.#revision;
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
    const { from } = this.#declared;
    const mustPrecedeSend =
      from === "latest" || getTopicOptions(this.#declared)?.partitions !== undefined;
    const { topic, group } = this.#group;
    const config = this.#getStoredConfig();
    const isStored =
      config !== undefined &&
      (!mustPrecedeSend ||
        (await readGroup(this.#host.createContext(), topic, group))?.text === config);
    return isStored || (await this.#storeDefinition()) !== null;
  }

  /** Returns the group as this object last saw it, and stores it if necessary. Null if the topic does not exist. */
  async load(): Promise<Group | null> {
    const config = this.#getStoredConfig();
    if (
      config === undefined &&
      (await readTopic(this.#host.createContext(), this.#group.topic)) === null
    ) {
      this.#revision = null;
      return null;
    }
    const group = config === undefined ? await this.#storeDefinition() : parseGroup(config);
    if (group !== null) this.#groupCreatedAtMs = group.createdAtMs;
    this.#revision = group?.revision ?? null;
    return group;
  }

  /** Call when the group in Redis has turned out to differ. */
  forget(): void {
    this.#host.storage.delete(DEFINITION_STORAGE_KEY);
  }

  async #storeDefinition(): Promise<Group | null> {
    const { topic, group: name } = this.#group;
    const { revision } = this.#declared;
    const options = getTopicOptions(this.#declared);
    if (options && !(await defineTopic(this.#host.createContext(), topic, options))) return null;
    const putResult = await putGroup(
      this.#host.createContext(),
      topic,
      name,
      this.#declared,
      revision,
      { countsMessages: this.#declared.from === "earliest" },
    );
    if (putResult.kind === "too_many_topics") return null;
    if (!("group" in putResult))
      throw new NotConfigured(
        `The group ${groupLabel(this.#group)} cannot be created: ${putResult.kind}. Delete an unused group of the topic.`,
      );
    // The stored settings win if their revision is equal or higher, as after a rollback.
    if (findDifferences(putResult.group, this.#declared).length > 0) {
      const advice =
        putResult.kind === "differs"
          ? `Set from to ${putResult.group.from}`
          : `Raise revision above ${putResult.group.definitionRevision}`;
      warnOnce(`${groupLabel(this.#group)} keeps its stored settings. ${advice} to change them.`);
    }
    if (putResult.messageCount > 0) this.#warnOfOldMessages(putResult.messageCount);
    const stored = { declaration: this.#serializeDeclaration(), config: putResult.group.text };
    this.#host.storage.put(DEFINITION_STORAGE_KEY, stored satisfies StoredDefinition);
    this.#revision = putResult.group.revision;
    return putResult.group;
  }

  /** Warns that a new group will handle the topic's existing messages. Older code may have recreated a deleted one. */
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
    const declared = this.#declared;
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
