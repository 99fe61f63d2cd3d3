/** @module Sends the console's requests to the Worker. The page's API calls get the API key in place of their token. */

import type { IncomingMessage } from "node:http";
import { buffer } from "node:stream/consumers";
import { CONSOLE_HEADER } from "../../../shared/tooling.ts";
import {
  describeRefusal,
  fetchPastErrorPages,
  fetchWithToken,
  readRefusal,
} from "../../command-support/target-fetch.ts";
import { type Target, TargetError, unreachableError } from "../target/find-target.ts";

export interface ConsoleResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | Uint8Array;
}

interface ForwardOptions {
  readonly target: Target;
  readonly tenant: string | undefined;
  readonly canListTenants: boolean;
  /** Path and query string, relative to the target's base URL. */
  readonly path: string;
  readonly signal: AbortSignal;
}

export const TENANTS_PATH = "/tenants";
const GET_TIMEOUT_MS = 15_000;

/** Cookies are not forwarded in either direction, because browsers share them between all ports of localhost. */
const REQUEST_HEADERS =
  /^(?:content-type|idempotency-key|if-match|if-none-match|kv-(?!tenant|console).*)$/;
const RESPONSE_HEADERS = /^(?:age|content-type|etag|idempotency-replayed|retry-after|kv-.*)$/;

export async function forward(
  request: IncomingMessage,
  { target, tenant, canListTenants, path, signal }: ForwardOptions,
): Promise<ConsoleResponse> {
  // Parsing resolves `..`, which could otherwise send the API key to the app's own routes.
  const url = new URL(target.url + path).href;
  const { method = "GET" } = request;
  const isTenantList = method === "GET" && url.split("?", 1)[0] === target.url + TENANTS_PATH;
  if (
    !(isTenantList && canListTenants) &&
    !target.patterns.some((id) => url.startsWith(`${target.url}/${id}/`))
  ) {
    return problem(404, "not_found", "This path belongs to no pattern that the Worker serves.");
  }
  const headers = Object.entries(request.headers).flatMap(([name, value]) =>
    REQUEST_HEADERS.test(name) ? [[name, String(value)] as const] : [],
  );
  const body = await buffer(request);
  try {
    const response = await fetchWithToken(url, {
      method,
      headers: {
        ...Object.fromEntries(headers),
        ...(tenant !== undefined && { "Kv-Tenant": tenant }),
        [CONSOLE_HEADER]: "1",
        Authorization: `Bearer ${target.key}`,
      },
      body: body.length === 0 ? null : body,
      redirect: "manual",
      signal,
    });
    return await toConsoleResponse(response, target);
  } catch (error) {
    throw unreachableError(url, error);
  }
}

/**
 * Sends a request of the console's own. Returns null if the response is from the app or a proxy, and not the library.
 *
 * @throws TargetError if there is no response, or only an error page, which may hide the library
 */
export async function getFromWorker(
  url: string,
  { key, tenant }: { readonly key?: string; readonly tenant?: string | undefined } = {},
): Promise<{ readonly status: number; readonly headers: Headers; readonly text: string } | null> {
  try {
    const response = await fetchPastErrorPages(url, {
      headers: {
        ...(key !== undefined && { Authorization: `Bearer ${key}`, [CONSOLE_HEADER]: "1" }),
        ...(tenant !== undefined && { "Kv-Tenant": tenant }),
      },
      redirect: "manual",
      signal: AbortSignal.timeout(GET_TIMEOUT_MS),
    });
    if (response.headers.has("Kv-Request-Id"))
      return { status: response.status, headers: response.headers, text: await response.text() };
    await response.body?.cancel();
    throwIfUnavailable(url, response);
    return null;
  } catch (error) {
    throw error instanceof TargetError ? error : unreachableError(url, error);
  }
}

export function throwIfUnavailable(url: string, { status }: { readonly status: number }): void {
  if (status === 429 || status >= 500)
    throw new TargetError(
      "unreachable",
      `${url} responded with status ${status}. Try again, or check the Worker's logs.`,
    );
}

async function toConsoleResponse(response: Response, target: Target): Promise<ConsoleResponse> {
  const { status, headers } = response;
  // Forward only the library's own responses. An error page of the app could quote the request, including its API key.
  if (!headers.has("Kv-Request-Id")) {
    const refusal = await readRefusal(response);
    await response.body?.cancel();
    if (refusal !== null)
      return problem(502, "not_the_service", describeRefusal(target.url, refusal));
    const what = headers.has("Location") ? "a redirect, which is not followed" : `status ${status}`;
    const detail = `${target.url} responded with ${what}. The response is not from edge-kv-patterns: check the Worker's logs, and any middleware or proxy in front of it.`;
    return problem(502, "not_the_service", detail);
  }
  return {
    status,
    headers: Object.fromEntries([...headers].filter(([name]) => RESPONSE_HEADERS.test(name))),
    body: new Uint8Array(await response.arrayBuffer()),
  };
}

/** Builds an error response in the API's format, so that the page shows it like any other error. */
export function problem(status: number, code: string, detail: string): ConsoleResponse {
  const body = JSON.stringify({ status, code, detail, retryable: false });
  return { status, headers: { "Content-Type": "application/problem+json" }, body };
}
