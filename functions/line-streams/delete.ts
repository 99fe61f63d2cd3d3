/**
 * @module
 * Deletes groups and topics.
 */

import { attemptRead, attemptWrite } from "../../shared/kernel/attempts.ts";
import { UpstreamError } from "../../shared/kernel/errors.ts";
import { RESULT_MARGIN_MS, workerOperationId } from "../../shared/kernel/idempotency.ts";
import { partitionKeys } from "../../shared/protocols/line-streams/keys.ts";
import { listPartitions } from "../../shared/protocols/line-streams/topic-config.ts";
import { withConfig } from "../../shared/redis/cached-config.ts";
import { evenIfFull } from "../../shared/redis/even-if-full.ts";
import {
  getTopicKeys,
  notifyMonitor,
  type StreamsContext,
  toPartialFailure,
  topicConfig,
  writeToGroup,
} from "./context.ts";
import { runDeleteGroup } from "./redis/group-scripts.ts";
import { runDeleteTopic } from "./redis/topics/topic-scripts.ts";
import { readTopicWithGroups } from "./topics.ts";

/** Maximum number of attempts to delete a topic while new groups keep being created. */
const DELETE_ATTEMPTS_MAX = 3;

/** Deletes a group with its pending messages and dead letters. Succeeds if the group does not exist. One round trip. */
export async function deleteGroup(
  context: StreamsContext,
  topic: string,
  name: string,
): Promise<void> {
  await deleteGroupKeys(context, topic, name);
  // Old messages that only this group still needed can now be trimmed.
  await notifyMonitor(context, (monitor) => monitor.watch(topic, 0));
}

async function deleteGroupKeys(
  context: StreamsContext,
  topic: string,
  name: string,
): Promise<void> {
  const keys = getTopicKeys(context, topic);
  const group = keys.group(name);
  await writeToGroup(context, topic, name, (cached, { operation, until, timeoutMs }) =>
    runDeleteGroup(
      evenIfFull(context.redis),
      [
        operation,
        keys.topic,
        group.group,
        group.dead,
        group.letters,
        ...partitionKeys(keys, group, listPartitions(cached)),
        ...listPartitions(cached).map(keys.mark),
      ],
      [cached.text, name, ...until],
      { timeoutMs },
    ),
  );
  context.groups.delete(group.group);
}

/**
 * Deletes a topic with its groups and messages. Succeeds if the topic does not exist. Two round trips, plus one per
 * group.
 *
 * @throws UpstreamError with outcome `unknown` if only some groups were deleted. Calling again deletes the rest
 */
export async function deleteTopic(context: StreamsContext, name: string): Promise<void> {
  let deletedGroupCount = 0;
  try {
    for (let rounds = 0; rounds < DELETE_ATTEMPTS_MAX; rounds += 1) {
      const topicWithGroups = await attemptRead(context.attempts, (timeoutMs) =>
        readTopicWithGroups(context, name, { timeoutMs }),
      );
      if (topicWithGroups === null) return;
      for (const group of topicWithGroups.groups) {
        await deleteGroupKeys(context, name, group);
        deletedGroupCount += 1;
      }
      if (await deleteEmptyTopic(context, name)) return;
    }
  } catch (error) {
    throw toPartialFailure(error, deletedGroupCount);
  }
  throw new UpstreamError({ dependency: "redis", fault: "refused", outcome: "unknown" });
}

/** Deletes a topic that has no groups. Returns false if a group was created in the meantime. */
async function deleteEmptyTopic(context: StreamsContext, name: string): Promise<boolean> {
  const keys = getTopicKeys(context, name);
  const operation = keys.operation(workerOperationId(context.newId()));
  const { reply } = await attemptWrite("redis", context.attempts, async (attempt) => {
    const config = topicConfig(context, name);
    const deleted = await withConfig(context, config, attempt, (cached) => {
      const partitions = listPartitions(cached);
      return runDeleteTopic(
        evenIfFull(context.redis),
        [
          operation,
          keys.topics,
          keys.topicNames,
          keys.topic,
          ...partitions.map(keys.stream),
          ...partitions.map(keys.mark),
          keys.delayed,
          keys.delayedMessages,
        ],
        [cached.text, name, attempt.expiresAtMs, attempt.expiresAtMs + RESULT_MARGIN_MS],
        { timeoutMs: attempt.timeoutMs },
      );
    });
    return deleted ?? { kind: "deleted" as const };
  });
  context.topics.delete(keys.topic);
  return reply.kind === "deleted";
}
