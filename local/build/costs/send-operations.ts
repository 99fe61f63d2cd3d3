/** @module Sends the calls of `operations.ts` to a Worker. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Dispatcher } from "undici";
import type { Send } from "./operations.ts";

/** The ring takes a few seconds to start, and responds with 503 until then. */
const RETRY_TIMEOUT_MS = 30_000;
const RETRY_DELAY_MS = 50;

/** Uses undici directly, because `fetch` needs far more CPU time. */
export function createSender(
  dispatcher: Dispatcher,
  { url, key }: { url: string; key: string },
): Send {
  return async ({ method, path, body, headers, cookie }) => {
    const endsAtMs = performance.now() + RETRY_TIMEOUT_MS;
    const request = {
      origin: url,
      method,
      path,
      headers: {
        authorization: `Bearer ${key}`,
        ...(cookie !== undefined && { cookie, origin: url }),
        "content-type": "application/json",
        ...headers,
      },
      body: body === undefined ? null : JSON.stringify(body),
    };
    for (;;) {
      const response = await dispatcher.request(request);
      const text = await response.body.text();
      if (response.statusCode < 300) {
        return {
          data: JSON.parse(text || "null"),
          header: (name) => response.headers[name]?.toString(),
        };
      }
      if (response.statusCode !== 503 || performance.now() > endsAtMs) {
        throw new Error(`${method} ${path} answered ${response.statusCode}: ${text}`);
      }
      await sleep(RETRY_DELAY_MS);
    }
  };
}
