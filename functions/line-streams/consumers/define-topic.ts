/**
 * @module
 * Stores the topic definition that comes with a push consumer. A conflict is logged, and never stops delivery.
 */
import { partitionsWarning } from "../../../shared/client/patterns/topic-definition.ts";
import type { TopicOptions } from "../../../shared/config/webhooks.ts";
import { warnOnce } from "../../../shared/kernel/warnings.ts";
import type { StreamsContext } from "../context.ts";
import { limitDifferences } from "../topic-config.ts";
import { putTopic } from "../topics.ts";

/**
 * Stores the topic definition of a push consumer. A conflict is logged, and never stops delivery. Returns false if the
 * topic does not exist and the tenant has reached its topic limit.
 */
export async function defineTopic(
  context: StreamsContext,
  name: string,
  { partitions, maxLength, retentionMs, revision }: TopicOptions,
): Promise<boolean> {
  const limits = { maxLength: maxLength ?? null, retentionMs: retentionMs ?? null };
  let put = await putTopic(context, name, { ...limits, partitions }, revision);
  if (put.kind === "differs") {
    warnOnce(partitionsWarning(name, partitions));
    put = await putTopic(context, name, limits, revision);
  }
  if (put.kind === "too_many_topics") return false;
  // The stored limits win if their revision is equal or higher, as after a rollback.
  if (limitDifferences(put.topic, limits).length > 0) {
    warnOnce(
      `The topic "${name}" keeps its stored limits. Raise its revision above ${put.topic.definitionRevision} to change them.`,
    );
  }
  return true;
}
