/**
 * @module
 * Corrections: the replies that a script returns, without doing its work, when the Worker's cached board or current day
 * is outdated.
 */
import type { Expired } from "../../../shared/kernel/attempts.ts";
import { decodeStaleOrExpired, type StaleConfig } from "../../../shared/redis/cached-config.ts";
import type { RedisReply } from "../../../shared/redis/port.ts";
import { expired, integer, list } from "../../../shared/redis/reply.ts";

/** The store's clock is on a different day than the Worker's. */
export interface DayMismatch {
  readonly kind: "other_day";
  readonly storeNowMs: number;
}

export type Correction = StaleConfig | DayMismatch;

/** Decodes the correction from a script that checks both the board and the day. */
export function decodeCorrection(reply: RedisReply): Correction | Expired {
  const [kind] = list(reply);
  return kind === "stale" ? decodeStaleOrExpired(reply) : decodeDayMismatch(reply);
}

/** Decodes the correction from a script that checks only the day. */
export function decodeDayMismatch(reply: RedisReply): DayMismatch | Expired {
  const [kind, nowMs] = list(reply);
  return kind === "day" ? { kind: "other_day", storeNowMs: integer(nowMs) } : expired(reply);
}
