/** @module Sends requests to one pattern, one at a time on each connection. A request is never retried automatically. */
import { Pool } from "undici";
import { type KeyPattern, keyCalls } from "../../../local/command-support/plain-requests.ts";
import type { KeyRequest, KeyResponse } from "./http-mapping.ts";

export interface KeyService {
  /** Base URL of the Worker. */
  readonly url: string;
  readonly apiKey: string;
  readonly pattern: string;
  readonly hasSessions: boolean;
}

/** `lost` means that the request may or may not have arrived. `not sent` means that the connection failed. */
export type Delivery = KeyResponse | "lost" | "not sent";

/** How long to wait beyond a request's deadline. A service that honors the deadline has responded by then. */
const DEADLINE_GRACE_MS = 3_000;

const CONNECT_ERROR_CODES: ReadonlySet<unknown> = new Set([
  "ECONNREFUSED",
  "UND_ERR_CONNECT_TIMEOUT",
]);

export class KeyClient {
  readonly #service: KeyService;
  readonly #pool: Pool;
  /** The last `Kv-Session` header, which records what this client has seen so far. */
  #session: string | null = null;

  constructor(service: KeyService, connections = 1) {
    this.#service = service;
    this.#pool = new Pool(service.url, {
      connections,
      pipelining: 1,
      headersTimeout: 0,
      bodyTimeout: 0,
    });
  }

  get hasSessions(): boolean {
    return this.#service.hasSessions;
  }

  async send(key: string, request: KeyRequest, deadlineMs: number): Promise<Delivery> {
    const { pattern, apiKey } = this.#service;
    const {
      method,
      body,
      query = method === "GET" && request.isSessionRead ? "?read=replica" : "",
    } = request;
    const session = this.#session === null ? {} : { "kv-session": this.#session };
    try {
      const reply = await this.#pool.request({
        method,
        body,
        path: keyCalls(pattern as KeyPattern, key).get().path + query,
        headers: { ...request.headers, ...session, authorization: `Bearer ${apiKey}` },
        signal: AbortSignal.timeout(deadlineMs + DEADLINE_GRACE_MS),
      });
      const { etag, "idempotency-replayed": replayed, "kv-session": sessionToken } = reply.headers;
      if (typeof sessionToken === "string") this.#session = sessionToken;
      return {
        status: reply.statusCode,
        etag: typeof etag === "string" ? etag : null,
        isReplayed: replayed === "true",
        text: await reply.body.text(),
      };
    } catch (error) {
      return CONNECT_ERROR_CODES.has((error as { code?: unknown }).code) ? "not sent" : "lost";
    }
  }

  close(): Promise<void> {
    return this.#pool.destroy();
  }
}
