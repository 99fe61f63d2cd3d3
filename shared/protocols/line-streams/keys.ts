/**
 * @module
 * The Redis keys of line-streams.
 *
 * Each group has two keys for each partition: `due` says when an unacknowledged message can be delivered again, and `held`
 * which delivery is its newest one. Every delivery, `nack` and reassignment writes a new nonce to `held`, and a receipt
 * is valid if it has this nonce. The scripts also keep Redis's own list of pending entries up to date, so `XPENDING` and
 * `XINFO` show the truth.
 *
 * Fields of a group that save commands:
 *
 * - `quiet`, of an unordered group: until when none of its unacknowledged messages is due, so that polls need not check
 *   for them. Each script that makes one due earlier deletes the field. It is used where one script reads all
 *   partitions.
 * - `delayed`: until when no delayed message of the topic is due. So polls check for them only when there is one, and
 *   those of a topic without any once a week. Versions without delayed messages did not write it: then the poll checks.
 * - `waiting`, also in each mark: until when a poll may be waiting, so that writers notify the monitor.
 * - `s <consumer>`: when it was last seen. While it is idle between fetches, this is when that pause ends.
 *
 * A delayed message that is due is appended like any new one, behind all that was sent before. When a partition is
 * full, its first delayed message stays where it is and is retried; its score then ends with .5. Its others that are
 * due wait aside, from score `ASIDE * (partition + 1)` on, so that those of other partitions are found. They follow
 * when the first is appended.
 */
import { type KeySpace, storeKey } from "../../redis/keys.ts";

/** Whose topic it is: the deployment and the tenant. */
export type StreamSpace = Pick<KeySpace, "instance" | "tenant">;

/** Every key of one topic. */
export interface TopicKeys {
  /** set: the tenant's topics. */
  readonly topics: string;
  /** sorted set: the same names in order, so that a page of them costs no more than its length. */
  readonly topicNames: string;
  /** hash: `config` of the topic, and `g <group>` for each group. */
  readonly topic: string;
  /** stream: a partition's messages. */
  stream(partition: number): string;
  /**
   * hash: a copy of `config` for each partition, so that producers of one partition do not lock another. `redriven` tells which
   * entries are of one group only: `last count` of those that are listed no more, then `;first last count group revision` for
   * each call. The mark of partition 0 also has `defined`: the revision of the topic's definition. Scripts count the fields of
   * `topic` to count its groups, so it cannot be there.
   */
  mark(partition: number): string;
  /** sorted set: the ids of delayed messages, by when they are due, then as they were sent. An id ends with its partition. */
  readonly delayed: string;
  /** hash: `[key, payload]` of delayed messages by id, and the number of the last one. */
  readonly delayedMessages: string;
  group(group: string): GroupKeys;
  /** string: the answer to a call, kept until no copy of the call can arrive any more. */
  operation(id: string): string;
}

export interface GroupKeys {
  /** hash: `config`, `defined`: the revision of the definition, `consumers`, and `c <consumer>`: how many messages it holds. */
  readonly group: string;
  /** sorted set: the ids of dead letters, by the age of the message. */
  readonly dead: string;
  /** hash: dead letters by id. */
  readonly letters: string;
  /** sorted set: ids of unacknowledged messages, by the time when they can be delivered again. */
  due(partition: number): string;
  /** hash: id of an unacknowledged message to `nonce deliveries consumer`, and `e <id>` to its last reported error. */
  held(partition: number): string;
}

const PATTERN = "line-streams";

export function topicKeys({ instance, tenant }: StreamSpace, topic: string): TopicKeys {
  const space = { instance, pattern: PATTERN, node: null, tenant };
  const base = storeKey(space, topic);
  return {
    topics: storeKey(space),
    topicNames: `${storeKey(space)}:names`,
    topic: `${base}:topic`,
    stream: (partition) => `${base}:stream:${partition}`,
    mark: (partition) => `${base}:mark:${partition}`,
    delayed: `${base}:delayed`,
    delayedMessages: `${base}:delayed-messages`,
    group: (group) => groupKeys(storeKey(space, topic, "group", group)),
    operation: (id) => `${base}:operation:${id}`,
  };
}

function groupKeys(base: string): GroupKeys {
  return {
    group: base,
    dead: `${base}:dead`,
    letters: `${base}:letters`,
    due: (partition) => `${base}:due:${partition}`,
    held: (partition) => `${base}:held:${partition}`,
  };
}

/** The keys of each partition that most scripts need: stream, due, held. */
export function partitionKeys(
  keys: TopicKeys,
  group: GroupKeys,
  partitions: readonly number[],
): string[] {
  return partitions.flatMap((partition) => [
    keys.stream(partition),
    group.due(partition),
    group.held(partition),
  ]);
}
