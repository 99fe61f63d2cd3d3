/**
 * @module
 * Converts a handler's reply to an HTTP response.
 */
import type { Context } from "hono";
import type { AppEnv } from "./app-env.ts";
import { sendUnlessGone } from "./client-disconnect.ts";
import type { Performed } from "./perform.ts";
import { completed, type Refusal } from "./problems/problem.ts";
import { problemParts } from "./problems/problem-reply.ts";
import type { EventsReply, Reply, ReplyHeaders } from "./reply.ts";

export function respond(c: Context<AppEnv>, performed: Performed): Response {
  const { reply, status, cookies } = performed;
  c.set("performed", performed);
  const { body, headers } = partsOf(c, reply);
  const response = new Response(body, { status, headers: { ...performed.headers, ...headers } });
  for (const cookie of cookies) response.headers.append("Set-Cookie", cookie);
  return response;
}

/** Builds the result for a rejection that comes from the HTTP layer rather than from an endpoint. */
export function refused(c: Context<AppEnv>, refusal: Refusal): Performed {
  const reply = completed(refusal, { deps: c.get("deps"), spec: c.get("endpoint") });
  const { status, code, headers = {} } = reply;
  return { reply, status, code, error: c.error, headers, cookies: [] };
}

const JSON_TYPE = { "Content-Type": "application/json" };

function partsOf(
  c: Context<AppEnv>,
  reply: Reply,
): { readonly body: BodyInit | null; readonly headers?: ReplyHeaders } {
  switch (reply.kind) {
    case "json":
      return { body: JSON.stringify(reply.data), headers: JSON_TYPE };
    case "json_text":
      return { body: reply.text, headers: JSON_TYPE };
    case "content":
      return { body: reply.content, headers: { "Content-Type": reply.contentType } };
    case "empty":
      return { body: null };
    case "events":
      return { body: streamOf(reply, c.req.raw.signal), headers: EVENTS_TYPE };
    case "late":
      return { body: sendUnlessGone(reply, c.req.raw.signal, c.get("deps")), headers: JSON_TYPE };
    case "problem":
      return problemParts(reply.problem);
  }
}

const EVENTS_TYPE = { "Content-Type": "text/event-stream" };
const ENCODER = new TextEncoder();

/**
 * Generates events only as fast as the client reads them. When the client disconnects, the generator is closed and its
 * `finally` blocks run.
 */
function streamOf({ texts }: EventsReply, signal: AbortSignal): ReadableStream<Uint8Array> {
  const gone = new AbortController();
  const leave = () => gone.abort();
  signal.addEventListener("abort", leave);
  const source = texts(gone.signal);
  return new ReadableStream<Uint8Array>(
    {
      async pull(controller) {
        const next = await source.next();
        if (!next.done) return controller.enqueue(ENCODER.encode(next.value));
        signal.removeEventListener("abort", leave);
        controller.close();
      },
      async cancel() {
        leave();
        await source.return(undefined);
      },
    },
    { highWaterMark: 0 },
  );
}
