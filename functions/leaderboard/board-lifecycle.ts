/**
 * @module
 * Creates, resets and deletes boards.
 *
 * Every call has an operation ID. The store retains the result under that ID until the call has expired, and returns it
 * to late duplicates. A duplicate therefore neither restores a deleted board nor clears a new one.
 */

import { attemptWrite } from "../../shared/kernel/attempts.ts";
import { RESULT_MARGIN_MS, workerOperationId } from "../../shared/kernel/idempotency.ts";
import { evenIfFull, isFull } from "../../shared/redis/even-if-full.ts";
import type { RedisPort } from "../../shared/redis/port.ts";
import { type BoardDefinition, encodeDefinition } from "./board-config.ts";
import { type LeaderboardContext, withDay } from "./context.ts";
import { everyRankingId } from "./open-rankings.ts";
import {
  type ClearResult,
  type CreateResult,
  runClearBoard,
  runCreateBoard,
} from "./redis/board-scripts.ts";
import { boardKeys } from "./redis/keys.ts";

/** Creates a board unless one with this name exists. One round trip. */
export async function createBoard(
  context: LeaderboardContext,
  name: string,
  definition: BoardDefinition,
): Promise<CreateResult> {
  const keys = boardKeys(context.space, name);
  const revision = context.newId();
  const operation = keys.operation(workerOperationId(context.newId()));
  const { reply } = await attemptWrite("redis", context.attempts, async (attempt) => {
    const { timeoutMs, expiresAtMs } = attempt;
    const send = (redis: RedisPort) =>
      runCreateBoard(
        redis,
        [operation, keys.board, keys.metadata],
        [encodeDefinition(definition), revision, expiresAtMs, expiresAtMs + RESULT_MARGIN_MS],
        { timeoutMs },
      );
    try {
      return await send(context.redis);
    } catch (error) {
      // Creating a board that already exists must succeed even on a full database. A client with a board definition
      // sends this request before any other call, including calls that would free space.
      if (!isFull(error) || !(await context.redis.command(["GET", keys.board], { timeoutMs })))
        throw error;
      return await send(evenIfFull(context.redis));
    }
  });
  context.boards.set(keys.board, reply.board, context.attempts.clock());
  return reply;
}

/** Deletes a board with all its entries. Returns `no_such_board` if it did not exist. One round trip. */
export async function deleteBoard(context: LeaderboardContext, name: string): Promise<ClearResult> {
  return await clear(context, name, "");
}

/**
 * Removes all entries and keeps the configuration. Submits and cursors from before the reset are rejected afterwards.
 * One round trip.
 */
export async function resetBoard(context: LeaderboardContext, name: string): Promise<ClearResult> {
  return await clear(context, name, context.newId());
}

/** @param revision the board's next revision, or empty to delete the board */
async function clear(
  context: LeaderboardContext,
  name: string,
  revision: string,
): Promise<ClearResult> {
  const keys = boardKeys(context.space, name);
  const operation = keys.operation(workerOperationId(context.newId()));
  const { reply } = await attemptWrite("redis", context.attempts, ({ timeoutMs, expiresAtMs }) =>
    withDay(context, (day) =>
      runClearBoard(
        evenIfFull(context.redis),
        [
          operation,
          keys.board,
          keys.metadata,
          keys.members,
          keys.sequence,
          ...everyRankingId(day).flatMap((id) => [
            keys.ranking(id),
            keys.scores(id),
            keys.metadataOf(id),
          ]),
        ],
        [revision, expiresAtMs, expiresAtMs + RESULT_MARGIN_MS, day],
        { timeoutMs },
      ),
    ),
  );
  context.boards.delete(keys.board);
  return reply;
}
