/**
 * @module
 * Carries out a fault on an HTTP request. redis-http and neon-http both answer through `replyWithFaults`, so that a
 * fault has the same effect on a Redis client and on a Postgres client.
 *
 * Invariants:
 *
 * 1. A delayed request is applied when its time comes, even if its client has gone: a slow network does the same to a
 *    write, and the patterns must survive it.
 * 2. Nothing is applied, and no timer is left, once `closing` has fired.
 * 3. A connection that a fault ends is reset, so that its client sees the failure at once.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import type { FaultEngine, FaultPlan } from "./engine.ts";

export interface HttpReply {
  readonly status: number;
  /** Sent as they are, beside `content-length`. Lower-case names. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | Uint8Array;
}

export interface FaultyExchange {
  readonly faults: FaultEngine | undefined;
  readonly target: string;
  /** The first command's name, or the first word of the SQL. */
  readonly label: string;
  /** The name that the client gave itself, if it did. */
  readonly client?: string | null;
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** Fires when the server closes. */
  readonly closing: AbortSignal;
  /** Applies the request and makes its reply. Called 0, 1 or 2 times; must not reject. */
  readonly apply: () => Promise<HttpReply>;
  /** Makes the reply to an injected error, in the format of the store. */
  readonly storeError: (status: number, message: string) => HttpReply;
}

const GARBAGE: HttpReply = {
  status: 200,
  headers: { "content-type": "application/json" },
  body: "<html><body>upstream said something else</body></html>",
};

/** To be called before the body is read. Returns true when the connection was destroyed. */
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

/** Decides, applies and answers. Resolves when the reply was handed to the socket, or dropped. */
export async function replyWithFaults(exchange: FaultyExchange): Promise<void> {
  const { faults, target, label, client, response, apply } = exchange;
  const plan = faults?.decide(target, label, client) ?? null;
  if (plan === null) {
    send(response, await apply());
    return;
  }
  await carryOut(plan, exchange);
}

/** Writes a whole reply; a client that has gone is not an error. */
export function send(response: ServerResponse, reply: HttpReply): void {
  if (response.destroyed || response.headersSent) return;
  leaveOutDefaults(response);
  response.writeHead(reply.status, {
    ...reply.headers,
    "content-length": Buffer.byteLength(reply.body),
  });
  response.end(response.req.method === "HEAD" ? undefined : reply.body);
}

/**
 * Leaves out the date, and how long the connection stays open for clients that say nothing about it. The Worker is such a
 * client: its runtime keeps every header until its next full garbage collection, and frees them one by one while all
 * requests wait. That is 10 % of such a pause.
 */
function leaveOutDefaults(response: ServerResponse): void {
  response.sendDate = false;
  const saysNothing = response.req.headers.connection === undefined;
  if (response.shouldKeepAlive && saysNothing) response.removeHeader("connection");
}

async function carryOut(plan: FaultPlan, exchange: FaultyExchange): Promise<void> {
  const { request, response, closing, apply, storeError } = exchange;
  if (!(await waited(plan.delayMs, closing))) return;
  if (plan.fate.kind === "drop") {
    destroy(request);
    return;
  }
  if (plan.fate.kind === "hang") {
    if (response.destroyed) return;
    await exchange.faults?.hang(exchange.target, new Promise((end) => response.once("close", end)));
    return;
  }
  if (plan.fate.kind === "error") {
    send(response, storeError(plan.fate.status, plan.fate.message));
    return;
  }
  const reply = await apply();
  const again =
    plan.duplicateAfterMs === null ? undefined : applyAgain(plan.duplicateAfterMs, exchange);
  if (await waited(plan.delayResponseMs, closing)) {
    if (plan.reply === "drop") destroy(request);
    else send(response, plan.reply === "garbage" ? GARBAGE : reply);
  }
  await again;
}

function destroy({ socket }: IncomingMessage): void {
  if (!socket.destroyed) socket.resetAndDestroy();
}

async function applyAgain(afterMs: number, { closing, apply }: FaultyExchange): Promise<void> {
  if (await waited(afterMs, closing)) await apply();
}

/** False when the server closed meanwhile. */
async function waited(delayMs: number, closing: AbortSignal): Promise<boolean> {
  if (delayMs === 0) return !closing.aborted;
  return sleep(delayMs, true, { signal: closing }).catch(() => false);
}
