import type * as z from "zod";
import type { Call } from "../../http/endpoint.ts";
import { type Board, type BoardDefinition, encodeDefinition } from "../board-config.ts";
import { BOARD_CACHE, type LeaderboardContext } from "../context.ts";
import { BoardBody } from "./schema.ts";

export function createContext(
  call: Pick<Call, "deps" | "principal" | "definition">,
): LeaderboardContext {
  const { redis, attempts, newId, caches, config } = call.deps;
  return {
    redis,
    attempts,
    newId,
    boards: caches.named<Board>("leaderboard.boards", BOARD_CACHE),
    space: { instance: config.instance, tenant: call.principal.tenant },
    definition: call.definition && encodeCallerDefinition(call.definition.body),
  };
}

/** Converts the body of a PUT into a board definition. */
export function toDefinition({ dense, ...body }: z.output<typeof BoardBody>): BoardDefinition {
  return dense ? { ...body, rankMode: "dense" } : body;
}

function encodeCallerDefinition(body: unknown): string | null {
  const { data } = BoardBody.safeParse(body);
  return data ? encodeDefinition(toDefinition(data)) : null;
}
