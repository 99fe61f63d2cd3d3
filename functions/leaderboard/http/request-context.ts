import type { Call } from "../../http/endpoint.ts";
import type { Board } from "../board-config.ts";
import { KNOWN_BOARDS, type LeaderboardAccess } from "../context.ts";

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
