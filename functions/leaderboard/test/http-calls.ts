/** @module Calls the pattern over HTTP. */
import { type CalledWorker, type CallOptions, jsonCalls } from "../../http/test/json-calls.ts";
import { leaderboardRoutes } from "../http/routes.ts";

export const DEFINITION = { order: "desc", mode: "best", tie: "member" };

let boards = 0;

export function createHttpCalls(worker: CalledWorker, key: string) {
  const newName = () => {
    boards += 1;
    return `worker-test-${Date.now()}-${boards}`;
  };
  const send = jsonCalls({ worker, key, pattern: "leaderboard", routes: leaderboardRoutes });
  const call = (method: string, path: string, options?: CallOptions) =>
    send(method, `/boards/${path}`.replace("/?", "?"), options);
  return {
    newName,
    call,
    async newBoard(definition: object = {}): Promise<string> {
      const board = newName();
      await call("PUT", board, { body: { ...DEFINITION, ...definition } });
      return board;
    },
  };
}
