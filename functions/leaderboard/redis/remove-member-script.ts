import type { Expired } from "../../../shared/kernel/attempts.ts";
import { withClock } from "../../../shared/redis/clock.ts";
import { list } from "../../../shared/redis/reply.ts";
import { defineScript } from "../../../shared/redis/script.ts";
import type { NoSuchBoard } from "../context.ts";
import removeSource from "./remove-member.lua";
import { type OtherDay, otherDayOrExpired } from "./stale-config.ts";

export type RemoveResult = { readonly kind: "removed" } | NoSuchBoard;

export const runRemoveMember = defineScript<
  [operation: string, board: string, metadata: string, members: string, ...rankings: string[]],
  [
    member: string,
    expiresAtMs: number,
    answerUntilMs: number,
    day: number,
    ...idsThenDefinition: string[],
  ],
  RemoveResult | OtherDay | Expired
>(withClock(removeSource), (reply) => {
  const [kind] = list(reply);
  if (kind === "removed" || kind === "no_such_board") return { kind };
  return otherDayOrExpired(reply);
});
