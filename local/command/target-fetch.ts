/** @module How the commands call a Worker that may be behind Cloudflare Access. It imports no package. */

/** The variables that Wrangler reads too. */
export const ACCESS_VARIABLES = "CLOUDFLARE_ACCESS_CLIENT_ID and CLOUDFLARE_ACCESS_CLIENT_SECRET";

/** The headers of the service token, or null unless both of its variables are set. */
export function accessHeaders(): Readonly<Record<string, string>> | null {
  const { CLOUDFLARE_ACCESS_CLIENT_ID: id, CLOUDFLARE_ACCESS_CLIENT_SECRET: secret } = process.env;
  if (!id?.trim() || !secret?.trim()) return null;
  return { "CF-Access-Client-Id": id.trim(), "CF-Access-Client-Secret": secret.trim() };
}

/** With a service token it follows no redirect, because `fetch` would pass the token on to another origin. */
export function targetFetch(url: string, init: RequestInit): Promise<Response> {
  const token = accessHeaders();
  if (token === null) return fetch(url, init);
  const headers = { ...Object.fromEntries(new Headers(init.headers)), ...token };
  return fetch(url, { ...init, headers, redirect: "manual" });
}

/** Whether Access has turned the request away. */
export function isFromAccess({ headers }: Response): boolean {
  const location = headers.get("Location") ?? "";
  return headers.has("CF-Access-Domain") || location.includes("/cdn-cgi/access/");
}
