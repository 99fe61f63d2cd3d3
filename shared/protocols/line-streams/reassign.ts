/**
 * @module
 * Takes unacknowledged messages away from a consumer: on request, when the consumer is removed, or because it has died.
 */
import type { Expired } from "../../kernel/attempts.ts";
import { decodeStaleOrExpired, type StaleConfig } from "../../redis/cached-config.ts";
import { withClock } from "../../redis/clock.ts";
import { integer, list } from "../../redis/reply.ts";
import { defineScript } from "../../redis/script.ts";
import reassignSource from "./reassign.lua";
import { withPendingLimit } from "./script-parts.ts";

/**
 * A placeholder consumer that holds messages which were taken from one consumer and not given to another. Real consumer
 * names cannot contain parentheses. It may hold any number of messages, so Redis's pending entries list spreads them
 * over `(nobody)`, `(nobody)2` and so on.
 */
export const PLACEHOLDER_CONSUMER = "(nobody)";

export interface ReassignResult {
  readonly kind: "moved";
  readonly moved: number;
  /** How many messages the consumer still holds. */
  readonly left: number;
  /** Whether a poll may be waiting for messages of this group. */
  readonly isAwaited: boolean;
}

/**
 * What happens to the original consumer. With `keep`, it stays in the group. With `remove`, it is removed, and the
 * messages that it has nacked keep their delay. With `leave`, the consumer removes itself after acknowledging or
 * nacking everything it received. Any message that is still assigned to it therefore never arrived, and that delivery
 * is not counted.
 */
export type SourceConsumerAction = "keep" | "remove" | "leave";

/** Nothing was moved, because the group has its maximum number of consumers and the new holder is not one of them. */
export interface TooManyConsumers {
  readonly kind: "too_many_consumers";
}

/** Gives one consumer's unacknowledged messages to another, and optionally removes the original consumer. */
export const runReassign = defineScript<
  [operation: string, group: string, ...partitions: string[]],
  [
    group: string,
    expiresAtMs: number,
    answerUntilMs: number,
    groupName: string,
    from: string,
    to: string,
    minIdleMs: number,
    messagesMax: number,
    then: SourceConsumerAction,
    onlyDue: 0 | 1,
    pendingMax: number,
    consumersMax: number,
  ],
  ReassignResult | TooManyConsumers | StaleConfig | Expired
>(withClock(withPendingLimit(reassignSource)), (reply) => {
  const [kind, moved, left, isAwaited] = list(reply);
  if (kind === "too_many_consumers") return { kind };
  if (kind !== "moved") return decodeStaleOrExpired(reply);
  return {
    kind,
    moved: integer(moved),
    left: integer(left),
    isAwaited: integer(isAwaited) === 1,
  };
});
