/**
 * @module
 * Deletes groups and topics.
 */

import { attemptRead, attemptWrite } from "../../shared/kernel/attempts.ts";
import { UpstreamError } from "../../shared/kernel/errors.ts";
import { RESULT_MARGIN_MS, workerOperationId } from "../../shared/kernel/idempotency.ts";
import { partitionKeys } from "../../shared/protocols/line-streams/keys.ts";
import { withConfig } from "../../shared/redis/cached-config.ts";
import { evenIfFull } from "../../shared/redis/even-if-full.ts";
import {
  afterSteps,
  keysOf,
  type StreamsAccess,
  tell,
  topicConfig,
  writeToGroup,
} from "./context.ts";
import { runDeleteGroup } from "./redis/group-scripts.ts";
import { runDeleteTopic } from "./redis/topics/topic-scripts.ts";
import { partitionsOf } from "./topic-config.ts";
import { readRegistered } from "./topics.ts";

/** Maximum number of attempts to delete a topic while new groups keep being created. */
const ROUNDS_MAX = 3;

/** Deletes a group with its pending messages and dead letters. Succeeds if the group does not exist. One round trip. */
export async function removeGroup(
  access: StreamsAccess,
  topic: string,
  name: string,
): Promise<void> {
  await deleteGroup(access, topic, name);
  // Old messages that only this group still needed can now be trimmed.
  await tell(access, (monitor) => monitor.watch(topic, 0));
}

async function deleteGroup(access: StreamsAccess, topic: string, name: string): Promise<void> {
  const keys = keysOf(access, topic);
  const group = keys.group(name);
  await writeToGroup(access, topic, name, (known, { operation, until, timeoutMs }) =>
    runDeleteGroup(
      evenIfFull(access.redis),
      [
        operation,
        keys.topic,
        group.group,
        group.dead,
        group.letters,
        ...partitionKeys(keys, group, partitionsOf(known)),
      ],
      [known.text, name, ...until],
      { timeoutMs },
    ),
  );
  access.groups.delete(group.group);
}

/**
 * Deletes a topic with its groups and messages. Succeeds if the topic does not exist. Two round trips, plus one per
 * group.
 *
 * @throws UpstreamError with outcome `unknown` if only some groups were deleted. Calling again deletes the rest
 */
export async function removeTopic(access: StreamsAccess, name: string): Promise<void> {
  let groups = 0;
  try {
    for (let rounds = 0; rounds < ROUNDS_MAX; rounds += 1) {
      const registered = await attemptRead(access.attempts, (timeoutMs) =>
        readRegistered(access, name, { timeoutMs }),
      );
      if (registered === null) return;
      for (const group of registered.groups) {
        await deleteGroup(access, name, group);
        groups += 1;
      }
      if (await removeEmpty(access, name)) return;
    }
  } catch (error) {
    throw afterSteps(error, groups);
  }
  throw new UpstreamError({ dependency: "redis", fault: "refused", outcome: "unknown" });
}

/** Deletes a topic that has no groups. Returns false if a group was created in the meantime. */
async function removeEmpty(access: StreamsAccess, name: string): Promise<boolean> {
  const keys = keysOf(access, name);
  const operation = keys.operation(workerOperationId(access.newId()));
  const { reply } = await attemptWrite("redis", access.attempts, async (attempt) => {
    const config = topicConfig(access, name);
    const deleted = await withConfig(access, config, attempt, (known) => {
      const partitions = partitionsOf(known);
      return runDeleteTopic(
        evenIfFull(access.redis),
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
        [known.text, name, attempt.expiresAtMs, attempt.expiresAtMs + RESULT_MARGIN_MS],
        { timeoutMs: attempt.timeoutMs },
      );
    });
    return deleted ?? { kind: "deleted" as const };
  });
  access.topics.delete(keys.topic);
  return reply.kind === "deleted";
}
