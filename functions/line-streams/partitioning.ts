/** @module Chooses the partitions of a send's messages. */
import { hash32 } from "../../shared/kernel/encoding/hash32.ts";
import {
  isGuess,
  listPartitions,
  partitionOfKey,
  type Topic,
} from "../../shared/protocols/line-streams/topic-config.ts";
import type { NewMessage } from "./delayed-retry.ts";

/** Range of the random number that picks a partition for keyless messages. Far larger than any number of partitions. */
export const KEYLESS_HASH_RANGE = 1_000_003;

/** The cached topics for which a script has reported an ordered group. */
export const orderedTopics = new WeakSet<Topic>();

/**
 * Returns each message's partition, and the distinct partitions that the batch affects. A guessed topic's partition
 * count is unknown, so in that case it returns the hashes of the keys, which the script maps to partitions, and lists
 * all partitions as affected.
 */
export function assignPartitions(
  messages: readonly NewMessage[],
  topic: Topic,
  keylessHash: number,
) {
  if (isGuess(topic)) {
    const hashes = messages.map(({ key }) => (key === null ? keylessHash : hash32(key)));
    return { partitions: hashes, touched: listPartitions(topic) };
  }
  const keyless = orderedTopics.has(topic) ? 0 : keylessHash % topic.partitions;
  const partitions = messages.map(({ key }) =>
    key === null ? keyless : partitionOfKey(key, topic.partitions),
  );
  return { partitions, touched: [...new Set(partitions)] };
}
