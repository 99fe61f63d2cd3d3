/**
 * @module
 * Stores the definition of a push consumer's group and its topic in Redis, and remembers that it has. They
 * apply whenever they differ from what was declared last, regardless of revisions, so also after a rollback or a
 * restore. A group that appears in the
 * code starts where its predecessors have stopped (`succession.ts`).
 */

import type { StoredLineage } from "../../../durable-objects/line-streams/lineage.ts";
import { DEFINITION_TTL_MS } from "../../../shared/client/limits.ts";
import { groupLabel } from "../../../shared/client/patterns/line-streams/failure.ts";
import { partitionsWarning } from "../../../shared/client/patterns/line-streams/topic-definition.ts";
import type { TopicOptions } from "../../../shared/config/webhooks.ts";
import { attemptRead } from "../../../shared/kernel/attempts.ts";
import { reportMistake } from "../../../shared/kernel/report-mistake.ts";
import type { Clock } from "../../../shared/kernel/time.ts";
import { warnOnce } from "../../../shared/kernel/warnings.ts";
import {
  encodeGroup,
  type Group,
  type GroupDefinition,
  parseGroup,
} from "../../../shared/protocols/line-streams/group-config.ts";
import { GROUP_DEFAULTS } from "../../../shared/protocols/line-streams/limits.ts";
import {
  DEFINITION_STORAGE_KEY,
  type Lineage,
} from "../../../shared/protocols/line-streams/push-consumers.ts";
import {
  encodeLimits,
  hasLimits,
  type TopicLimits,
} from "../../../shared/protocols/line-streams/topic-config.ts";
import { NotConfigured } from "../../runtime/not-configured.ts";
import type { StreamsContext } from "../context.ts";
import { deleteGroup } from "../delete.ts";
import { putGroup, readGroup } from "../groups.ts";
import { readStats } from "../stats.ts";
import {
  ensureTopic,
  putTopic,
  readDeclaration,
  readTopic,
  readTopicWithGroups,
  releaseLimits,
} from "../topics.ts";
import { type ConsumerDefinition, getTopicOptions } from "./registry.ts";
import type { ConsumedGroup, GroupObjects } from "./schedule-wakeup.ts";
import { findPredecessors, ownsBacklog } from "./succession.ts";

/** Records that a definition is stored in Redis, so that the object does not store it again after an eviction. */
interface StoredDefinition {
  /** The settings declared in the code. */
  readonly declaration: string;
  /** The resulting group configuration in Redis. */
  readonly config: string;
}

export interface DefinitionHost {
  readonly storage: SyncKvStorage;
  readonly clock: Clock;
  /** Whether any handler or webhook of the topic declares its limits. */
  readonly hasDeclaredLimits: boolean;
  /** Creates a context with a fresh deadline. */
  createContext(): StreamsContext;
  readonly lineage: StoredLineage;
  readonly objects: GroupObjects;
  /** Returns the topic's groups that have a handler or webhook in this code. */
  listDeclared(): readonly string[];
  /** Those that have `alertOnDeadLetters`. */
  readonly alerting: readonly string[];
}

export class DeclaredGroup {
  readonly #group: ConsumedGroup;
  readonly #declared: ConsumerDefinition;
  readonly #host: DefinitionHost;
  #revision: string | null | undefined;
  /** When to verify the topic's limits. The first send to this instance sets it, so that an idle run costs nothing. */
  #verifyAtMs: number | undefined;
  /** Shared by concurrent calls, because a second one would restart a group that has begun to deliver. */
  #storing: Promise<Group | null> | undefined;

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
    this.#verifyAtMs ??= 0;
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
    await this.#verifyLimits();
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

