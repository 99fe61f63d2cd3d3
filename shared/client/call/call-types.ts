/**
 * @module
 * The types of a call. The input depends on the route alone, so that a wrong field does not compile.
 */
import type { CommonCode, Operations } from "../api.ts";
import type { ClientCode, Problem } from "../problem.ts";
import type { Route } from "./routes.ts";

export interface CallOptions {
  /**
   * How long the call may take, including retries. At most 50 s. Default: the `deadlineMs` of `patterns` or `createClient`,
   * or else 10 s. Setting any `deadlineMs` also makes the call keep trying in a known outage.
   */
  readonly deadlineMs?: number | undefined;
  /** Aborts the call, which then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

export type InputOf<Of extends Route> = Operations[Of]["input"] & CallOptions;

/** `data`, or the problem as `error`. `response` has the headers; it is absent if there was no response. */
export type AnswerOf<Of extends Route> =
  | {
      readonly data: Operations[Of]["data"];
      readonly error?: undefined;
      readonly response: Response;
    }
  | {
      readonly data?: undefined;
      readonly error: Problem<Operations[Of]["code"] | CommonCode | ClientCode>;
      readonly response?: Response;
    };

/** Calls an operation: `request("GET /leaderboard/boards/{board}/top", { path: { board: "arena" } })`. */
export type TypedCall<Routes extends Route = Route> = <Of extends Routes>(
  route: Of,
  ...input: object extends Operations[Of]["input"] ? [input?: InputOf<Of>] : [input: InputOf<Of>]
) => Promise<AnswerOf<Of>>;
