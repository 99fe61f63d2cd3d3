import type { Expired } from "../../../shared/kernel/attempts.ts";
import { type Stale, staleOrExpired } from "../../../shared/redis/cached-config.ts";
import { withClock } from "../../../shared/redis/clock.ts";
import { integer, list } from "../../../shared/redis/reply.ts";
import { defineScript } from "../../../shared/redis/script.ts";
import resumeSource from "./resume.lua";

export interface Resumed {
  readonly kind: "resumed";
  /** How many messages were returned to the group. */
  readonly resumed: number;
}

/**
 * Returns to the group the messages that were sent to a consumer after a given delivery, because it never received
 * them. Such a delivery does not count, unless the message has been sent very often and may itself be breaking the
 * connection.
 */
export const runResume = defineScript<
  [operation: string, group: string, ...partitions: string[]],
  [
    group: string,
    expiresAtMs: number,
    answerUntilMs: number,
    name: string,
    consumer: string,
    pendingMax: number,
    claimedAtMs: number,
    nonce: string,
    ...unsent: string[],
  ],
  Resumed | Stale | Expired
>(withClock(resumeSource), (reply) => {
  const [kind, resumed] = list(reply);
  return kind === "resumed" ? { kind, resumed: integer(resumed) } : staleOrExpired(reply);
});
