/**
 * @module
 * A topic's configuration, the text in which it is stored, and the partition of each key.
 *
 *     1 <revision> <createdAtMs> <partitions> <maxLength or -> <retentionMs or ->
 *
 * The first number is the version of this format. A script gets the text that the Worker has cached and compares it with
 * the stored one, so a Worker never acts on an outdated configuration.
 */
import { hash32 } from "../../shared/kernel/encoding/hash32.ts";
import { PARTITIONS_MAX } from "../../shared/protocols/line-streams/limits.ts";
import { integer, MalformedReply } from "../../shared/redis/reply.ts";

export {
  LENGTH_MAX,
  PARTITIONS_MAX,
  RETENTION_MS_MAX,
} from "../../shared/protocols/line-streams/limits.ts";

/** Of a topic that is created by its first message. */
export const PARTITIONS_DEFAULT = 4;
/** Topics of one tenant. */
export const TOPICS_MAX = 10_000;

export interface TopicLimits {
  /** Messages of one partition. */
  readonly maxLength: number | null;
  readonly retentionMs: number | null;
}

/** What the caller decides. */
export interface TopicDefinition extends TopicLimits {
  readonly partitions: number;
}

/** The definition in the caller's code, which has come with a call. */
export interface CarriedTopic extends TopicLimits {
  readonly partitions: number | undefined;
  /** The caller has stored it before, so other limits have overruled it. Until then, a call needs these limits. */
  readonly isStored: boolean;
}

export interface Topic extends TopicDefinition {
  /** Random, another one each time the topic is created. */
  readonly revision: string;
  readonly createdAtMs: number;
  /** The stored text. */
  readonly text: string;
}

export interface StoredTopic extends Topic {
  /** The highest revision that a caller gave with a definition. It is not in the text, which older versions must still parse. */
  readonly definitionRevision?: number;
}

const FORMAT = "1";
const NONE = "-";

/** The part of the text that may change. */
export function limitsText({ maxLength, retentionMs }: TopicLimits): string {
  return `${maxLength ?? NONE} ${retentionMs ?? NONE}`;
}

/** @throws MalformedReply when the text is not of this format */
export function parseTopic(text: string): Topic {
  const [format, revision, createdAt, partitions, maxLength, retentionMs] = text.split(" ");
  if (format !== FORMAT || !revision) throw new MalformedReply();
  return {
    revision,
    createdAtMs: integer(createdAt),
    partitions: integer(partitions),
    maxLength: maxLength === NONE ? null : integer(maxLength),
    retentionMs: retentionMs === NONE ? null : integer(retentionMs),
    text,
  };
}

/** Stands in a guess for the revision. */
const GUESS = "?";

/**
 * What a send gets instead of a topic that the isolate has not cached. It passes the keys of all these partitions, and
 * `produce.lua` chooses among them.
 */
export function guessTopic(carried: CarriedTopic | undefined): Topic {
  const partitions = carried?.partitions ?? PARTITIONS_MAX;
  const limits = carried === undefined || carried.isStored ? "" : limitsText(carried);
  const text = `${GUESS} ${partitions} ${limits}`;
  return { revision: GUESS, createdAtMs: 0, partitions, maxLength: null, retentionMs: null, text };
}

export function isGuess({ revision }: Topic): boolean {
  return revision === GUESS;
}

/** @param definitionRevision 0 if there is none */
export function storedTopic(topic: Topic, definitionRevision: number): StoredTopic {
  return { ...topic, ...(definitionRevision > 0 && { definitionRevision }) };
}

export function hasLimits({ maxLength, retentionMs }: TopicLimits): boolean {
  return maxLength !== null || retentionMs !== null;
}

export function limitDifferences(one: TopicLimits, other: TopicLimits): (keyof TopicLimits)[] {
  return (["maxLength", "retentionMs"] as const).filter((field) => one[field] !== other[field]);
}

export function partitionsOf({ partitions }: Pick<TopicDefinition, "partitions">): number[] {
  return Array.from({ length: partitions }, (_, partition) => partition);
}

/** The partition of a key. Never change this function, which `produce.lua` repeats: messages with one key would lose their order. */
export function partitionOfKey(key: string, partitions: number): number {
  return hash32(key) % partitions;
}
