/**
 * @module
 * Long-running operations on nodes. The call that starts one returns 202 with an id; `GET …/operations/{operation}`
 * shows the progress.
 */
import * as z from "zod";
import type { EndpointSpec } from "./endpoint.ts";
import { ErrorReply } from "./problems/problem.ts";
import { json } from "./reply.ts";
import { Name } from "./request/names.ts";

type Problems = Readonly<Record<number, readonly string[]>>;

export interface OperationSpecs {
  readonly pattern: string;
  /** The description of the response, which explains what `moved` and `total` count. */
  readonly counted: string;
  /** The problems that any call to the pattern's Durable Object can return. */
  readonly problems: Problems;
}

export function operationSpecs({ pattern, counted, problems }: OperationSpecs) {
  const description = `For \`GET /${pattern}/operations/{operation}\``;
  const StartedResponse = z.object({ operation: z.string().meta({ description }) });
  const begin = {
    scope: "operator",
    mutates: true,
    replies: { 202: { description: "The operation has started", schema: StartedResponse } },
  } as const;
  return {
    /** The shared part of every endpoint that starts an operation. */
    begin,
    bootstrap: {
      ...begin,
      operation: `${pattern}.bootstrap`,
      summary: "Delete all keys and start empty. A last resort after unrecoverable data loss",
      body: z.strictObject({ discard: z.literal(true) }),
      // Deliberately invalid, so that trying out the example deletes nothing.
      example: { discard: false },
      problems: { 422: ["would_lose_quorum"], ...problems },
    },
    operation: {
      operation: `${pattern}.operation`,
      summary: "The progress of an operation",
      scope: "operator:read",
      mutates: false,
      params: z.strictObject({ operation: Name.meta({ examples: ["{last.operation}"] }) }),
      replies: { 200: { description: counted, schema: Progress } },
      problems: { 404: ["no_such_operation"], ...problems },
    },
  } as const satisfies Record<string, Partial<EndpointSpec>>;
}

const Progress = z.object({
  state: z.enum(["running", "done", "failed"]),
  moved: z.int(),
  total: z.int(),
  detail: z.string(),
});

/** @param progress null when no operation has the id */
export function operationReply(progress: z.output<typeof Progress> | null) {
  if (progress === null) {
    const detail =
      "There is no operation with this id. Check the id: only the last 100 operations are retained.";
    const title = "No such operation";
    // @error no_such_operation: The operation does not exist, or is too old to be retained. Use the id that was
    //   returned when it started.
    return new ErrorReply({ status: 404, code: "no_such_operation", title, detail });
  }
  const { state, moved, total, detail } = progress;
  return json({ state, moved, total, detail }, 200);
}
