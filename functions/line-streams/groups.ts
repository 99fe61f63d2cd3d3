/**
 * @module
 * Creates and reads consumer groups, and changes their settings.
 */

import { attemptRead, attemptWrite } from "../../shared/kernel/attempts.ts";
import { RESULT_MARGIN_MS, workerOperationId } from "../../shared/kernel/idempotency.ts";
import { rememberConfig } from "../../shared/redis/cached-config.ts";
import { evenIfFull } from "../../shared/redis/even-if-full.ts";
import { decodedRead, integer, list, nullable, text } from "../../shared/redis/reply.ts";
import { groupConfig, keysOf, type NoSuchTopic, type StreamsAccess, tell } from "./context.ts";
import {
  GROUPS_MAX,
  type GroupDefinition,
  groupText,
  type StoredGroup,
  storedGroup,
} from "./group-config.ts";
import { streamIdBefore, streamIdOf } from "./identifiers/start-position.ts";
import { runPutGroup } from "./redis/group-scripts.ts";
import { partitionsOf } from "./topic-config.ts";
import { withTopic } from "./topics.ts";

export type GroupPut =
  | {
      readonly kind: "created" | "changed" | "unchanged" | "differs" | "same_revision";
      readonly group: StoredGroup;
    }
  | NoSuchTopic
  | { readonly kind: "too_many_groups" }
  | { readonly kind: "too_many_topics" };

interface PutGroupOptions {
  /**
   * Of a group that is restored. One from `latest` gets the messages since then, as the original would have. If a consumer has
   * created it again meanwhile, it goes back to that time.
   */
  readonly createdAtMs?: number | undefined;
  /** Leaves an existing group `unchanged`. */
  readonly ifAbsent?: boolean;
}

/**
 * Creates a group, and its topic if there is none; or changes the group's settings for the deliveries from then on. It keeps
 * its position and its pending messages. `differs` when the group begins elsewhere: then nothing has changed.
 * One round trip while the topic is cached, else two.
 *
 * @param definitionRevision from 1. With it, only a definition with a lower one or with none is replaced: a group with a higher
 * one is `unchanged`, and other settings with an equal one are `same_revision`. Without it, the stored one stays
 */
export async function putGroup(
  access: StreamsAccess,
  topic: string,
  name: string,
  definition: GroupDefinition,
  definitionRevision?: number,
  { createdAtMs, ifAbsent = false }: PutGroupOptions = {},
): Promise<GroupPut> {
  const keys = keysOf(access, topic);
  const operation = keys.operation(workerOperationId(access.newId()));
  const revision = access.newId();
  const { group, due, held } = keys.group(name);
  const sinceMs = definition.from === "latest" ? (createdAtMs ?? 0) : 0;
  const { reply } = await attemptWrite("redis", access.attempts, (attempt) =>
    withTopic(access, topic, attempt, (known) =>
      runPutGroup(
        evenIfFull(access.redis),
        [
          operation,
          keys.topic,
          group,
          keys.delayed,
          keys.delayedMessages,
          ...partitionsOf(known).map(keys.stream),
          ...(sinceMs > 0 ? partitionsOf(known).flatMap((one) => [due(one), held(one)]) : []),
        ],
        [
          known.text,
          name,
          revision,
          known.partitions,
          groupText(definition),
          sinceMs > 0 ? streamIdBefore(sinceMs) : streamIdOf(definition.from),
          attempt.expiresAtMs,
          attempt.expiresAtMs + RESULT_MARGIN_MS,
          GROUPS_MAX,
          definitionRevision ?? 0,
          sinceMs,
          ifAbsent ? "keep" : "change",
        ],
        { timeoutMs: attempt.timeoutMs },
      ),
    ),
  );
  if (!("group" in reply)) return reply;
  rememberConfig(access, groupConfig(access, topic, name), reply.group.text);
  // A poll may still wait for a deleted group of this name. The new group does not know it, so it has to look again. And a
  // group that is no longer ordered may have messages for it.
  if (reply.kind === "created" || reply.kind === "changed") {
    await tell(access, (monitor) => monitor.due(topic, name, 0));
  }
  return reply;
}

/** Reads the group from the store, not from the cache. One round trip. */
export async function readGroup(
  access: StreamsAccess,
  topic: string,
  name: string,
): Promise<StoredGroup | null> {
  const cached = groupConfig(access, topic, name);
  return await attemptRead(access.attempts, (timeoutMs) =>
    decodedRead(async () => {
      const read = ["HMGET", cached.key, "config", "defined"] as const;
      const [config, defined] = list(await access.redis.command(read, { timeoutMs }));
      const group = rememberConfig(access, cached, nullable(config, text));
      return group && storedGroup(group, integer(defined ?? 0));
    }),
  );
}
