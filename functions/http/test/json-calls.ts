/**
 * @module
 * Calls the routes of a pattern with JSON, and checks that each response is declared by its endpoint.
 */
import { checkDeclared, type DeclaredEndpoint } from "./check-declared.ts";

export interface CallOptions {
  /** A string is sent as it is, and anything else as JSON. */
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
}

export interface CalledWorker {
  fetch(url: string, init: RequestInit): Promise<Response>;
}

export interface CalledRoutes {
  readonly worker: CalledWorker;
  readonly key: string;
  /** Id of the pattern. */
  readonly pattern: string;
  readonly routes: readonly DeclaredEndpoint[];
}

/** `path` is relative to the pattern. */
export function jsonCalls({ worker, key, pattern, routes }: CalledRoutes) {
  return async (method: string, path: string, { body, headers = {} }: CallOptions = {}) => {
    const reply = await worker.fetch(`http://worker/${pattern}${path}`, {
      method,
      headers: {
        Authorization: `Bearer ${key}`,
        // The maximum deadline, because these tests are not about the machine's speed.
        "Kv-Deadline-Ms": "10000",
        ...(body === undefined ? {} : { "Content-Type": "application/json" }),
        ...headers,
      },
      ...(body === undefined
        ? {}
        : { body: typeof body === "string" ? body : JSON.stringify(body) }),
    });
    const text = await reply.text();
    const output = text === "" ? null : JSON.parse(text);
    const { status } = reply;
    checkDeclared(routes, { method, path, status, body: output });
    return { status, text, body: output, headers: reply.headers };
  };
}
