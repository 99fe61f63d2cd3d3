import type { Context } from "hono";
import { problemParts } from "../runtime/problem-reply.ts";
import type { AppEnv } from "./app-env.ts";
import { sendIfConnected } from "./client-disconnect.ts";
import type { CallResult } from "./perform.ts";
import { completeProblem, type ErrorReply } from "./problems/problem.ts";
import type { EventsReply, Reply, ReplyHeaders } from "./reply.ts";

export function respond(c: Context<AppEnv>, result: CallResult): Response {
  const { reply, status, cookies } = result;
  c.set("performed", result);
  const { body, headers } = encodeReply(c, reply);
  const response = new Response(body, { status, headers: { ...result.headers, ...headers } });
  for (const cookie of cookies) response.headers.append("Set-Cookie", cookie);
  return response;
}

/** Builds the result for a rejection that comes from the HTTP layer rather than from an endpoint. */
export function toErrorResult(c: Context<AppEnv>, rejection: ErrorReply): CallResult {
  const reply = completeProblem(rejection, { deps: c.get("deps"), spec: c.get("endpoint") });
  const { status, code, headers = {} } = reply;
  return { reply, status, code, error: c.error, headers, cookies: [] };
}

const JSON_TYPE = { "Content-Type": "application/json" };

function encodeReply(
  c: Context<AppEnv>,
  reply: Reply,
): { readonly body: BodyInit | null; readonly headers?: ReplyHeaders } {
  switch (reply.kind) {
    case "json":
      return { body: JSON.stringify(reply.data), headers: JSON_TYPE };
    case "json_text":
      return { body: reply.text, headers: JSON_TYPE };
    case "content":
      return { body: reply.content, headers: { "Content-Type": toHeaderValue(reply.contentType) } };
    case "empty":
      return { body: null };
    case "events":
      return { body: toEventStream(reply, c.req.raw.signal), headers: EVENTS_TYPE };
    case "late":
      return { body: sendIfConnected(reply, c.req.raw.signal, c.get("deps")), headers: JSON_TYPE };
    case "problem":
      return encodeProblem(reply, c.get("draining"));
  }
}

/** A stored content type may contain control characters, and clients reject a response that has any in a header. */
const toHeaderValue = (text: string) => text.replace(/[^\t -~\x80-\uffff]/g, encodeURIComponent);

/**
 * The runtime stops reading a request when its response ends. So while a body is being drained, the response stays
 * open. It has a Content-Length, and the client does not wait for its end.
 */
function encodeProblem({ problem }: ErrorReply, draining: Promise<unknown> | undefined) {
  const { body, headers } = problemParts(problem);
  // A framework's dev server runs the routes in Node, which keeps reading.
  if (draining === undefined || typeof FixedLengthStream !== "function") return { body, headers };
  const bytes = ENCODER.encode(body);
  const { readable, writable } = new FixedLengthStream(bytes.length);
  const writer = writable.getWriter();
  Promise.all([writer.write(bytes), draining])
    .then(() => writer.close())
    .catch(() => undefined);
  return { body: readable, headers };
}

const EVENTS_TYPE = { "Content-Type": "text/event-stream" };
const ENCODER = new TextEncoder();

/**
 * Generates events only as fast as the client reads them. When the client disconnects, the generator is closed and its
 * `finally` blocks run.
 */
function toEventStream({ texts }: EventsReply, signal: AbortSignal): ReadableStream<Uint8Array> {
  const disconnected = new AbortController();
  const disconnect = () => disconnected.abort();
  signal.addEventListener("abort", disconnect);
  const source = texts(disconnected.signal);
  return new ReadableStream<Uint8Array>(
    {
      async pull(controller) {
        const next = await source.next();
        if (!next.done) return controller.enqueue(ENCODER.encode(next.value));
        signal.removeEventListener("abort", disconnect);
        controller.close();
      },
      async cancel() {
        disconnect();
        await source.return(undefined);
      },
    },
    { highWaterMark: 0 },
  );
}
