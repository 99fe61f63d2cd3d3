import type { Call } from "../../http/endpoint.ts";
import { KNOWN_BOARDS, type LeaderboardAccess } from "../access.ts";
import type { Board } from "../board.ts";

/** What the operations need for this request. */
export function accessOf(call: Pick<Call, "deps" | "principal">): LeaderboardAccess {
  const { redis, attempts, newId, caches, config } = call.deps;
  return {
    redis,
    attempts,
    newId,
    known: caches.named<Board>("leaderboard.boards", KNOWN_BOARDS),
    space: { instance: config.instance, tenant: call.principal.tenant },
  };
}
