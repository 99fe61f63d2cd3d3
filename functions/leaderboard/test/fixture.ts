/**
 * @module
 * The test isolate with the cache of the leaderboard.
 */

import { boundedCache } from "../../../shared/kernel/bounded-cache.ts";
import {
  createIsolate,
  type Isolate,
  type IsolateDatabase,
  type IsolateOptions,
} from "../../runtime/test/isolate.ts";
import type { Board, BoardDefinition } from "../board-config.ts";
import { BOARD_CACHE, type LeaderboardContext } from "../context.ts";
import { type BoardKeys, boardKeys } from "../redis/keys.ts";

export interface Fixture extends Isolate<LeaderboardContext> {
  keys(board: string): BoardKeys;
  /** Another isolate of the same deployment, with an empty cache. */
  newIsolate(): Fixture;
}

export function createFixture(database: IsolateDatabase, options: IsolateOptions = {}): Fixture {
  const isolate = createIsolate(database, options);
  const boards = boundedCache<Board>(BOARD_CACHE);
  return {
    ...isolate,
    request: (timed) => ({ ...isolate.request(timed), boards }),
    keys: (board) => boardKeys(isolate.space, board),
    newIsolate: () => createFixture(database, { ...options, instance: isolate.instance }),
  };
}

export function definitionOf(definition: Partial<BoardDefinition> = {}): BoardDefinition {
  return {
    order: "desc",
    mode: "set",
    tie: "member",
    windows: [],
    rankMode: "ordinal",
    ...definition,
  };
}
