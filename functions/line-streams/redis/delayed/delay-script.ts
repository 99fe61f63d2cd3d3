import type { Expired } from "../../../../shared/kernel/attempts.ts";
import type { Stale } from "../../../../shared/redis/cached-config.ts";
import { withClock } from "../../../../shared/redis/clock.ts";
import { expired, integer, list, text } from "../../../../shared/redis/reply.ts";
import { defineScript } from "../../../../shared/redis/script.ts";
import produceSource from "../produce.lua";
import { type Adopted, type Appended, decodeProduceReply } from "../produce-script.ts";
import appendDueSource from "./append-due.lua";
import cancelSource from "./cancel.lua";
import delaySource from "./delay.lua";

export interface OtherGroups {
  readonly kind: "groups";
  /** The names of the topic's groups, separated by spaces. */
  readonly names: string;
}

/** Atomically stores the messages of a call until they are due. */
export const runDelay = defineScript<
  [operation: string, delayed: string, mark: string, messages: string, topic: string, ...string[]],
  [
    topic: string,
    expiresAtMs: number,
    answerUntilMs: number,
    refusalUntilMs: number,
    fingerprint: string,
    nonce: string,
    delayedMax: number,
    groups: string,
    ...messages: (string | number)[],
  ],
  (Appended & Adopted) | OtherGroups | Stale | Expired
>(withClock(appendDueSource, produceSource, delaySource), (reply) => {
  const [kind, names] = list(reply);
  return kind === "groups" ? { kind, names: text(names) } : decodeProduceReply(reply);
});

export type Cancelled =
  | { readonly kind: "cancelled"; readonly cancelled: number; readonly tooLate: number }
  | { readonly kind: "no_such_message" };

/** Deletes the messages of one `runDelay` call that have not been appended yet. */
export const runCancel = defineScript<
  [operation: string, sent: string, topic: string, delayed: string, messages: string],
  [expiresAtMs: number, answerUntilMs: number],
  Cancelled | Expired
>(withClock(cancelSource), (reply) => {
  const [kind, cancelled, tooLate] = list(reply);
  if (kind === "no_such_message") return { kind };
  if (kind !== "cancelled") return expired(reply);
  return { kind, cancelled: integer(cancelled), tooLate: integer(tooLate) };
});
