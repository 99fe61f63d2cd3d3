/**
 * @module
 * Creates and reads consumer groups, and changes their settings.
 */

import { assert } from "../../shared/kernel/assert.ts";
import { attemptRead, attemptWrite } from "../../shared/kernel/attempts.ts";
import { RESULT_MARGIN_MS, workerOperationId } from "../../shared/kernel/idempotency.ts";
import {
  decodeGroup,
  encodeGroup,
  GROUPS_MAX,
  type GroupDefinition,
  type StoredGroup,
  storedGroup,
} from "../../shared/protocols/line-streams/group-config.ts";
import { CONSUMER_NAME } from "../../shared/protocols/line-streams/push-consumers.ts";
import { listPartitions, type Topic } from "../../shared/protocols/line-streams/topic-config.ts";
import { cacheConfig } from "../../shared/redis/cached-config.ts";
import { evenIfFull } from "../../shared/redis/even-if-full.ts";
import { decodedRead, integer, list, nullable, text } from "../../shared/redis/reply.ts";
import {
  getTopicKeys,
  groupConfig,
  type NoSuchTopic,
  notifyMonitor,
  type StreamsContext,
} from "./context.ts";
import { repeatWhileCutShort } from "./cut-short.ts";
import { streamIdBefore, toStreamId } from "./identifiers/start-position.ts";
import { type PutGroupMode, runPutGroup } from "./redis/group-scripts.ts";
import { withTopic } from "./topics.ts";

export type PutGroupResult =
  | {
      readonly kind: "created" | "changed" | "unchanged" | "differs" | "same_revision";
      readonly group: StoredGroup;
    }
  | NoSuchTopic
  | { readonly kind: "too_many_groups" }
  | { readonly kind: "too_many_topics" };

interface PutGroupOptions {
  /**
   * The original creation time of a group that is being restored. A group that starts from `latest` receives all
   * messages since that time, as the original would have. If a consumer has recreated the group in the meantime, it is
   * rewound to that time.
   */
  readonly createdAtMs?: number | undefined;
  readonly mode?: PutGroupMode;
  /** If the group is created, it continues where this one has stopped. */
  readonly predecessor?: string | undefined;
}

/**
 * Creates a group, and its topic if necessary, or changes the group's settings for future deliveries. An existing group
 * keeps its position and pending messages. Returns `differs`, and changes nothing, if the group has a different start
 * position. One round trip if the topic is cached, otherwise two.
 *
 * @param definitionRevision at least 1. If given, the definition only replaces one with a lower revision or none. A
 * higher stored revision yields `unchanged`, and an equal revision with different settings yields `same_revision`. If
 * omitted, the stored revision is kept
 */
export async function putGroup(
  context: StreamsContext,
  topic: string,
  name: string,
  definition: GroupDefinition,
  definitionRevision?: number,
  { createdAtMs, mode = "change", predecessor = "" }: PutGroupOptions = {},
): Promise<PutGroupResult> {
  const keys = getTopicKeys(context, topic);
  const operation = keys.operation(workerOperationId(context.newId()));
  const revision = context.newId();
  const { group } = keys.group(name);
  const pendingKeys = (of: string, config: Topic) => {
    const { due, held } = keys.group(of);
    return listPartitions(config).flatMap((partition) => [due(partition), held(partition)]);
  };
  const sinceMs = definition.from === "latest" ? (createdAtMs ?? 0) : 0;
  const put = (mayEndEarly: boolean) =>
    attemptWrite("redis", context.attempts, (attempt) =>
      withTopic(context, topic, attempt, (topicConfig) =>
        runPutGroup(
          evenIfFull(context.redis),
          [
            operation,
            keys.topic,
            group,
            keys.delayed,
            keys.delayedMessages,
            ...listPartitions(topicConfig).map(keys.stream),
            ...listPartitions(topicConfig).map(keys.mark),
            ...(sinceMs > 0 || predecessor ? pendingKeys(name, topicConfig) : []),
            ...(predecessor
              ? [...pendingKeys(predecessor, topicConfig), keys.group(predecessor).group]
              : []),
          ],
          [
            topicConfig.text,
            name,
            revision,
            topicConfig.partitions,
            encodeGroup(definition),
            sinceMs > 0 ? streamIdBefore(sinceMs) : toStreamId(definition.from),
            attempt.expiresAtMs,
            attempt.expiresAtMs + RESULT_MARGIN_MS,
            GROUPS_MAX,
            definitionRevision ?? 0,
            sinceMs,
            mode,
            Number(mayEndEarly),
            predecessor,
            CONSUMER_NAME,
          ],
          { timeoutMs: attempt.timeoutMs },
        ),
      ),
    );
  // Delayed messages that are already due must be appended before a group that skips the existing ones is created.
  // If there are more than this call can append, the group receives the rest.
  const skipsExisting = definition.from === "latest" && sinceMs === 0;
  const last = await repeatWhileCutShort(
    context,
    () => put(skipsExisting),
    (written) => written.reply.kind === "cut_short",
  );
  const { reply } = last.reply.kind === "cut_short" ? await put(false) : last;
  assert(reply.kind !== "cut_short", "the last call may not end early");
  if (!("group" in reply)) return reply;
  cacheConfig(context, groupConfig(context, topic, name), reply.group.text);
  // Wake the waiting polls. A poll may still be waiting on a deleted group with this name, and must fetch again because
  // the new group has no record of that poll. Also, turning off `ordered` can unblock messages.
  if (reply.kind === "created" || reply.kind === "changed") {
    await notifyMonitor(context, (monitor) => monitor.due(topic, name, 0));
  }
  return reply;
}

/** Reads the group from the store, not from the cache. One round trip. */
export async function readGroup(
  context: StreamsContext,
  topic: string,
  name: string,
): Promise<(StoredGroup & { readonly declared?: GroupDefinition }) | null> {
  const cached = groupConfig(context, topic, name);
  return await attemptRead(context.attempts, (timeoutMs) =>
    decodedRead(async () => {
      const command = ["HMGET", cached.key, "config", "defined", "declared"] as const;
      const [config, storedRevision, declared] = list(
        await context.redis.command(command, { timeoutMs }),
      );
      const group = cacheConfig(context, cached, nullable(config, text));
      return (
        group && {
          ...storedGroup(group, integer(storedRevision ?? 0)),
          ...(declared ? { declared: decodeGroup(text(declared)) } : {}),
        }
      );
    }),
  );
}
