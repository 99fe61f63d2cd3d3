/**
 * @module
 * Creates, reads and retires consumer groups, and changes their settings.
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
  type GroupName,
  getTopicKeys,
  groupConfig,
  type NoSuchTopic,
  notifyMonitor,
  type StreamsContext,
  writeToGroup,
} from "./context.ts";
import { repeatWhileCutShort } from "./cut-short.ts";
import { streamIdBefore, toStreamId } from "./identifiers/start-position.ts";
import { type PutGroupMode, runPutGroup, runRetireGroup } from "./redis/group-scripts.ts";
import { withTopic } from "./topics.ts";

export type PutGroupResult =
  | {
      readonly kind: "created" | "changed" | "unchanged" | "differs";
      /** How many times in a row this declaration and the one that it has replaced have alternated. */
      readonly replacements?: number;
      readonly group: StoredGroup;
      /** The call has started the group with the pause of a predecessor. */
      readonly hasInheritedPause?: boolean;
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
  /** The group starts, or starts again, with all that any of these has left to do. They may include itself. */
  readonly predecessors?: readonly string[];
  /** It takes over only their pause and their redriven messages, and starts at `from`. */
  readonly rereads?: boolean;
}

/**
 * Creates a group, and its topic if necessary, or changes the group's settings for future deliveries. An existing group
 * keeps its position and pending messages. Returns `differs`, and changes nothing, if the group has a different start
 * position. One round trip if the topic is cached, otherwise two.
 *
 * @param definitionRevision makes the call a declaration, which applies only if it differs from the last one
 * (`redis/definition.lua`). 0 if that names no revision. Without it, the call is an operator's change
 */
export async function putGroup(
  context: StreamsContext,
  topic: string,
  name: string,
  definition: GroupDefinition,
  definitionRevision?: number,
  { createdAtMs, mode = "change", predecessors = [], rereads = false }: PutGroupOptions = {},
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
            ...(sinceMs > 0 || mode === "own" ? pendingKeys(name, topicConfig) : []),
            ...predecessors.flatMap((of) => [
              ...pendingKeys(of, topicConfig),
              keys.group(of).group,
            ]),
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
            definitionRevision ?? "",
            sinceMs,
            mode,
            Number(mayEndEarly),
            CONSUMER_NAME,
            Number(rereads),
            ...predecessors,
          ],
          { timeoutMs: attempt.timeoutMs },
        ),
      ),
    );
  // Delayed messages that are already due must be appended before a group that skips the existing ones is created.
  // If there are more than this call can append, the group receives the rest.
  const skipsExisting = definition.from === "latest" && sinceMs === 0 && predecessors.length === 0;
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

/**
 * Stops a group from holding messages back, and gives its redriven ones to its successors. Returns false, and changes
 * nothing, if the group is missing or has external consumers, or if a successor is missing or retired itself.
 */
export async function retireGroup(
  context: StreamsContext,
  { topic, group: name }: GroupName,
  successors: readonly string[],
): Promise<boolean> {
  const keys = getTopicKeys(context, topic);
  const { kind } = await writeToGroup(
    context,
    topic,
    name,
    (group, { operation, until, timeoutMs }) =>
      runRetireGroup(
        evenIfFull(context.redis),
        [
          operation,
          keys.topic,
          keys.group(name).group,
          ...successors.map((successor) => keys.group(successor).group),
          ...listPartitions(group).map(keys.mark),
        ],
        [group.text, name, ...until, CONSUMER_NAME, ...successors],
        { timeoutMs },
      ),
  );
  if (kind !== "retired") return false;
  // Old messages that only this group still needed can now be trimmed.
  await notifyMonitor(context, (monitor) => monitor.watch(topic, 0));
  return true;
}

export interface GroupRecord extends StoredGroup {
  /** The settings that code has declared last, if any has. */
  readonly declared?: GroupDefinition;
  /** A handler or webhook has declared it. */
  readonly isManaged?: true;
  /** It is retired. */
  readonly isReplaced?: true;
}

/** Reads the group from the store, not from the cache. One round trip. */
export async function readGroup(
  context: StreamsContext,
  topic: string,
  name: string,
): Promise<GroupRecord | null> {
  const cached = groupConfig(context, topic, name);
  return await attemptRead(context.attempts, (timeoutMs) =>
    decodedRead(async () => {
      const fields = ["config", "defined", "declared", "owned", "retired"] as const;
      const [config, storedRevision, declared, owned, retired] = list(
        await context.redis.command(["HMGET", cached.key, ...fields], { timeoutMs }),
      );
      const group = cacheConfig(context, cached, nullable(config, text));
      if (group === null) return null;
      const revision = integer(storedRevision ?? 0);
      // Before format 23, a declaration was stored only beside an operator's change.
      const declaration = declared ? text(declared) : revision > 0 && encodeGroup(group);
      return {
        ...storedGroup(group, revision),
        ...(declaration ? { declared: decodeGroup(declaration) } : {}),
        ...(owned ? { isManaged: true } : {}),
        ...(retired ? { isReplaced: true } : {}),
      };
    }),
  );
}
