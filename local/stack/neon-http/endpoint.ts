/**
 * @module
 * Implements Neon's `/sql` endpoint on top of a SqlDatabase: reads a request, applies injected faults, and responds
 * like Neon's proxy (proxy/src/serverless in neondatabase/neon).
 *
 * Invariants:
 * 1. Every response body is JSON, and no client input makes the endpoint throw.
 * 2. If a client disconnects while its request is queued or running, the request is cancelled. If the client
 *    disconnected earlier, while a fault was delaying the request, it still runs, like a write on a slow network.
 */
import { randomUUID } from "node:crypto";
import type { IncomingMessage, ServerResponse } from "node:http";
import { type HttpReply, refuseConnection, replyWithFaults, send } from "../faults/apply.ts";
import type { FaultEngine } from "../faults/engine.ts";
import type { SqlDatabase } from "./database.ts";
import { emulatorError } from "./postgres/error.ts";
import { ArrayTypes } from "./wire/array-types.ts";
import { checkCredentials, parseDatabaseNames } from "./wire/connection-string.ts";
import { ArrayTextError } from "./wire/json-values.ts";
import {
  faultLabel,
  type Payload,
  PayloadError,
  REQUEST_MAX_BYTES,
  readBody,
  readPayload,
} from "./wire/payload.ts";
import { errorReply, failureReply, proxyError, resultReply } from "./wire/reply.ts";

export interface EndpointOptions {
  readonly database: SqlDatabase;
  /** The password that the connection string must contain. */
  readonly password: string;
  readonly faults?: FaultEngine | undefined;
  /** The name by which faults target this endpoint. */
  readonly target: string;
}

export interface EndpointCounters {
  /** Requests that were read and authorized, including those that a fault hit. */
  readonly requests: number;
  /** Statements sent to the database. A duplicated request counts twice. */
  readonly statements: number;
}

const PREFLIGHT_REPLY: HttpReply = {
  status: 200,
  headers: {
    allow: "OPTIONS, POST",
    "access-control-allow-origin": "*",
    "access-control-allow-headers":
      "Authorization, Neon-Connection-String, Neon-Raw-Text-Output, Neon-Array-Mode, Neon-Pool-Opt-In, Neon-Batch-Read-Only, Neon-Batch-Isolation-Level",
    "access-control-max-age": "86400",
  },
  body: "",
};

const NOT_SUPPORTED_REPLY: HttpReply = {
  status: 400,
  headers: { "content-type": "application/json" },
  body: JSON.stringify("query is not supported"),
};

/** Headers that are echoed in the response to a batch. */
const BATCH_HEADERS = [
  "neon-batch-isolation-level",
  "neon-batch-read-only",
  "neon-batch-deferrable",
] as const;

export class SqlEndpoint {
  readonly #options: EndpointOptions;
  readonly #elementTypes = new WeakMap<SqlDatabase, ArrayTypes>();
  readonly #closing = new AbortController();
  counters: EndpointCounters = { requests: 0, statements: 0 };

  constructor(options: EndpointOptions) {
    this.#options = options;
  }

  resetCounters(): void {
    this.counters = { requests: 0, statements: 0 };
  }

  /** Releases the requests that faults are delaying. */
  close(): void {
    this.#closing.abort();
  }

  /** Handles one HTTP request. Never rejects. */
  async handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    response.setHeader("neon-request-id", randomUUID());
    const isSql = request.url?.split("?")[0] === "/sql";
    if (isSql && request.method === "POST") {
      await this.#handleSql(request, response);
      return;
    }
    request.resume();
    send(response, isSql && request.method === "OPTIONS" ? PREFLIGHT_REPLY : NOT_SUPPORTED_REPLY);
  }

  async #handleSql(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { faults, target } = this.#options;
    if (refuseConnection(faults, target, request)) return;
    const payload = await this.#read(request);
    if (payload === null) return;
    if ("status" in payload) {
      send(response, payload);
      return;
    }
    this.counters = { ...this.counters, requests: this.counters.requests + 1 };
    await replyWithFaults({
      faults,
      target,
      label: faultLabel(payload.request),
      request,
      response,
      closing: this.#closing.signal,
      apply: () => this.#apply(payload, request, response),
      storeError: injectedError,
    });
  }

  /** Returns the payload, an error response, or `null` if the client has disconnected. */
  async #read(request: IncomingMessage): Promise<Payload | HttpReply | null> {
    const body = await readBody(request);
    if (body.kind === "broken") return null;
    const { authorization, "neon-connection-string": connectionString } = request.headers;
    const authError = checkCredentials(
      { connectionString: connectionString?.toString(), authorization },
      this.#options.password,
    );
    if (authError !== null) return proxyError(400, authError);
    if (body.kind === "too-large") {
      return proxyError(413, `request is too large (max is ${REQUEST_MAX_BYTES} bytes)`);
    }
    try {
      return readPayload(body.text, request.headers);
    } catch (error) {
      return error instanceof PayloadError ? proxyError(400, error.message) : internalError(error);
    }
  }

  /** Runs the SQL and builds the response. Never rejects. */
  async #apply(
    { request: sql, shapes }: Payload,
    request: IncomingMessage,
    response: ServerResponse,
  ): Promise<HttpReply> {
    const statements = this.counters.statements + shapes.length;
    this.counters = { ...this.counters, statements };
    const disconnect = new AbortController();
    const onClose = () => disconnect.abort();
    if (!response.destroyed) response.once("close", onClose);
    try {
      const database = this.#selectDatabase(request);
      const outcome = await database.run(sql, disconnect.signal);
      if (outcome.kind !== "done") return failureReply(outcome);
      const isRaw = shapes.every(({ isRawText }) => isRawText);
      const getElementType = isRaw
        ? () => null
        : await this.#getArrayTypes(database).of(outcome.results);
      const isBatch = sql.kind === "transaction";
      const reply = resultReply(outcome.results, shapes, { isBatch, getElementType });
      return isBatch
        ? { ...reply, headers: { ...reply.headers, ...echoedBatchHeaders(request) } }
        : reply;
    } catch (error) {
      return internalError(error);
    } finally {
      response.off("close", onClose);
    }
  }

  #selectDatabase({ headers }: IncomingMessage): SqlDatabase {
    const { database } = this.#options;
    return (
      database.named?.(parseDatabaseNames(String(headers["neon-connection-string"]))) ?? database
    );
  }

  #getArrayTypes(database: SqlDatabase): ArrayTypes {
    return this.#elementTypes.getOrInsertComputed(database, () => new ArrayTypes(database));
  }
}

function echoedBatchHeaders({ headers }: IncomingMessage): Record<string, string> {
  return Object.fromEntries(
    BATCH_HEADERS.flatMap((name) => {
      const value = headers[name];
      const isEchoed =
        name === "neon-batch-isolation-level" ? value !== undefined : value === "true";
      return isEchoed ? [[name, String(value)]] : [];
    }),
  );
}

function internalError(error: unknown): HttpReply {
  if (error instanceof ArrayTextError) return proxyError(500, "could not parse postgres response");
  return proxyError(500, error instanceof Error ? error.message : "internal error");
}

/**
 * A message that starts with a SQLSTATE, such as `40001 could not serialize access`, becomes a Postgres error. Any
 * other becomes a proxy error, which has no code.
 */
function injectedError(status: number, message: string): HttpReply {
  const coded = /^((?=\w*\d)[0-9A-Z]{5}) (.+)$/s.exec(message);
  const [, code, text] = coded ?? [];
  if (code === undefined || text === undefined) return proxyError(status, message);
  return errorReply(status, emulatorError(code, text));
}