  /** Each fetch verifies the group's settings, but not the topic's limits, which a restore may have replaced. */
  async #verifyLimits(): Promise<void> {
    const limits = toLimits(getTopicOptions(this.#declared));
    const nowMs = this.#host.clock();
    if (!hasLimits(limits) || nowMs < (this.#verifyAtMs ?? Infinity) || !this.#getStoredConfig())
      return;
    const context = this.#host.createContext();
    const { declared } = await attemptRead(context.attempts, (timeoutMs) =>
      readDeclaration(context, this.#group.topic, { timeoutMs, mayBeBehind: true }),
    );
    this.#verifyAtMs = nowMs + DEFINITION_TTL_MS;
    if (!declared || encodeLimits(declared) !== encodeLimits(limits)) this.forget();
  }

  /** Call when the group in Redis has turned out to differ. */
  forget(): void {
    this.#host.storage.delete(DEFINITION_STORAGE_KEY);
  }

  #storeDefinition(): Promise<Group | null> {
    this.#storing ??= this.#store().finally(() => {
      this.#storing = undefined;
    });
    return this.#storing;
  }

  async #store(): Promise<Group | null> {
    const host = this.#host;
    const { topic, group: name } = this.#group;
    const declaration = this.#serializeDeclaration();
    if (!(await defineTopic(host, topic, getTopicOptions(this.#declared)))) return null;
    const { predecessors, sources, renamed, retired } = await this.#findStart();
    const put = () =>
      putGroup(host.createContext(), topic, name, this.#definition, this.#declared.revision, {
        mode: "own",
        predecessors: sources,
        rereads: this.#declared.from === "earliest",
      });
    let putResult = await put();
    if (putResult.kind === "too_many_groups" && (await this.#deleteOneOf(retired)))
      putResult = await put();
    if (putResult.kind === "too_many_topics") return null;
    if (!("group" in putResult))
      throw reportMistake(
        new NotConfigured(
          `The group ${groupLabel(this.#group)} cannot be created: ${putResult.kind}. Delete an unused group of the topic.`,
        ),
      );
    const stored = { declaration, config: putResult.group.text };
    host.storage.put(DEFINITION_STORAGE_KEY, stored satisfies StoredDefinition);
    const { upgrade, wasOnlyAnnounced } = this.#lineage;
    const declared = host.listDeclared();
    host.lineage.save({
      group: name,
      declared,
      heirs: [name],
      isActive: true,
      upgrade,
      wasOnlyAnnounced,
    });
    this.#revision = putResult.group.revision;
    this.#verifyAtMs = host.clock() + DEFINITION_TTL_MS;
    if (putResult.hasInheritedPause) this.#reportInheritedPause(predecessors);
    // If this fails, the next send wakes them.
    if (renamed.length > 0) host.createContext().afterReply(() => host.objects.wake(renamed));
    return putResult.group;
  }

  get #lineage(): Lineage {
    return this.#host.lineage.open(this.#group.group, this.#host.clock());
  }

  /**
   * Finds the groups whose progress this one must copy (`sources`), and those that may be waiting for it to retire
   * (`renamed`). It asks all groups that the code lacks, which thereby learn of this deployment.
   */
  async #findStart() {
    const { topic, group: name } = this.#group;
    const { objects, alerting } = this.#host;
    const context = this.#host.createContext();
    const stored = await attemptRead(context.attempts, (timeoutMs) =>
      readTopicWithGroups(context, topic, { timeoutMs }),
    );
    const { groups = [], retired = [] } = stored ?? {};
    const declared = this.#host.listDeclared();
    const absent = await objects.describe(groups.filter((group) => !declared.includes(group)));
    const candidates = new Map([...absent].filter(([group]) => !retired.includes(group)));
    if ([...candidates.values()].some(({ lineage }) => lineage?.lacksSiblings)) {
      for (const entry of await objects.describe(declared)) candidates.set(...entry);
    }
    const predecessors = findPredecessors(name, { declared, alerting }, candidates);
    const lineage = this.#lineage;
    const isLive = groups.includes(name) && !retired.includes(name);
    const own = isLive && ownsBacklog(lineage) ? [name] : [];
    const isCurrent = (isLive && lineage.isActive) || predecessors.length === 0;
    const renamed = [...candidates]
      .filter(([group, { lineage }]) => group !== name && lineage?.heirs.includes(name))
      .map(([group]) => group);
    return { predecessors, sources: isCurrent ? [] : [...own, ...predecessors], renamed, retired };
  }

  /** Makes room for a group by deleting a retired one that has no dead letters. Returns false if there is none. */
  async #deleteOneOf(retired: readonly string[]): Promise<boolean> {
    const { topic } = this.#group;
    const stats = await readStats(this.#host.createContext(), topic);
    const unused = retired.find((name) => !stats?.groups.some(({ group }) => group === name));
    if (unused !== undefined) await deleteGroup(this.#host.createContext(), topic, unused);
    return unused !== undefined;
  }

  #reportInheritedPause(predecessors: readonly string[]): void {
    const { topic, group } = this.#group;
    console.warn(
      `The group ${groupLabel(this.#group)} is paused, because it has replaced ${predecessors.join(", ")} during a pause. Resume it, or pause it by its own name to end the alert.`,
    );
    const pause = { isPaused: true, isInherited: true, seenAtMs: this.#host.clock() } as const;
    this.#host.createContext().note(topic, { kind: "paused", group, ...pause });
  }

  get #definition(): GroupDefinition {
    return { ...this.#declared, from: this.#declared.from ?? GROUP_DEFAULTS.from };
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
      ...this.#host.listDeclared(),
    ].join();
  }

  /**
   * Returns the group's configuration, or undefined if this object has not stored the currently declared definition.
   */
  #getStoredConfig(): string | undefined {
    const stored = this.#host.storage.get<StoredDefinition>(DEFINITION_STORAGE_KEY);
    const isCurrent = stored?.declaration === this.#serializeDeclaration();
    return isCurrent && this.#lineage.isActive ? stored.config : undefined;
  }
}

function toLimits({ maxLength, retentionMs }: Partial<TopicOptions> = {}): TopicLimits {
  return { maxLength: maxLength ?? null, retentionMs: retentionMs ?? null };
}

/**
 * Stores the topic definition of a push consumer. A different number of partitions never stops delivery. Returns false if the
 * topic does not exist and the tenant has reached its topic limit.
 */
async function defineTopic(
  host: DefinitionHost,
  name: string,
  options: Partial<TopicOptions> = {},
): Promise<boolean> {
  const { partitions, revision = 0 } = options;
  const context = host.createContext();
  const limits = toLimits(options);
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
