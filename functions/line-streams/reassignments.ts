/**
 * @module
 * Gives the messages of one consumer to another, and removes consumers.
 *
 * A group has places for so many consumers. Short-lived ones, each with a name of its own, would soon fill them, so one that
 * holds no message gives its place to a new one.
 */

import { type Attempts, attemptRead } from "../../shared/kernel/attempts.ts";
import { partitionKeys } from "../../shared/protocols/line-streams/keys.ts";
import { CONSUMERS_MAX, PENDING_MAX } from "../../shared/protocols/line-streams/limits.ts";
import {
  type AfterReassign,
  type Moved,
  NOBODY,
  runReassign,
  type TooManyConsumers,
} from "../../shared/protocols/line-streams/reassign.ts";
import { evenIfFull } from "../../shared/redis/even-if-full.ts";
import {
  type GroupName,
  keysOf,
  type NoSuchGroup,
  type StreamsAccess,
  tell,
  withGroup,
  writeToGroup,
} from "./context.ts";
import { storedConsumer } from "./identifiers/consumer-name.ts";
import { runRemoveIdle } from "./redis/group-scripts.ts";
import { partitionsOf } from "./topic-config.ts";

export interface Reassignment {
  readonly from: string;
  readonly to: string;
  /** Moves only messages that were delivered at least so long ago. */
  readonly minIdleMs: number;
}

/**
 * Gives the unacknowledged messages of `from` to `to`, as many as `to` may hold. They are due at once, and their old
 * receipts become stale. Creates the consumer `to` if there is none. One round trip.
 */
export function reassign(
  access: StreamsAccess,
  of: GroupName,
  reassignment: Reassignment,
): Promise<Moved | TooManyConsumers | NoSuchGroup> {
  const { from, to, minIdleMs } = reassignment;
  const stored = { from: storedConsumer(from), to: storedConsumer(to), minIdleMs };
  return move(access, of, stored, "keep");
}

/**
 * Removes a consumer. Its unacknowledged messages are due at once, for any other, unless it has returned them with a delay. Its
 * waiting polls end. One round trip.
 *
 * @param then `leave` if it has settled all that it received
 */
export function removeConsumer(
  access: StreamsAccess,
  of: GroupName,
  consumer: string,
  then: "remove" | "leave" = "remove",
): Promise<Moved | TooManyConsumers | NoSuchGroup> {
  const removal = { from: storedConsumer(consumer), to: NOBODY, minIdleMs: 0 };
  // A proxy may hide that its client has gone. Then such a poll would take the next message.
  return move(access, of, removal, then, consumer);
}

/** Of stored names. The polls of `dismissed` end before the messages wake any. */
async function move(
  access: StreamsAccess,
  { topic, group: name }: GroupName,
  { from, to, minIdleMs }: Reassignment,
  then: AfterReassign,
  dismissed?: string,
): Promise<Moved | TooManyConsumers | NoSuchGroup> {
  const keys = keysOf(access, topic);
  const groupKeys = keys.group(name);
  const reply = await withPlace(access, { topic, group: name }, access.attempts, () =>
    writeToGroup(access, topic, name, (group, { operation, until, timeoutMs }) =>
      runReassign(
        evenIfFull(access.redis),
        [operation, groupKeys.group, ...partitionKeys(keys, groupKeys, partitionsOf(group))],
        [
          group.text,
          ...until,
          name,
          from,
          to,
          minIdleMs,
          PENDING_MAX,
          then,
          0,
          PENDING_MAX,
          CONSUMERS_MAX,
        ],
        { timeoutMs },
      ),
    ),
  );
  if (reply.kind !== "moved" || !reply.isAwaited) return reply;
  if (dismissed !== undefined)
    await tell(access, (monitor) => monitor.dismiss(topic, name, dismissed));
  if (reply.moved > 0) await tell(access, (monitor) => monitor.due(topic, name, 0));
  return reply;
}

/** So many places are freed together, so that only one new consumer in a hundred has to wait for it. */
const PLACES = 100;
/** How often others may take all of them first. */
const ROUNDS_MAX = 5;

/** Sends a call that may need a place for a new consumer, and makes room for it if there is none. */
export async function withPlace<Reply extends { readonly kind: string }>(
  access: StreamsAccess,
  { topic, group: name }: GroupName,
  attempts: Attempts,
  send: () => Promise<Reply>,
): Promise<Reply> {
  const keys = keysOf(access, topic);
  let reply = await send();
  for (let rounds = 0; reply.kind === "too_many_consumers" && rounds < ROUNDS_MAX; rounds += 1) {
    const freed = await attemptRead(attempts, (timeoutMs) =>
      withGroup(access, topic, name, { timeoutMs }, (group) =>
        runRemoveIdle(
          evenIfFull(access.redis),
          [keys.group(name).group, ...partitionsOf(group).map(keys.stream)],
          [group.text, name, CONSUMERS_MAX, PLACES],
          { timeoutMs },
        ),
      ),
    );
    if (freed.kind === "places" && freed.free <= 0) break;
    reply = await send();
  }
  return reply;
}
