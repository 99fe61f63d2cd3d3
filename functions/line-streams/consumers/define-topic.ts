/**
 * @module
 * Stores the topic definition that comes with a push consumer. A conflict never stops the deliveries: it is logged.
 */
import { partitionsWarning } from "../../../shared/client/patterns/topic-definition.ts";
import type { TopicOptions } from "../../../shared/config/webhooks.ts";
import { warnOnce } from "../../../shared/kernel/warn-once.ts";
import type { StreamsAccess } from "../context.ts";
import { limitDifferences } from "../topic-config.ts";
import { putTopic } from "../topics.ts";

/** False if the topic does not exist and the tenant can have no more. */
export async function defineTopic(
  access: StreamsAccess,
  name: string,
  { partitions, maxLength, retentionMs, revision }: TopicOptions,
): Promise<boolean> {
  const limits = { maxLength: maxLength ?? null, retentionMs: retentionMs ?? null };
  let put = await putTopic(access, name, { ...limits, partitions }, revision);
  if (put.kind === "differs") {
    warnOnce(partitionsWarning(name, partitions));
    put = await putTopic(access, name, limits, revision);
  }
  if (put.kind === "too_many_topics") return false;
  // The stored revision may be equal, or higher, as after a rollback.
  if (limitDifferences(put.topic, limits).length > 0) {
    warnOnce(
      `The topic "${name}" keeps its stored limits. Raise its revision above ${put.topic.definitionRevision} to change them.`,
    );
  }
  return true;
}
