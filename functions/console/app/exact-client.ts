/** @module A client that keeps large JSON numbers exact, because users edit what they see and send it back. */

import type { Input } from "../../../shared/client/call/request.ts";
import { type Client, createClient, type Route } from "../../../shared/client/index.ts";
import { exactData, withCachedBody } from "../../../shared/kernel/json/lossless-numbers.ts";
import { CONSOLE_HEADER } from "../../../shared/tooling.ts";

export type AnyCall = (route: Route, input?: Input) => ReturnType<Client["request"]>;

interface ExactClientOptions {
  readonly url: string;
  readonly key: string;
  readonly tenant?: string;
  /** Once this signal is aborted, requests are sent with `keepalive` and may outlive the page. */
  readonly closed?: AbortSignal | undefined;
  readonly credentials?: RequestCredentials | undefined;
}

export function createExactClient({
  closed,
  credentials = "same-origin",
  ...options
}: ExactClientOptions): Client {
  const client = createClient({
    ...options,
    fetch: async (url, init) =>
      withCachedBody(
        await fetch(url, {
          ...init,
          headers: { ...init.headers, [CONSOLE_HEADER]: "1" },
          credentials,
          keepalive: closed?.aborted ?? false,
        }),
      ),
  });
  const request = async (route: Route, input?: Input) => {
    const result = await (client.request as AnyCall)(route, input);
    const isJson = result.data !== undefined && !(result.data instanceof Response);
    return isJson ? { ...result, data: await exactData(result) } : result;
  };
  return { ...client, request: request as Client["request"] };
}
