/**
 * @module
 * Applies a fault to an HTTP request. redis-http and neon-http both respond through `replyWithFaults`, so that a fault
 * has the same effect on a Redis client as on a Postgres client.
 *
 * Invariants:
 * 1. A delayed request is applied after its delay even if the client has disconnected. A slow network does the same to
 *    a write, and the patterns must survive it.
 * 2. Once `closing` has fired, nothing is applied and no timer remains.
 * 3. When a fault ends a connection, it resets it, so that the client sees the failure immediately.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { FaultEngine, FaultPlan } from "./engine.ts";

export interface HttpReply {
  readonly status: number;
  /** Headers with lowercase names, sent unchanged. `content-length` is added. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | Uint8Array;
}

export interface FaultyExchange {
  readonly faults: FaultEngine | undefined;
  readonly target: string;
  /** The first command's name, or the first word of the SQL. */
  readonly label: string;
  /** The client name from the request's URL, if any. */
  readonly client?: string | null;
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** Fires when the server closes. */
  readonly closing: AbortSignal;
  /** Applies the request and builds its response. Called zero, one or two times, and must not reject. */
  readonly apply: () => Promise<HttpReply>;
  /** Builds the response for an injected error, in the store's format. */
  readonly storeError: (status: number, message: string) => HttpReply;
}

const GARBAGE_REPLY: HttpReply = {
  status: 200,
  headers: { "content-type": "application/json" },
  body: "<html><body>upstream said something else</body></html>",
};

/**
 * Destroys the connection if a `refuse` fault hits it, and returns whether it did. Call this before reading the body.
 */
export function refuseConnection(
  faults: FaultEngine | undefined,
  target: string,
  request: IncomingMessage,
  client: string | null = null,
): boolean {
  if (faults === undefined || !faults.refuses(target, client)) return false;
  destroy(request);
  return true;
}

/**
 * Applies the request under the active faults, and responds. Resolves once the response has been handed to the socket
 * or dropped.
 */
export async function replyWithFaults(exchange: FaultyExchange): Promise<void> {
  const { faults, target, label, client, response, apply } = exchange;
  const plan = faults?.decide(target, label, client) ?? null;
  if (faults === undefined || plan === null) {
    send(response, await apply());
    return;
  }
  await executePlan(plan, { ...exchange, faults });
}

/** Writes a complete response. Does nothing if the client has disconnected. */
export function send(response: ServerResponse, reply: HttpReply): void {
  if (response.destroyed || response.headersSent) return;
  omitDefaultHeaders(response);
  response.writeHead(reply.status, {
    ...reply.headers,
    "content-length": Buffer.byteLength(reply.body),
  });
  response.end(response.req.method === "HEAD" ? undefined : reply.body);
}

/**
 * Omits the `Date` header and, if the client sent no `Connection` header, the keep-alive headers. The Worker is such a
 * client. Its runtime retains every response header until the next full garbage collection, which blocks all requests.
 * Freeing the headers accounts for 10% of that pause.
 */
function omitDefaultHeaders(response: ServerResponse): void {
  response.sendDate = false;
  const hasNoConnectionHeader = response.req.headers.connection === undefined;
  if (response.shouldKeepAlive && hasNoConnectionHeader) response.removeHeader("connection");
}

type HitExchange = FaultyExchange & { readonly faults: FaultEngine };

async function executePlan(plan: FaultPlan, exchange: HitExchange): Promise<void> {
  const { faults, request, response, closing, apply, storeError } = exchange;
  if (!(await faults.delay(plan.delayMs, closing))) return;
  if (plan.fate.kind === "drop") {
    destroy(request);
    return;
  }
  if (plan.fate.kind === "hang") {
    if (response.destroyed) return;
    await faults.hang(exchange.target, new Promise((end) => response.once("close", end)));
    return;
  }
  if (plan.fate.kind === "error") {
    send(response, storeError(plan.fate.status, plan.fate.message));
    return;
  }
  const reply = await apply();
  const duplicate =
    plan.duplicateAfterMs === null ? undefined : applyAgain(plan.duplicateAfterMs, exchange);
  if (await faults.delay(plan.delayResponseMs, closing)) {
    if (plan.reply === "drop") destroy(request);
    else send(response, plan.reply === "garbage" ? GARBAGE_REPLY : reply);
  }
  await duplicate;
}

function destroy({ socket }: IncomingMessage): void {
  if (!socket.destroyed) socket.resetAndDestroy();
}

async function applyAgain(afterMs: number, { faults, closing, apply }: HitExchange): Promise<void> {
  if (await faults.delay(afterMs, closing)) await apply();
}
