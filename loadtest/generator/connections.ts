/**
 * @module
 * Sends one virtual user's requests, and times them as k6 does. It uses undici's `dispatch`, which needs a fraction of
 * the CPU time of `fetch`. It never follows redirects, stores cookies or retries.
 */
import { Pool } from "undici";
import { VERSION } from "../../shared/version.ts";
import type { HttpRequest, HttpResult } from "./messages.ts";

/** The number of requests that k6 sends to one host at a time in a batch. */
const CONNECTIONS_MAX = 6;

/** By default, Cloudflare challenges requests without this header. */
const USER_AGENT = `edge-kv-patterns-lab/${VERSION}`;

/** k6's error codes. A response with a status from 400 up has the code 1000 + status. */
const GENERAL_ERROR = 1_000;
const TIMEOUT_ERROR = 1_050;
const NETWORK_ERRORS: Readonly<Record<string, number>> = {
  ENOTFOUND: 1_101,
  EPIPE: 1_201,
  UND_ERR_CONNECT_TIMEOUT: 1_211,
  ECONNREFUSED: 1_212,
  ECONNRESET: 1_220,
};

type RawHeaders = Readonly<Record<string, string | string[] | undefined>>;

export class Connections {
  readonly #pools = new Map<string, Pool>();

  /** Resolves with status 0 if the request fails or times out. */
  send({ method, url, body, headers, timeoutMs }: HttpRequest): Promise<HttpResult> {
    const { origin, pathname, search } = new URL(url);
    const pool = this.#pools.getOrInsertComputed(
      origin,
      () => new Pool(origin, { connections: CONNECTIONS_MAX }),
    );
    return new Promise((resolve) => {
      const chunks: Buffer[] = [];
      let head: { status: number; headers: RawHeaders } = { status: 0, headers: {} };
      let startMs: number | null = null;
      let timer: NodeJS.Timeout | undefined;
      const stopTiming = () => {
        clearTimeout(timer);
        return startMs === null ? 0 : performance.now() - startMs;
      };
      pool.dispatch(
        {
          method,
          path: pathname + search,
          body,
          headers: { "User-Agent": USER_AGENT, ...headers },
        },
        {
          // Called when the connection is open. Connecting has undici's own timeout of ten seconds.
          onRequestStart(controller) {
            timer ??= setTimeout(() => controller.abort(new RequestTimeout()), timeoutMs);
            startMs = performance.now();
          },
          onResponseStart(_, status, received) {
            head = { status, headers: received };
          },
          onResponseData: (_, chunk) => void chunks.push(chunk),
          onResponseEnd() {
            const durationMs = stopTiming();
            resolve({
              status: head.status,
              body: Buffer.concat(chunks).toString(),
              headers: canonicalHeaders(head.headers),
              errorCode: head.status >= 400 ? GENERAL_ERROR + head.status : 0,
              durationMs,
            });
          },
          onResponseError(_, error) {
            const durationMs = stopTiming();
            resolve({ status: 0, body: null, headers: {}, errorCode: codeOf(error), durationMs });
          },
        },
      );
    });
  }

  /** Closes the connections. Later requests open new ones. */
  async close(): Promise<void> {
    const pools = [...this.#pools.values()];
    this.#pools.clear();
    await Promise.all(pools.map((pool) => pool.destroy()));
  }
}

class RequestTimeout extends Error {}

function codeOf(error: Error): number {
  if (error instanceof RequestTimeout) return TIMEOUT_ERROR;
  return NETWORK_ERRORS["code" in error ? String(error.code) : ""] ?? GENERAL_ERROR;
}

/** A service sends the same few header names again and again, and converting them each time is expensive. */
const canonicalNames = new Map<string, string>();
const CANONICAL_NAMES_MAX = 1_000;

function canonicalName(name: string): string {
  let canonical = canonicalNames.get(name);
  if (canonical === undefined) {
    canonical = name.replace(/(?:^|-)[a-z]/g, (start) => start.toUpperCase());
    if (canonicalNames.size < CANONICAL_NAMES_MAX) canonicalNames.set(name, canonical);
  }
  return canonical;
}

function canonicalHeaders(headers: RawHeaders): Record<string, string> {
  const canonical: Record<string, string> = {};
  for (const [name, value = ""] of Object.entries(headers))
    canonical[canonicalName(name)] = typeof value === "string" ? value : value.join(", ");
  return canonical;
}
