/**
 * @module
 * Stores the definition of a push consumer's group and its topic in Redis, and remembers that it has. They
 * replace whatever is stored, regardless of revisions, so they also apply after a rollback.
 */
import { groupLabel } from "../../../shared/client/patterns/line-streams/failure.ts";
import { partitionsWarning } from "../../../shared/client/patterns/line-streams/topic-definition.ts";
import type { TopicOptions } from "../../../shared/config/webhooks.ts";
import { attemptRead } from "../../../shared/kernel/attempts.ts";
import { warnOnce } from "../../../shared/kernel/warnings.ts";
import {
  encodeGroup,
  type Group,
  type GroupDefinition,
  parseGroup,
} from "../../../shared/protocols/line-streams/group-config.ts";
import { GROUP_DEFAULTS } from "../../../shared/protocols/line-streams/limits.ts";
import { hasLimits } from "../../../shared/protocols/line-streams/topic-config.ts";
import { NotConfigured } from "../../http/problems/not-configured.ts";
import type { StreamsContext } from "../context.ts";
import { putGroup, readGroup } from "../groups.ts";
import { ensureTopic, putTopic, readTopic, readTopicWithGroups, releaseLimits } from "../topics.ts";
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
  /** Whether any handler or webhook of the topic declares its limits. */
  readonly hasDeclaredLimits: boolean;
  /** Creates a context with a fresh deadline. */
  createContext(): StreamsContext;
  /** Returns those of the topic's groups whose handler or webhook the code no longer has. */
  findRemovedGroups(groups: readonly string[]): Promise<readonly string[]>;
}

/** The group is new, and could be the successor of several others. */
class UnknownStart extends NotConfigured {}

export class DeclaredGroup {
  readonly #group: ConsumedGroup;
  readonly #declared: ConsumerDefinition;
  readonly #host: DefinitionHost;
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
    try {
      return isStored || (await this.#storeDefinition()) !== null;
    } catch (error) {
      // The send can go ahead, because the removed groups retain its messages. Each run logs the error.
      if (error instanceof UnknownStart) return true;
      throw error;
    }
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
    if (!(await defineTopic(this.#host, topic, getTopicOptions(this.#declared)))) return null;
    const predecessor = await this.#findPredecessor();
    const putResult = await putGroup(
      this.#host.createContext(),
      topic,
      name,
      this.#definition,
      revision,
      { mode: "own", predecessor },
    );
    if (putResult.kind === "too_many_topics") return null;
    if (!("group" in putResult))
      throw new NotConfigured(
        `The group ${groupLabel(this.#group)} cannot be created: ${putResult.kind}. Delete an unused group of the topic.`,
      );
    const stored = { declaration: this.#serializeDeclaration(), config: putResult.group.text };
    this.#host.storage.put(DEFINITION_STORAGE_KEY, stored satisfies StoredDefinition);
    this.#revision = putResult.group.revision;
    return putResult.group;
  }

  get #definition(): GroupDefinition {
    return { ...this.#declared, from: this.#declared.from ?? GROUP_DEFAULTS.from };
  }

  /** Returns the group that a new one replaces, as after a rename, unless the code says where it starts. */
  async #findPredecessor(): Promise<string | undefined> {
    if (this.#declared.from !== undefined) return undefined;
    const context = this.#host.createContext();
    const stored = await attemptRead(context.attempts, (timeoutMs) =>
      readTopicWithGroups(context, this.#group.topic, { timeoutMs }),
    );
    if (stored === null || stored.groups.includes(this.#group.group)) return undefined;
    const removed = await this.#host.findRemovedGroups(stored.groups);
    if (removed.length <= 1) return removed[0];
    throw new UnknownStart(
      `The new group ${groupLabel(this.#group)} waits, because it could replace any of ${removed.join(", ")}. Delete all but the one whose work it continues, or set its from.`,
    );
  }

  #serializeDeclaration(): string {
    const declared = this.#declared;
    const { partitions, maxLength, retentionMs, revision } = getTopicOptions(declared) ?? {};
    return [
      encodeGroup(this.#definition),
      declared.from,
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
 * Stores the topic definition of a push consumer. A different number of partitions never stops delivery. Returns false if the
 * topic does not exist and the tenant has reached its topic limit.
 */
async function defineTopic(
  host: DefinitionHost,
  name: string,
  { partitions, maxLength, retentionMs, revision }: Partial<TopicOptions> = {},
): Promise<boolean> {
  const context = host.createContext();
  const limits = { maxLength: maxLength ?? null, retentionMs: retentionMs ?? null };
  // Limits may be set elsewhere, so only those that a push consumer used to declare are removed.
  let putResult = hasLimits(limits)
    ? await putTopic(context, name, { ...limits, partitions }, revision, "own")
    : await (host.hasDeclaredLimits ? ensureTopic : releaseLimits)(context, name);
  if (putResult.kind === "differs" && hasLimits(limits))
    putResult = await putTopic(context, name, limits, revision, "own");
  if (putResult.kind === "too_many_topics") return false;
  if (partitions !== undefined && partitions !== putResult.topic.partitions)
    warnOnce(partitionsWarning({ ...context.space, topic: name }, partitions));
  return true;
}
