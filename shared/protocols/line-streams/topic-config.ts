/**
 * @module
 * A topic's configuration, its stored format, and the mapping from keys to partitions.
 *
 *     1 <revision> <createdAtMs> <partitions> <maxLength or -> <retentionMs or ->
 *
 * The first number is the version of this format. A script gets the text that the Worker has cached and compares it
 * with the stored one, so a Worker never acts on an outdated configuration.
 *
 * A revision begins with `DEFAULT_RETENTION_MARK`, unless its topic was created before format 22, or restores such a one.
 */
import { hash32 } from "../../kernel/encoding/hash32.ts";
import { integer, MalformedReply } from "../../redis/reply.ts";
import { PARTITIONS_MAX } from "./limits.ts";

/** Number of partitions of a topic that is created by its first message. */
export const PARTITIONS_DEFAULT = 4;
/** How long a topic without limits retains the messages that its groups have handled. */
export const RETENTION_MS_DEFAULT = 86_400_000;
/** No random ID contains it. */
export const DEFAULT_RETENTION_MARK = ".";
/** Maximum number of topics per tenant. */
export const TOPICS_MAX = 10_000;

export interface TopicLimits {
  /** Maximum number of messages per partition. */
  readonly maxLength: number | null;
  readonly retentionMs: number | null;
}

/** The settings that the caller chooses. */
export interface TopicDefinition extends TopicLimits {
  readonly partitions: number;
}

/** The topic definition that the caller declared and sent along with a call. */
export interface DeclaredTopicSettings extends TopicLimits {
  readonly partitions: number | undefined;
  readonly revision: number;
  /** Whether a send requires the topic to have these settings and this revision. Otherwise the stored ones apply. */
  readonly mustMatch: boolean;
}

export interface Topic extends TopicDefinition {
  /** A random id that changes each time the topic is created. */
  readonly revision: string;
  readonly createdAtMs: number;
  /** The configuration as stored in Redis. */
  readonly text: string;
}

export interface StoredTopic extends Topic {
  /**
   * The highest revision that a caller has passed with a definition. Stored outside `text`.
   */
  readonly definitionRevision?: number;
}

const FORMAT_VERSION = "1";
const NO_LIMIT = "-";

/** Encodes the limits, which are the only part of the stored text that can change. */
export function encodeLimits({ maxLength, retentionMs }: TopicLimits): string {
  return `${maxLength ?? NO_LIMIT} ${retentionMs ?? NO_LIMIT}`;
}

export function decodeLimits(text: string): TopicLimits {
  const [maxLength, retentionMs] = text.split(" ");
  return {
    maxLength: maxLength === NO_LIMIT ? null : integer(maxLength),
    retentionMs: retentionMs === NO_LIMIT ? null : integer(retentionMs),
  };
}

/** @throws MalformedReply if the text is not a stored topic configuration */
export function parseTopic(text: string): Topic {
  const [format, revision, createdAt, partitions, ...limits] = text.split(" ");
  if (format !== FORMAT_VERSION || !revision) throw new MalformedReply();
  return {
    revision,
    createdAtMs: integer(createdAt),
    partitions: integer(partitions),
    ...decodeLimits(limits.join(" ")),
    text,
  };
}

/** Placeholder revision of a guessed topic. */
const GUESSED_REVISION = "?";

/**
 * Builds the placeholder that a send uses when the isolate has not cached the topic. The send passes the keys of all
 * these partitions, and `produce.lua` chooses among them.
 */
export function guessTopic(declared: DeclaredTopicSettings | undefined): Topic {
  const partitions = declared?.partitions ?? PARTITIONS_MAX;
  const required = declared?.mustMatch
    ? `${declared.revision} ${encodeLimits(declared)} ${declared.partitions ?? "*"}`
    : "";
  const text = `${GUESSED_REVISION} ${partitions} ${required}`;
  return {
    revision: GUESSED_REVISION,
    createdAtMs: 0,
    partitions,
    maxLength: null,
    retentionMs: null,
    text,
  };
}

export function isGuess({ revision }: Topic): boolean {
  return revision === GUESSED_REVISION;
}

/** @param definitionRevision 0 if there is none */
export function storedTopic(topic: Topic, definitionRevision: number): StoredTopic {
  return { ...topic, ...(definitionRevision > 0 && { definitionRevision }) };
}

export function hasLimits({ maxLength, retentionMs }: TopicLimits): boolean {
  return maxLength !== null || retentionMs !== null;
}

/** A topic from before format 22 retains all messages unless it has limits. */
export function hasDefaultRetention(topic: Topic): boolean {
  return !hasLimits(topic) && topic.revision.startsWith(DEFAULT_RETENTION_MARK);
}

export function listPartitions({ partitions }: Pick<TopicDefinition, "partitions">): number[] {
  return Array.from({ length: partitions }, (_, partition) => partition);
}

/**
 * Maps a key to its partition. `produce.lua` has the same logic. Never change it, or messages with the same key would
 * lose their order.
 */
export function partitionOfKey(key: string, partitions: number): number {
  return hash32(key) % partitions;
}
