/**
 * @module
 * Takes the unacknowledged messages from a consumer: on request, when it is removed, or because it has died.
 */
import type { Expired } from "../../kernel/attempts.ts";
import { type Stale, staleOrExpired } from "../../redis/cached-config.ts";
import { integer, list } from "../../redis/reply.ts";
import { defineScript } from "../../redis/script.ts";
import { withPendingLimit } from "./pending-limit.ts";
import reassignSource from "./reassign.lua";

/**
 * Holds the messages that were taken from one consumer and given to no other. No real consumer has a parenthesis in its name.
 * It may hold any number, so Redis's list of pending entries spreads them over `(nobody)`, `(nobody)2` and so on.
 */
export const NOBODY = "(nobody)";

export interface Moved {
  readonly kind: "moved";
  readonly moved: number;
  /** How many messages the consumer still holds. */
  readonly left: number;
  /** Whether a poll may be waiting for messages of this group. */
  readonly isAwaited: boolean;
}

/**
 * What becomes of the first consumer. If it is removed, what it has returned keeps its delay. `leave`: it is removed by itself,
 * and has settled all that it received. So what it still has was never received: that delivery does not count.
 */
export type AfterReassign = "keep" | "remove" | "leave";

/** Nothing was moved: the group has as many consumers as it may have, and the new holder is not one of them. */
export interface TooManyConsumers {
  readonly kind: "too_many_consumers";
}

/** Gives the unacknowledged messages of one consumer to another, and may then remove the first one. */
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
    then: AfterReassign,
    onlyDue: 0 | 1,
    pendingMax: number,
    consumersMax: number,
  ],
  Moved | TooManyConsumers | Stale | Expired
>(withPendingLimit(reassignSource), (reply) => {
  const [kind, moved, left, isAwaited] = list(reply);
  if (kind === "too_many_consumers") return { kind };
  if (kind !== "moved") return staleOrExpired(reply);
  return {
    kind,
    moved: integer(moved),
    left: integer(left),
    isAwaited: integer(isAwaited) === 1,
  };
});
