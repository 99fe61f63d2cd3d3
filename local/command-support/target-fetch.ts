/**
 * @module
 * Sends the commands' requests to a Worker that may be behind Cloudflare Access, and explains why the edge refuses
 * them.
 */
import { findRefusal, isErrorPage, type Refusal } from "./edge-responses.ts";

/** Wrangler reads the same variables. */
export const ACCESS_VARIABLES = "CLOUDFLARE_ACCESS_CLIENT_ID and CLOUDFLARE_ACCESS_CLIENT_SECRET";

/** The headers of the service token, or null unless both of its variables are set. */
function accessHeaders(): Readonly<Record<string, string>> | null {
  const { CLOUDFLARE_ACCESS_CLIENT_ID: id, CLOUDFLARE_ACCESS_CLIENT_SECRET: secret } = process.env;
  if (!id?.trim() || !secret?.trim()) return null;
  return { "CF-Access-Client-Id": id.trim(), "CF-Access-Client-Secret": secret.trim() };
}

/**
 * `fetch` with the service token, if one is set. Redirects are then not followed, because `fetch` would forward the
 * token to another origin.
 */
export function fetchWithToken(url: string, init: RequestInit): Promise<Response> {
  const token = accessHeaders();
  if (token === null) return fetch(url, init);
  const headers = { ...Object.fromEntries(new Headers(init.headers)), ...token };
  return fetch(url, { ...init, headers, redirect: "manual" });
}

/**
 * The `fetch` for a command's client. A refusal of the edge can begin at any request, so it becomes a problem document
 * that says what to do, and that the client does not retry.
 */
export async function targetFetch(url: string, init: RequestInit): Promise<Response> {
  const response = await fetchWithToken(url, init);
  const refusal = await readRefusal(response);
  if (refusal === null) return response;
  await response.body?.cancel();
  const status = refusal === "daily_limit" ? 429 : 403;
  const detail = describeRefusal(new URL(url).origin, refusal);
  return Response.json({ code: "not_the_service", status, retryable: false, detail }, { status });
}

/** Returns why Cloudflare's edge refused the request, if it did. The response's body can still be read afterwards. */
export async function readRefusal(response: Response): Promise<Refusal | null> {
  const { status, headers } = response;
  const isForeignError = status >= 400 && !headers.has("Kv-Request-Id");
  const text = isForeignError
    ? await response
        .clone()
        .text()
        .catch(() => "")
    : "";
  return findRefusal({ status, text, header: (name) => headers.get(name) });
}

/** Says what happened, and what to do about it. */
export function describeRefusal(url: string, refusal: Refusal): string {
  switch (refusal) {
    case "access":
      return accessHeaders() === null
        ? `${url} is behind Cloudflare Access. Create a service token, and set both ${ACCESS_VARIABLES}.`
        : `${url} is behind Cloudflare Access. It rejected the service token in ${ACCESS_VARIABLES}. Check that the token is valid, and that a Service Auth policy allows it.`;
    case "challenge":
      return `${url} responded with a Cloudflare bot challenge, which only a browser can pass. Use the Worker's workers.dev URL, or turn off Bot Fight Mode, which no firewall rule can skip. If a firewall rule issued the challenge, exempt these requests from it.`;
    case "daily_limit":
      return `${url} has reached the daily limit of 100,000 requests on the Workers Free plan (Cloudflare error 1027). Wait until it resets at midnight UTC, or upgrade to Workers Paid.`;
  }
}

const ERROR_PAGE_RETRIES_MAX = 3;

/** `fetchWithToken` for a request that is safe to repeat. It is retried if the edge responds with an error page. */
export async function fetchPastErrorPages(url: string, init: RequestInit): Promise<Response> {
  for (let retry = 0; ; retry += 1) {
    const response = await fetchWithToken(url, init);
    const { status, headers } = response;
    const isLost = isErrorPage({ status, header: (name) => headers.get(name) });
    if (!isLost || retry === ERROR_PAGE_RETRIES_MAX) return response;
    await response.body?.cancel();
  }
}
