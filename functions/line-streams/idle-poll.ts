/**
 * @module
 * Reduces the Redis cost of long polls on idle groups. A group is idle when it has no message that is unread,
 * unacknowledged or due soon. After an empty long poll on an idle group, the consumer's polls only check that nothing
 * has changed, for `IDLE_PERIOD_MS`.
 *
 * Invariants:
 * 1. The check reports "idle" only if a fetch would find nothing. An idle group gets work only from a new stream entry,
 *    a delayed message, new settings or the end of a pause, and the check reads all four. It therefore depends neither
 *    on the monitor nor on the version of the Worker that writes.
 * 2. A consumer counts as alive until its idle period ends. It holds no message, and receiving one ends that period.
 */
import { type Attempts, attemptRead } from "../../shared/kernel/attempts.ts";
import { listPartitions } from "../../shared/protocols/line-streams/topic-config.ts";
import { integer } from "../../shared/redis/reply.ts";
import { defineScript } from "../../shared/redis/script.ts";
import { type GroupName, getTopicKeys, type IdleState, type StreamsContext } from "./context.ts";
import { encodeConsumer } from "./identifiers/consumer-name.ts";
import isIdleSource from "./redis/is-idle.lua";

export const IDLE_PERIOD_MS = 10 * 60_000;
/** Tolerates small backward adjustments of the store's clock. */
const CLOCK_ADJUSTMENT_MARGIN_MS = 1_000;

interface IdleCheck extends GroupName {
  readonly consumer: string;
  readonly waitMs: number;
}

/** Whether the consumer has nothing to receive, and nothing becomes due during its wait. One round trip, three commands. */
export async function isStillIdle(
  context: StreamsContext,
  { topic, group: name, consumer, waitMs }: IdleCheck,
  { group, sinceMs, storeAheadMs }: IdleState,
  attempts: Attempts,
): Promise<boolean> {
  const keys = getTopicKeys(context, topic);
  const untilMs = Math.ceil(attempts.clock() + storeAheadMs + waitMs + CLOCK_ADJUSTMENT_MARGIN_MS);
  return await attemptRead(attempts, (timeoutMs) =>
    runIsIdle(
      context.redis,
      [keys.group(name).group, ...listPartitions(group).map(keys.stream)],
      [group.text, encodeConsumer(consumer), untilMs, sinceMs - CLOCK_ADJUSTMENT_MARGIN_MS],
      { timeoutMs },
    ),
  );
}

const runIsIdle = defineScript<
  [group: string, ...streams: string[]],
  [group: string, consumer: string, untilMs: number, sinceMs: number],
  boolean
>(isIdleSource, (reply) => integer(reply) === 1);
