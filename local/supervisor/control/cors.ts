/**
 * @module
 * Which web pages may use the control endpoint (Fetch standard, "CORS protocol"): those that may call the Worker, and the
 * Worker's own. They need the key of the stack like any other caller.
 */
import type { IncomingMessage } from "node:http";
import { isListed } from "../../../shared/config/origins.ts";
import { WORKER_PORTS } from "../ports.ts";
import type { Surroundings } from "../worker/worker-bindings.ts";

const MAX_AGE_S = 600;

/** The origins that `startControlServer` admits. */
export function controlOrigins({ origins, bases }: Surroundings): readonly string[] {
  const ports = Array.from({ length: WORKER_PORTS }, (_, index) => bases.port + index);
  const ofWorker = ports.flatMap((port) => [
    `http://127.0.0.1:${port}`,
    `http://localhost:${port}`,
  ]);
  return [...origins, ...ofWorker];
}

/** What a browser asks before it sends a request with a key. It asks without the key. */
export function isPreflight({ method, headers }: IncomingMessage): boolean {
  return method === "OPTIONS" && headers["access-control-request-method"] !== undefined;
}

const PREFLIGHT_HEADERS = {
  "access-control-allow-methods": "GET, POST, DELETE",
  "access-control-allow-headers": "Authorization, Content-Type",
  "access-control-max-age": String(MAX_AGE_S),
} as const;

/** The reply headers that let an admitted page call and read the answer. */
export function accessHeaders(
  request: IncomingMessage,
  origins: readonly string[],
): Readonly<Record<string, string>> {
  const { origin, host } = request.headers;
  if (origin === undefined || !isListed(origins, { origin, url: `http://${host}` })) {
    return { vary: "Origin" };
  }
  return {
    vary: "Origin",
    "access-control-allow-origin": origin,
    ...(isPreflight(request) ? PREFLIGHT_HEADERS : {}),
  };
}
