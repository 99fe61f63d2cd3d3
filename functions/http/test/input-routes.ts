/**
 * @module
 * For tests of invalid requests: endpoints that use every part of a declaration.
 */
import * as z from "zod";
import { endpoint } from "../endpoint.ts";
import { json } from "../reply.ts";
import { IDEMPOTENCY_KEY, IF_MATCH, IF_NONE_MATCH } from "../request/headers.ts";
import { ForeignId, Name, queryInteger } from "../request/names.ts";

export const BODY_BYTES_MAX = 1_000;

export const inputRoutes = [
  endpoint(
    "GET /names/{name}",
    {
      operation: "test.get",
      summary: "",
      scope: "read",
      mutates: false,
      params: z.strictObject({ name: Name }),
      query: z.strictObject({ limit: queryInteger({ min: 1, max: 10 }).optional() }),
      headers: [IF_NONE_MATCH],
      replies: {},
    },
    (call) =>
      json(
        {
          ...call.params,
          ...call.query,
          remainingMs: call.deps.attempts.deadline.remainingMs(),
        },
        200,
      ),
  ),
  endpoint(
    "GET /keys/{key}",
    {
      operation: "test.key",
      summary: "",
      scope: "read",
      mutates: false,
      params: z.strictObject({ key: z.string() }),
      replies: {},
    },
    (call) => json(call.params, 200),
  ),
  endpoint(
    "GET /people/{person}",
    {
      operation: "test.person",
      summary: "",
      scope: "read",
      mutates: false,
      params: z.strictObject({ person: ForeignId }),
      query: z.strictObject({ friend: ForeignId.optional() }),
      replies: {},
    },
    (call) => json({ ...call.params, ...call.query }, 200),
  ),
  endpoint(
    "POST /bodies",
    {
      operation: "test.post",
      summary: "",
      scope: "write",
      mutates: true,
      body: z.strictObject({ text: z.string(), any: z.json().optional() }),
      bodyBytesMax: BODY_BYTES_MAX,
      headers: [IDEMPOTENCY_KEY, IF_MATCH],
      replies: {},
    },
    (call) => json({ json: call.body, text: call.bodyText }, 200),
  ),
];
