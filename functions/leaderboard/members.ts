/**
 * @module
 * Operations on a member that do not involve a score: replacing its metadata, and removing it.
 */

import { attemptWrite } from "../../shared/kernel/attempts.ts";
import { RESULT_MARGIN_MS, workerOperationId } from "../../shared/kernel/idempotency.ts";
import { evenIfFull } from "../../shared/redis/even-if-full.ts";
import { type LeaderboardContext, withDay } from "./context.ts";
import { everyRankingId } from "./open-rankings.ts";
import {
  type RemoveResult,
  runRemoveMember,
  runSetMetadata,
  type SetMetadataResult,
} from "./redis/board-scripts.ts";
import { ALL_TIME, boardKeys } from "./redis/keys.ts";

/**
 * Replaces a member's metadata in every ranking. One round trip.
 *
 * @param metadata JSON text
 */
export async function setMetadata(
  context: LeaderboardContext,
  name: string,
  { member, metadata }: { readonly member: string; readonly metadata: string },
): Promise<SetMetadataResult> {
  const keys = boardKeys(context.space, name);
  const operation = keys.operation(workerOperationId(context.newId()));
  const { reply } = await attemptWrite("redis", context.attempts, ({ timeoutMs, expiresAtMs }) =>
    withDay(context, (day) => {
      const windows = everyRankingId(day).slice(1).map(keys.metadataOf);
      return runSetMetadata(
        context.redis,
        [operation, keys.board, keys.metadata, keys.members, keys.ranking(ALL_TIME), ...windows],
        [member, metadata, expiresAtMs, expiresAtMs + RESULT_MARGIN_MS, day],
        { timeoutMs },
      );
    }),
  );
  return reply;
}

/**
 * Removes a member and all its data from every window that can still be read. Also returns `removed` if the member does
 * not exist. One round trip.
 */
export async function removeMember(
  context: LeaderboardContext,
  name: string,
  member: string,
): Promise<RemoveResult> {
  const { definition = "" } = context;
  if (definition === null) return { kind: "no_such_board" };
  const keys = boardKeys(context.space, name);
  const operation = keys.operation(workerOperationId(context.newId()));
  const { reply } = await attemptWrite("redis", context.attempts, ({ timeoutMs, expiresAtMs }) =>
    withDay(context, (day) => {
      const ids = everyRankingId(day);
      return runRemoveMember(
        evenIfFull(context.redis),
        [
          operation,
          keys.board,
          keys.metadata,
          keys.members,
          ...ids.map(keys.ranking),
          ...ids.map(keys.scores),
          ...ids.map(keys.metadataOf),
        ],
        [member, expiresAtMs, expiresAtMs + RESULT_MARGIN_MS, day, ...ids, definition],
        { timeoutMs },
      );
    }),
  );
  return reply;
}
