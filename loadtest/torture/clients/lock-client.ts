/** @module Sends requests to the lock service, each once. */
import { Pool } from "undici";
import { type Call, lockCalls } from "../../../local/testing/plain-requests.ts";

export interface LockService {
  /** Base URL of the Worker. */
  readonly url: string;
  readonly apiKey: string;
  readonly space: string;
}

export interface LockReply {
  readonly status: number;
  readonly body: Readonly<Record<string, unknown>>;
  readonly sentAt: number;
}

/** How long to wait for an answer, beyond the time that the request itself may wait for a lock. */
const REQUEST_TIMEOUT_MS = 8_000;

export class LockClient {
  readonly #service: LockService;
  readonly #clock: () => number;
  readonly #pool: Pool;

  constructor(service: LockService, clock: () => number) {
    this.#service = service;
    this.#clock = clock;
    const never = { headersTimeout: 0, bodyTimeout: 0 };
    this.#pool = new Pool(service.url, { connections: 1, pipelining: 1, ...never });
  }

  /** The calls of a lock in the space of this client. */
  lock(name = ""): ReturnType<typeof lockCalls> {
    return lockCalls(this.#service.space, name);
  }

  /** Returns `null` if there was no answer. */
  async send({ method, path, body }: Call, waitMs = 0): Promise<LockReply | null> {
    const { apiKey } = this.#service;
    const sentAt = this.#clock();
    try {
      const reply = await this.#pool.request({
        method,
        path,
        headers: { authorization: `Bearer ${apiKey}`, "content-type": "application/json" },
        body: JSON.stringify(body),
        signal: AbortSignal.timeout(waitMs + REQUEST_TIMEOUT_MS),
      });
      return { status: reply.statusCode, body: parsed(await reply.body.text()), sentAt };
    } catch {
      return null;
    }
  }

  close(): Promise<void> {
    return this.#pool.destroy();
  }
}

/** Returns an empty object for a body that is not JSON: the status still counts. */
function parsed(text: string): LockReply["body"] {
  try {
    return JSON.parse(text) as LockReply["body"];
  } catch {
    return {};
  }
}
