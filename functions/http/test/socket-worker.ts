/**
 * @module
 * A Worker with three routes, for tests that send HTTP requests over a real socket.
 */
import * as z from "zod";
import { createApp } from "../../app.ts";
import { createDepsFor } from "../../runtime/deps.ts";
import { endpoint } from "../endpoint.ts";
import { toHono } from "../hono-routes.ts";
import { json } from "../reply.ts";
import { IDEMPOTENCY_KEY } from "../request/headers.ts";
import { Name } from "../request/names.ts";

const SOCKET_BODY_BYTES_MAX = 256 * 1024;

const spec = { summary: "", mutates: false, replies: {} } as const;

const routes = [
  endpoint(
    "GET /names/{name}",
    {
      ...spec,
      operation: "test.get",
      scope: "read",
      params: z.strictObject({ name: Name }),
    },
    (call) => json(call.params, 200),
  ),
  endpoint(
    "GET /keys/{key}",
    {
      ...spec,
      operation: "test.key",
      scope: "read",
      params: z.strictObject({ key: z.string() }),
    },
    (call) => json(call.params, 200),
  ),
  endpoint(
    "POST /bodies",
    {
      ...spec,
      operation: "test.post",
      scope: "write",
      body: z.string(),
      bodyBytesMax: SOCKET_BODY_BYTES_MAX,
      headers: [IDEMPOTENCY_KEY],
    },
    (call) => json({ length: call.body.length }, 200),
  ),
];

export const socketWorker = { fetch: createApp(createDepsFor()).route("/t", toHono(routes)).fetch };
