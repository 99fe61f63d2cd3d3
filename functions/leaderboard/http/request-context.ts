import type * as z from "zod";
import type { Call } from "../../http/endpoint.ts";
import { type Board, type BoardDefinition, definitionText } from "../board-config.ts";
import { KNOWN_BOARDS, type LeaderboardAccess } from "../context.ts";
import { BoardBody } from "./schema.ts";

/** Builds the leaderboard context for a request. */
export function accessOf(call: Pick<Call, "deps" | "principal" | "definition">): LeaderboardAccess {
  const { redis, attempts, newId, caches, config } = call.deps;
  return {
    redis,
    attempts,
    newId,
    known: caches.named<Board>("leaderboard.boards", KNOWN_BOARDS),
    space: { instance: config.instance, tenant: call.principal.tenant },
    definition: call.definition && carriedText(call.definition.body),
  };
}

/** Converts the body of a PUT into a board definition. */
export function definitionIn({ dense, ...body }: z.output<typeof BoardBody>): BoardDefinition {
  return dense ? { ...body, rankMode: "dense" } : body;
}

function carriedText(body: unknown): string | null {
  const { data } = BoardBody.safeParse(body);
  return data ? definitionText(definitionIn(data)) : null;
}
