/**
 * @module
 * Sends requests to the lock service, without retries.
 */
import { Pool } from "undici";
import { type Call, lockCalls } from "../../../local/testing/plain-requests.ts";

export interface LockService {
  /** Base URL of the Worker. */
  readonly url: string;
  readonly apiKey: string;
  readonly space: string;
}

export interface LockResponse {
  readonly status: number;
  readonly body: Readonly<Record<string, unknown>>;
  readonly sentAt: number;
}

/** How long to wait for a response, in addition to the time that the request may wait for a lock. */
const REQUEST_TIMEOUT_MS = 8_000;

export class LockClient {
  readonly #service: LockService;
  readonly #clock: () => number;
  readonly #pool: Pool;

  constructor(service: LockService, clock: () => number) {
    this.#service = service;
    this.#clock = clock;
    const noTimeouts = { headersTimeout: 0, bodyTimeout: 0 };
    this.#pool = new Pool(service.url, { connections: 1, pipelining: 1, ...noTimeouts });
  }

  /** Returns the request builders for a lock in this client's lock space. */
  lock(name = ""): ReturnType<typeof lockCalls> {
    return lockCalls(this.#service.space, name);
  }

  /** Returns `null` if no response arrived. */
  async send({ method, path, body }: Call, waitMs = 0): Promise<LockResponse | null> {
    const { apiKey } = this.#service;
    const sentAt = this.#clock();
    try {
      const response = await this.#pool.request({
        method,
        path,
        headers: { authorization: `Bearer ${apiKey}`, "content-type": "application/json" },
        body: JSON.stringify(body),
        signal: AbortSignal.timeout(waitMs + REQUEST_TIMEOUT_MS),
      });
      return { status: response.statusCode, body: parseBody(await response.body.text()), sentAt };
    } catch {
      return null;
    }
  }

  close(): Promise<void> {
    return this.#pool.destroy();
  }
}

/** Returns an empty object if the body is not JSON, so that the status can still be checked. */
function parseBody(text: string): LockResponse["body"] {
  try {
    return JSON.parse(text) as LockResponse["body"];
  } catch {
    return {};
  }
}
