/**
 * @module
 * Reassigns messages between consumers, and removes consumers.
 *
 * A group has a limited number of consumer slots. Short-lived consumers with unique names would soon fill them, so a
 * consumer that holds no messages is evicted to make room for a new one.
 */

import { type Attempts, attemptRead } from "../../shared/kernel/attempts.ts";
import { partitionKeys } from "../../shared/protocols/line-streams/keys.ts";
import { CONSUMERS_MAX, PENDING_MAX } from "../../shared/protocols/line-streams/limits.ts";
import {
  PLACEHOLDER_CONSUMER,
  type ReassignResult,
  runReassign,
  type SourceConsumerAction,
  type TooManyConsumers,
} from "../../shared/protocols/line-streams/reassign.ts";
import { listPartitions } from "../../shared/protocols/line-streams/topic-config.ts";
import { evenIfFull } from "../../shared/redis/even-if-full.ts";
import {
  type GroupName,
  getTopicKeys,
  type NoSuchGroup,
  notifyMonitor,
  type StreamsContext,
  withGroup,
  writeToGroup,
} from "./context.ts";
import { encodeConsumer } from "./identifiers/consumer-name.ts";
import { runRemoveIdle } from "./redis/group-scripts.ts";

export interface Reassignment {
  readonly from: string;
  readonly to: string;
  /** Moves only messages that were delivered at least this long ago. */
  readonly minIdleMs: number;
}

/**
 * Moves the unacknowledged messages of `from` to `to`, up to the pending limit of `to`. They are due immediately, and
 * their old receipts become stale. Creates the consumer `to` if necessary. One round trip.
 */
export function reassign(
  context: StreamsContext,
  groupName: GroupName,
  reassignment: Reassignment,
): Promise<ReassignResult | TooManyConsumers | NoSuchGroup> {
  const { from, to, minIdleMs } = reassignment;
  const stored = { from: encodeConsumer(from), to: encodeConsumer(to), minIdleMs };
  return moveMessages(context, groupName, stored, "keep");
}

/**
 * Removes a consumer and ends its waiting polls. Its unacknowledged messages become due immediately for other
 * consumers, unless it returned them with a delay. One round trip.
 *
 * @param sourceAction `leave` for a graceful shutdown, in which the consumer has settled every message that it received
 */
export function removeConsumer(
  context: StreamsContext,
  groupName: GroupName,
  consumer: string,
  sourceAction: "remove" | "leave" = "remove",
): Promise<ReassignResult | TooManyConsumers | NoSuchGroup> {
  const removal = { from: encodeConsumer(consumer), to: PLACEHOLDER_CONSUMER, minIdleMs: 0 };
  // End the consumer's polls explicitly. A proxy may hide that the client has disconnected, and its poll would then
  // take the next message.
  return moveMessages(context, groupName, removal, sourceAction, consumer);
}

/**
 * Moves messages between two consumers, given by their stored names. The polls of `dismissedConsumer` are ended before any poll
 * is woken.
 */
async function moveMessages(
  context: StreamsContext,
  { topic, group: name }: GroupName,
  { from, to, minIdleMs }: Reassignment,
  sourceAction: SourceConsumerAction,
  dismissedConsumer?: string,
): Promise<ReassignResult | TooManyConsumers | NoSuchGroup> {
  const keys = getTopicKeys(context, topic);
  const groupKeys = keys.group(name);
  const reply = await withConsumerSlot(context, { topic, group: name }, context.attempts, () =>
    writeToGroup(context, topic, name, (group, { operation, until, timeoutMs }) =>
      runReassign(
        evenIfFull(context.redis),
        [operation, groupKeys.group, ...partitionKeys(keys, groupKeys, listPartitions(group))],
        [
          group.text,
          ...until,
          name,
          from,
          to,
          minIdleMs,
          PENDING_MAX,
          sourceAction,
          0,
          PENDING_MAX,
          CONSUMERS_MAX,
        ],
        { timeoutMs },
      ),
    ),
  );
  if (reply.kind !== "moved") return reply;
  // Even if nothing was moved, because this may be the retry of a call that failed after its write.
  wakePushConsumer(context, { topic, group: name });
  if (!reply.isAwaited) return reply;
  if (dismissedConsumer !== undefined)
    await notifyMonitor(context, (monitor) => monitor.dismiss(topic, name, dismissedConsumer));
  if (reply.moved > 0) await notifyMonitor(context, (monitor) => monitor.due(topic, name, 0));
  return reply;
}

/**
 * Wakes the group's handler or webhook, which sleeps until the previous due time. Unlike a send, a move is announced
 * only afterwards, because an announcement creates missing groups, and can fail. If it is lost, the messages still run
 * at that time.
 */
function wakePushConsumer(context: StreamsContext, groupName: GroupName): void {
  if (!context.hasPushConsumer(groupName)) return;
  context.afterReply((later) => later.announced(groupName.topic, async () => {}));
}

/** Number of slots that are freed at once, so that only one new consumer in a hundred has to wait for an eviction. */
const SLOTS_TO_FREE = 100;
/** Maximum number of evictions per call, since other consumers may take all freed slots first. */
const EVICTION_ROUNDS_MAX = 5;

/**
 * Sends a call that may need a slot for a new consumer. If the group is full, evicts consumers without messages and
 * retries.
 */
export async function withConsumerSlot<Reply extends { readonly kind: string }>(
  context: StreamsContext,
  { topic, group: name }: GroupName,
  attempts: Attempts,
  send: () => Promise<Reply>,
): Promise<Reply> {
  const keys = getTopicKeys(context, topic);
  let reply = await send();
  for (
    let rounds = 0;
    reply.kind === "too_many_consumers" && rounds < EVICTION_ROUNDS_MAX;
    rounds += 1
  ) {
    const eviction = await attemptRead(attempts, (timeoutMs) =>
      withGroup(context, topic, name, { timeoutMs }, (group) =>
        runRemoveIdle(
          evenIfFull(context.redis),
          [keys.group(name).group, ...listPartitions(group).map(keys.stream)],
          [group.text, name, CONSUMERS_MAX, SLOTS_TO_FREE],
          { timeoutMs },
        ),
      ),
    );
    if (eviction.kind === "places" && eviction.free <= 0) break;
    reply = await send();
  }
  return reply;
}
