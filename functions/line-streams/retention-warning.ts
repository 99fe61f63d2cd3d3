/**
 * @module
 * Warns when a topic without limits accumulates acknowledged messages. Nothing deletes them, so they eventually fill
 * the database, and a default retention is not an option because it would delete data that users have not agreed to
 * lose.
 *
 * The check reads the topic's stats, so it runs only once per `ACKS_PER_CHECK` acknowledgements, after the response.
 */
import { originalName } from "../../shared/client/methods/stored-name.ts";
import { attemptRead } from "../../shared/kernel/attempts.ts";
import { libraryOf, tenantNote } from "../../shared/kernel/tenant-names.ts";
import { warnOnce } from "../../shared/kernel/warnings.ts";
import type { Group } from "../../shared/protocols/line-streams/group-config.ts";
import { hasLimits } from "../../shared/protocols/line-streams/topic-config.ts";
import { readConfig } from "../../shared/redis/cached-config.ts";
import { type StreamsContext, topicConfig } from "./context.ts";
import { readStats } from "./stats.ts";

/**
 * Number of retained messages that triggers the warning. At the maximum payload size, this is a quarter of Upstash's
 * free database.
 */
const RETAINED_WARNING_THRESHOLD = 1_000;
const ACKS_PER_CHECK = 1_000;
/**
 * Age up to which a group counts as new. An older group's earlier acknowledgements were probably counted by other
 * isolates, and those counts are not available here.
 */
const NEW_GROUP_AGE_MS = 3_600_000;

/** This isolate's acknowledgements since the last check. Evicted with the cached group. */
const acks = new WeakMap<Group, number>();

export function countAcks(
  context: StreamsContext,
  { topic, group, count }: { topic: string; group: Group; count: number },
): void {
  const total = (acks.get(group) ?? initialCount(context, group)) + count;
  acks.set(group, total % ACKS_PER_CHECK);
  if (total >= ACKS_PER_CHECK)
    context.afterReply((backgroundContext) => warnIfRetaining(backgroundContext, topic));
}

/** Starting at a random count gives short-lived isolates the same check rate as long-lived ones. */
function initialCount({ attempts, random }: StreamsContext, { createdAtMs }: Group): number {
  return attempts.clock() - createdAtMs < NEW_GROUP_AGE_MS
    ? 0
    : Math.floor(random() * ACKS_PER_CHECK);
}

async function warnIfRetaining(context: StreamsContext, name: string): Promise<void> {
  const topic = await attemptRead(context.attempts, (timeoutMs) =>
    readConfig(context, topicConfig(context, name), { timeoutMs }),
  );
  if (topic === null || hasLimits(topic)) return;
  const { length = 0, groups = [] } = (await readStats(context, name)) ?? {};
  const unacknowledgedCount = Math.max(0, ...groups.map(({ lag, pending }) => lag + pending));
  if (length - unacknowledgedCount < RETAINED_WARNING_THRESHOLD) return;
  const { tenant } = context.space;
  const quotedName = JSON.stringify(originalName(name) ?? name);
  warnOnce(
    `The topic ${quotedName}${tenantNote(tenant)} retains at least ${RETAINED_WARNING_THRESHOLD} acknowledged messages and has no retention, so it will grow until Redis is full. Set one: ${libraryOf(tenant)}.topic(${quotedName}, { retentionMs }).`,
  );
}
